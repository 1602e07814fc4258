package recipes

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/ringraft/ringraft/client"
)

// reportNaively runs if it gets a key that ends by itself.
func reportNaively(ctx context.Context, c *client.Client, machine string, work func()) error {
	_, err := c.Set(ctx, "report/lock", nil, client.IfAbsent(), client.WithTTL(time.Minute))
	if errors.Is(err, client.ErrConditionNotMet) {
		return nil // another machine does it
	}
	if err != nil {
		return err
	}
	work()
	_, err = c.Set(ctx, "report", []byte(machine))
	return err
}

// report runs on one machine. If that machine pauses for longer than its lease, another one takes over, and the
// cluster rejects the first one's late writes.
func report(ctx context.Context, c *client.Client, machine string, work func()) error {
	err := c.WithLock(ctx, "report", func(ctx context.Context, l *client.Lock) error {
		work()
		_, err := c.Under(l).Set(ctx, "report", []byte(machine))
		return err
	}, client.LockWait(0), client.LockTTL(time.Minute))
	if errors.Is(err, client.ErrBusy) {
		return nil // another machine does it
	}
	return err
}

func TestCronJob(t *testing.T) {
	k := newKitchen(t)
	for _, test := range []struct {
		report func(context.Context, *client.Client, string, func()) error
		want   string
	}{{reportNaively, "old"}, {report, "new"}} {
		k.set("report", "")
		late := test.report(t.Context(), k.c, "old", func() {
			k.nodes.Advance(time.Minute) // the machine stands still
			k.must(test.report(t.Context(), k.c, "new", func() {}))
		})
		k.want("report", test.want)
		if refused := errors.Is(late, client.ErrFenced); refused != (test.want == "new") {
			t.Errorf("the late machine is told %v", late)
		}
	}
}
