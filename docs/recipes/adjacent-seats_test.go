package recipes

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringraft/ringraft/client"
)

// takeSeatsNaively takes one seat after the other.
func takeSeatsNaively(ctx context.Context, c *client.Client, seats []string, who string, think func()) (taken int, err error) {
	for _, seat := range seats {
		_, err := c.Set(ctx, seat, []byte(who), client.IfAbsent())
		if errors.Is(err, client.ErrConditionNotMet) {
			return taken, nil // the family sits apart, or gives back what it has
		}
		if err != nil {
			return taken, err
		}
		taken++
		think()
	}
	return taken, nil
}

// holdSeats holds all seats for ten minutes, or none.
func holdSeats(ctx context.Context, c *client.Client, seats []string, who string) ([]client.Reservation, error) {
	held, err := c.ReserveAll(ctx, seats, 10*time.Minute, client.LockOwner(who))
	if errors.Is(err, client.ErrBusy) {
		return nil, nil // offer other seats
	}
	return held, err
}

func TestAdjacentSeats(t *testing.T) {
	k := newKitchen(t)
	// Two families want four seats each. They begin at the two ends of the row.
	rows := [][]string{{"seat:1", "seat:2", "seat:3", "seat:4"}, {"seat:4", "seat:3", "seat:2", "seat:1"}}
	var complete atomic.Int64
	together(2, func(i int, think func()) {
		n, err := takeSeatsNaively(t.Context(), k.c, rows[i], fmt.Sprint("family ", i), think)
		if err != nil {
			t.Error(err)
		}
		if n == 4 {
			complete.Add(1)
		}
	})
	if complete.Load() != 0 {
		t.Error("the usual code has worked")
	}
	for round := range 20 {
		complete.Store(0)
		var held []client.Reservation
		together(2, func(i int, _ func()) {
			seats, err := holdSeats(t.Context(), k.c, rows[i], fmt.Sprint("family ", i, round))
			if err != nil {
				t.Error(err)
			}
			if len(seats) == 4 {
				complete.Add(1)
				held = seats
			}
		})
		if n := complete.Load(); n != 1 {
			t.Fatalf("%d families have all four seats, want 1", n)
		}
		for _, r := range held {
			k.must(k.c.Cancel(t.Context(), r))
		}
	}
}
