package client_test

import (
	"context"
	"testing"
	"time"

	"github.com/ringraft/ringraft/internal/op"
)

// BenchmarkCalls measures the client's part of a call: the node answers at once.
func BenchmarkCalls(b *testing.B) {
	value := make([]byte, 128)
	c := startScript(b, func(_ op.Request, reply op.Replier) { reply.Reply(op.Result{Found: true, Version: 1, Value: value}) })
	for _, bc := range []struct {
		name string
		call func(ctx context.Context) error
	}{
		{"set", func(ctx context.Context) error { _, err := c.Set(ctx, "key", value); return err }},
		{"get", func(ctx context.Context) error { _, err := c.Get(ctx, "key"); return err }},
	} {
		b.Run(bc.name, func(b *testing.B) {
			b.ReportAllocs()
			b.SetParallelism(32)
			b.RunParallel(func(pb *testing.PB) {
				ctx, cancel := context.WithTimeout(b.Context(), time.Minute)
				defer cancel()
				for pb.Next() {
					if err := bc.call(ctx); err != nil {
						b.Error(err)
						return
					}
				}
			})
		})
	}
}
