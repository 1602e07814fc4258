package client

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/transport/caller"
)

// divide gives the cluster a second group. Its clients do not know that yet.
func (r *recorder) divide(t *testing.T) {
	t.Helper()
	m, err := placement.New("c", r.cluster.Nodes, 2, 1, placement.Settings{})
	if err != nil {
		t.Fatal(err)
	}
	m.Epoch = r.cluster.Epoch + 1
	r.cluster = m
}

func TestOutboxesSurviveTheDivisionOfAGroup(t *testing.T) {
	for name, call := range map[string]func(context.Context, Outbox) error{
		"consume": func(ctx context.Context, o Outbox) error { return o.Consume(ctx, "g", nil, UntilEmpty()) },
		"take":    func(ctx context.Context, o Outbox) error { return errOf(o.Take(ctx, "g", 1, 0, time.Minute)) },
		"status":  func(ctx context.Context, o Outbox) error { return errOf(o.Status(ctx)) },
		"drop":    func(ctx context.Context, o Outbox) error { return errOf(o.Drop(ctx)) },
		"events": func(ctx context.Context, o Outbox) (all error) {
			for _, err := range o.Events(ctx) {
				all = errors.Join(all, err)
			}
			return all
		},
		"claim": func(ctx context.Context, o Outbox) error {
			var parts []*eventPart
			for slot := range uint16(op.Slots) {
				parts = append(parts, &eventPart{slot: slot})
			}
			return o.claim(ctx, "g", parts, time.Minute)
		},
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				r := newRecorder(t)
				r.answer = func(_ context.Context, _ string, req *op.Request) (op.Result, error) {
					if req.Epoch < r.cluster.Epoch {
						return op.Fail(&op.Error{Kind: op.KindWrongNode, Epoch: r.cluster.Epoch}), nil
					}
					return op.Result{}, nil
				}
				c := r.client(t, Config{})
				r.divide(t)
				if err := call(t.Context(), c.OutboxAt("o")); err != nil {
					t.Error(err)
				}
			})
		})
	}
}

func TestATokenMayNameANewGroup(t *testing.T) {
	r := newRecorder(t)
	c := r.client(t, Config{})
	r.divide(t)
	var seen caller.Seen
	seen.Note(r.cluster.Groups[1].ID, 5)
	if err := c.AdoptToken(seen.Token("c")); err != nil {
		t.Error(err)
	}
}
