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
	p.AllowUpTo(4, func(taken, _ int) { extra = taken })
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

func TestPlacesBeyondTheFirstLimitNeedMemoryAndFiles(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct{ most, affordable, clients, sentinels int }{
		"plenty":      {50_000, 50_000, 10_000, 5000},
		"no memory":   {50_000, 0, 1000, 500},
		"some memory": {50_000, 2000, 3000, 500},
		"few files":   {6000, 50_000, 6000, 80},
	} {
		p := NewPlaces(1000, slog.New(slog.DiscardHandler))
		p.Reserve(80)
		p.AllowUpTo(tc.most, nil)
		p.AllowByMemory(10_000)
		p.SetAffordable(tc.affordable)
		clients := fill(p, Clients)
		sentinels := fill(p, SentinelClients)
		if clients != tc.clients || sentinels != tc.sentinels {
			t.Errorf("%s: %d clients and %d of the Sentinel, want %+v", name, clients, sentinels, tc)
		}
		p.SetLimit(6000)
		fill(p, Clients)
		if borrowed, _ := p.Borrowed(); p.Taken() < 6000 || borrowed != 0 {
			t.Errorf("%s: a chosen limit gives %d places, and %d depend on memory", name, p.Taken(), borrowed)
		}
	}
}
