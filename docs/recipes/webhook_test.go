package recipes

import (
	"context"
	"testing"
	"time"

	"github.com/ringraft/ringraft/client"
)

// bookNaively looks whether the message was handled, and handles it.
func bookNaively(ctx context.Context, c *client.Client, id string, think func()) error {
	done, err := c.Exists(ctx, "done/"+id)
	think()
	if done || err != nil {
		return err
	}
	if _, err := c.Add(ctx, "balance", 100); err != nil {
		return err
	}
	_, err = c.Set(ctx, "done/"+id, nil)
	return err
}

// book adds a payment to the balance once, however often its message comes.
func book(ctx context.Context, c *client.Client, id string) error {
	_, err := c.Once(ctx, "payments", id, 7*24*time.Hour, client.Txn{
		Then: []client.Op{client.AddOp("balance", 100)},
	})
	return err
}

// sendMail does something outside of the cluster for a message. The next handler is told if that may have
// happened already.
func sendMail(ctx context.Context, c *client.Client, id string, send func(id string) error) error {
	w, err := c.Begin(ctx, "mail/"+id, nil, 7*24*time.Hour)
	if err != nil || w.Done {
		return err // client.ErrBusy: somebody is sending it now
	}
	if err := send(id); err != nil { // pass the id on, so that the other side can recognize a repeat
		_ = w.Fail(ctx)
		return err
	}
	return w.Complete(ctx, nil)
}

func TestWebhook(t *testing.T) {
	k := newKitchen(t)
	for _, test := range []struct {
		book func(think func()) error
		want string
	}{
		{func(think func()) error { return bookNaively(t.Context(), k.c, "1", think) }, "200"}, // twice
		{func(func()) error { return book(t.Context(), k.c, "1") }, "100"},
	} {
		k.set("balance", "0")
		together(2, func(_ int, think func()) {
			if err := test.book(think); err != nil {
				t.Error(err)
			}
		})
		k.want("balance", test.want)
	}
	sent := 0
	for range 3 {
		k.must(sendMail(t.Context(), k.c, "1", func(string) error { sent++; return nil }))
	}
	if sent != 1 {
		t.Errorf("%d mails were sent", sent)
	}
}
