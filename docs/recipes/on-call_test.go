package recipes

import (
	"context"
	"errors"
	"testing"

	"github.com/ringraft/ringraft/client"
)

var rota = []string{"{rota}ann", "{rota}bob"}

var errAlone = errors.New("nobody else is on call")

// leaveNaively checks that somebody else is on call, and leaves.
func leaveNaively(ctx context.Context, c *client.Client, me, other string, think func()) error {
	v, err := c.Get(ctx, other)
	if err != nil {
		return err
	}
	think()
	if string(v.Bytes) != "on call" {
		return errAlone
	}
	_, err = c.Set(ctx, me, []byte("off"))
	return err
}

// leave takes me off call if someone else stays on. It retries if any state changes meanwhile.
func leave(ctx context.Context, c *client.Client, me string) error {
	_, _, err := c.UpdateMany(ctx, rota, func(old map[string]client.Value) ([]client.Pair, error) {
		for who, state := range old {
			if who != me && string(state.Bytes) == "on call" {
				return []client.Pair{{Key: me, Value: []byte("off")}}, nil
			}
		}
		return nil, errAlone
	})
	return err
}

func TestOnCall(t *testing.T) {
	k := newKitchen(t)
	for _, test := range []struct {
		leave func(i int, think func()) error
		alone int // how many hear that nobody else is on call
	}{
		{func(i int, think func()) error { return leaveNaively(t.Context(), k.c, rota[i], rota[1-i], think) }, 0}, // both leave
		{func(i int, _ func()) error { return leave(t.Context(), k.c, rota[i]) }, 1},
	} {
		for _, who := range rota {
			k.set(who, "on call")
		}
		refused := make(chan error, 2)
		together(2, func(i int, think func()) {
			if err := test.leave(i, think); errors.Is(err, errAlone) {
				refused <- err
			} else if err != nil {
				t.Error(err)
			}
		})
		if len(refused) != test.alone {
			t.Errorf("%d of two had to stay, want %d", len(refused), test.alone)
		}
	}
}
