package recipes

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/queue"
)

// welcomeNaively sends a mail, and notes that.
func welcomeNaively(ctx context.Context, c *client.Client, customer string, send func(key, customer string) error) error {
	if sent, err := c.Exists(ctx, "welcomed/"+customer); sent || err != nil {
		return err
	}
	if err := send("", customer); err != nil {
		return err
	}
	_, err := c.Set(ctx, "welcomed/"+customer, nil)
	return err
}

// welcome queues a mail. There is one job for each customer, however often this is called within a year.
func welcome(ctx context.Context, c *client.Client, customer string) error {
	_, err := queue.New(c, "mail").Push(ctx, queue.Job{ID: "welcome/" + customer, Body: []byte(customer), Keep: 365 * 24 * time.Hour})
	return err
}

// sendMails runs these jobs. If a worker dies, another one gets its job, and uses the same key. So the mail service recognizes a repeat.
func sendMails(ctx context.Context, c *client.Client, send func(key, customer string) error, opts queue.Options) error {
	return queue.New(c, "mail").Work(ctx, func(_ context.Context, a *queue.Attempt) error {
		return send(a.Key(), string(a.Body))
	}, opts)
}

func TestMail(t *testing.T) {
	k := newKitchen(t)
	for _, test := range []struct {
		what string
		do   func(c *client.Client, send func(key, customer string) error) error
		want int
	}{
		{"the usual code", func(c *client.Client, send func(key, customer string) error) error {
			return welcomeNaively(t.Context(), c, "ann", send)
		}, 2},
		{"the recipe", func(c *client.Client, send func(key, customer string) error) error {
			if err := welcome(t.Context(), c, "ann"); err != nil {
				return err
			}
			return sendMails(t.Context(), c, send, queue.Options{UntilEmpty: true})
		}, 1},
	} {
		mails, known := 0, map[string]bool{}
		for process := range 3 {
			k.workUntilDead(func(c *client.Client, die func()) error {
				return test.do(c, func(key, _ string) error {
					if key == "" || !known[key] { // as a mail service does it
						known[key] = true
						mails++
					}
					if process == 0 { // dies with the mail on its way
						die()
						return errors.New("the process is dead")
					}
					return nil
				})
			})
		}
		if mails != test.want {
			t.Errorf("%s has sent %d mails, want %d", test.what, mails, test.want)
		}
	}
}
