package caller

import (
	"context"
	"testing"
	"time"

	"github.com/ringraft/ringraft/internal/op"
)

// instantConn is a connection over which reads and writes of one key are answered at once.
type instantConn struct{ Conn }

func (c instantConn) DoUntil(ctx context.Context, until time.Time, req *op.Request) (op.Result, error) {
	switch req.Op.Code() {
	case op.CodeGet, op.CodeSet:
		return op.Result{Found: true}, nil
	}
	return c.Conn.DoUntil(ctx, until, req)
}

// BenchmarkCallsAnsweredAtOnce measures what a call costs before and behind its connection.
func BenchmarkCallsAnsweredAtOnce(b *testing.B) {
	s := newStage(b)
	cfg := s.config(Config{})
	cfg.Connect = func(ctx context.Context, address string) (Conn, error) {
		conn, err := s.dial(ctx, address)
		return instantConn{conn}, err
	}
	c, err := Dial(b.Context(), cfg)
	if err != nil {
		b.Fatal(err)
	}
	defer c.Close()
	for name, call := range map[string]func(context.Context) error{
		"set": func(ctx context.Context) error { return set(ctx, c) },
		"get": func(ctx context.Context) error { return get(ctx, c) },
	} {
		b.Run(name, func(b *testing.B) {
			ctx := b.Context() // without a deadline
			b.ReportAllocs()
			for b.Loop() {
				if err := call(ctx); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
