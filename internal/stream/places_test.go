package stream

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"
)

// fill takes the free places of a pool, and returns their number.
func fill(p *Places, pool Pool) int {
	for n := 0; ; n++ {
		placed := p.Take(pool)
		if !placed {
			return n
		}
	}
}

func TestEachPoolHasItsOwnPlaces(t *testing.T) {
	t.Parallel()
	for maxClients, want := range map[int][numPools]int{
		1:    {1, 500, 10, 10},
		2000: {2000, 1000, 10, 10},
		5000: {5000, 80, 10, 10}, // the files are used up
	} {
		p := NewPlaces(1000, slog.New(slog.DiscardHandler))
		p.AllowUpTo(5000, nil)
		p.Reserve(80)
		p.SetLimit(maxClients)
		for pool := range numPools {
			got := fill(p, pool)
			p.Leave(pool)
			again := fill(p, pool)
			if got != want[pool] || again != 1 {
				t.Errorf("maxclients %d: pool %d has %d places, and %d after one has left; want %d and 1", maxClients, pool, got, again, want[pool])
			}
		}
	}
}

// TestTheLogTellsWhenThereIsRoomAgain, but not of each connection that comes and goes.
func TestTheLogTellsWhenThereIsRoomAgain(t *testing.T) {
	t.Parallel()
	var log bytes.Buffer
	p := NewPlaces(16, slog.New(slog.NewTextHandler(&log, nil)))
	fill(p, Clients)
	for range 10 {
		p.Leave(Clients)
		fill(p, Clients)
	}
	if got := strings.Count(log.String(), "\n"); got != 1 {
		t.Errorf("%d lines while the places are taken, want 1: %s", got, &log)
	}
	for range 16 {
		p.Leave(Clients)
	}
	if got := log.String(); strings.Count(got, "\n") != 2 || !strings.Contains(got, "level=INFO") {
		t.Errorf("want a second line, that there are places again: %s", got)
	}
}

func TestTheLimitCanBeSet(t *testing.T) {
	t.Parallel()
	p := NewPlaces(2, slog.New(slog.DiscardHandler))
	extra := 0
	p.AllowUpTo(4, func(taken int) { extra = taken })
	p.SetLimit(9)
	taken := fill(p, Clients)
	if taken != 4 || extra != 2 {
		t.Fatalf("%d places are taken, %d of them extra; want 4 and 2", taken, extra)
	}
	p.SetLimit(1)
	for range 3 {
		p.Leave(Clients)
	}
	fill(p, Clients)
	if p.Taken() != 1 || extra != 0 {
		t.Errorf("with a limit of 1: %d places are taken, %d of them extra", p.Taken(), extra)
	}
}
