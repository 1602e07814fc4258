package stream

import (
	"bytes"
	"log/slog"
	"net"
	"runtime"
	"strings"
	"testing"
	"time"
)

// idleHolder is a holder that has been idle for so long.
type idleHolder struct {
	idle time.Duration
	gone bool
}

func (s *idleHolder) Idle() time.Duration { return s.idle }
func (s *idleHolder) GiveWay()            { s.gone = true }

func TestIdleConnectionsGiveWayAndOthersStay(t *testing.T) {
	t.Parallel()
	var log bytes.Buffer
	p := NewPlaces(3, slog.New(slog.NewTextHandler(&log, nil)))
	busy, idle, idler := &idleHolder{}, &idleHolder{idle: time.Minute}, &idleHolder{idle: time.Hour}
	for _, g := range []*idleHolder{busy, idle, idler} {
		if !p.Take(g) {
			t.Fatal("a place is refused before all are taken")
		}
	}
	if log.Len() > 0 {
		t.Errorf("with places just enough the log has %s", &log)
	}
	if !p.Take(&idleHolder{}) || !idler.gone || idle.gone {
		t.Errorf("of %+v and %+v the idlest must give way to a new connection", idle, idler)
	}
	if !p.Take(&idleHolder{}) || !idle.gone {
		t.Error("the other idle connection does not give way")
	}
	for range 10 {
		if p.Take(&idleHolder{}) {
			t.Error("a connection is taken over the limit")
		}
	}
	if busy.gone || strings.Count(log.String(), "\n") != 1 {
		t.Errorf("busy gave way: %v; the log, which must have one line: %s", busy.gone, &log)
	}
	p.Leave(busy)
	p.Leave(busy)
	if !p.Take(&idleHolder{}) || p.Take(&idleHolder{}) {
		t.Error("after one has left there must be one place")
	}
}

// TestTheLogTellsWhenThereIsRoomAgain, but not of each connection that comes and goes.
func TestTheLogTellsWhenThereIsRoomAgain(t *testing.T) {
	t.Parallel()
	var log bytes.Buffer
	p := NewPlaces(16, slog.New(slog.NewTextHandler(&log, nil)))
	all := make([]*idleHolder, 17)
	for i := range all {
		all[i] = &idleHolder{}
		p.Take(all[i])
	}
	for range 10 {
		p.Leave(all[0])
		p.Take(all[0])
		p.Take(all[16])
	}
	if got := strings.Count(log.String(), "\n"); got != 1 {
		t.Errorf("%d lines while the places are taken, want 1: %s", got, &log)
	}
	for _, g := range all {
		p.Leave(g)
	}
	if got := log.String(); strings.Count(got, "\n") != 2 || !strings.Contains(got, "level=INFO") {
		t.Errorf("want a second line, that there are places again: %s", got)
	}
}

func TestTheSystemTellsHowLongASocketIsSilent(t *testing.T) {
	t.Parallel()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	out, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer out.Close()
	in, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer in.Close()
	if silence(in) > patience {
		t.Error("a new connection is silent for longer than it exists")
	}
	for begun := time.Now(); runtime.GOOS == "linux" && silence(in) == 0; {
		if time.Since(begun) > time.Minute {
			t.Fatal("a connection without traffic is never silent")
		}
	}
	if idle := (socketHolder{in}).Idle(); idle != 0 {
		t.Errorf("a client that was silent for a moment counts as idle for %v", idle)
	}
	pipe, end := net.Pipe()
	defer end.Close()
	defer pipe.Close()
	if silence(pipe) != 0 {
		t.Error("a pipe, of which the system knows nothing, is silent")
	}
}

func TestTheLimitCanBeSet(t *testing.T) {
	t.Parallel()
	p := NewPlaces(2, slog.New(slog.DiscardHandler))
	extra := 0
	p.AllowUpTo(4, func(taken int) { extra = taken })
	p.SetLimit(9)
	var holders []*idleHolder
	for g := new(idleHolder); p.Take(g); g = new(idleHolder) {
		holders = append(holders, g)
	}
	if len(holders) != 4 || extra != 2 {
		t.Fatalf("%d places are taken, %d of them extra; want 4 and 2", len(holders), extra)
	}
	p.SetLimit(1)
	for _, g := range holders[1:] {
		p.Leave(g)
	}
	if p.Take(new(idleHolder)) || holders[0].gone || extra != 0 {
		t.Errorf("with a limit of 1: %d places are taken, %d of them extra", p.Taken(), extra)
	}
}
