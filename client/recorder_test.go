package client

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/transport/caller"
)

// recorder is a cluster of one node, n1, which answers operations on keys with a function.
type recorder struct {
	answer  func(ctx context.Context, node string, req *op.Request) (op.Result, error)
	cluster placement.Map
	closed  chan struct{}
	once    sync.Once
	sent    atomic.Int64
}

func newRecorder(t *testing.T) *recorder {
	t.Helper()
	m, err := placement.New("c", []placement.Node{{ID: "n1", Native: "n1:1", Peer: "n1:2", Incarnation: "n1"}}, 1, 1, placement.Settings{})
	if err != nil {
		t.Fatal(err)
	}
	return &recorder{cluster: m, closed: make(chan struct{})}
}

func (r *recorder) client(t *testing.T, cfg Config) *Client {
	t.Helper()
	cfg.Endpoints = []string{"n1:1"}
	cfg, err := cfg.withDefaults()
	if err != nil {
		t.Fatal(err)
	}
	c, err := open(t.Context(), cfg, func(context.Context, string) (caller.Conn, error) { return r, nil })
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	return c
}

func (r *recorder) Do(ctx context.Context, req *op.Request) (op.Result, error) {
	switch req.Op.Code() {
	case op.CodeHello:
		return op.Result{Detail: op.EncodeDetail(clusterop.Greeting{Cluster: r.cluster.Cluster, Node: "n1", Epoch: r.cluster.Epoch})}, nil
	case op.CodeMap:
		return op.Result{Detail: op.EncodeDetail(r.cluster)}, nil
	case op.CodeOpenSession:
		return op.Result{Number: 1}, nil
	}
	r.sent.Add(1)
	return r.answer(ctx, "n1", req)
}

func (r *recorder) DoUntil(ctx context.Context, _ time.Time, req *op.Request) (op.Result, error) {
	return r.Do(ctx, req)
}

func (r *recorder) Pending() int          { return 0 }
func (r *recorder) Joinable() bool        { return false }
func (r *recorder) Awaited() int          { return 0 }
func (r *recorder) Done() <-chan struct{} { return r.closed }

func (r *recorder) Close() error {
	r.once.Do(func() { close(r.closed) })
	return nil
}

// answering returns a client of a node that answers with a function.
func answering(t *testing.T, answer func(context.Context, op.Op) op.Result) *Client {
	t.Helper()
	r := newRecorder(t)
	r.answer = func(ctx context.Context, _ string, req *op.Request) (op.Result, error) {
		return answer(ctx, req.Op), nil
	}
	return r.client(t, Config{})
}

// always is a node that has one answer.
func always(res op.Result) func(context.Context, op.Op) op.Result {
	return func(context.Context, op.Op) op.Result { return res }
}

func errOf[T any](_ T, err error) error { return err }
