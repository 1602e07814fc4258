package pause

import (
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringraft/ringraft/internal/op"
)

func TestAPauseOnlyGrows(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var g Gate
		begun := time.Now()
		g.Begin(Change{Mode: All, Length: time.Minute})
		g.Begin(Change{Mode: Writes, Length: time.Hour})
		g.Begin(Change{Mode: Writes, Length: time.Second})
		if g.Mode() != All {
			t.Errorf("the mode is %d, want All", g.Mode())
		}
		<-g.Ended()
		if time.Since(begun) != time.Hour || g.Mode() != None {
			t.Errorf("mode %d after %v, want None after an hour", g.Mode(), time.Since(begun))
		}
	})
}

type writer struct{ done atomic.Bool }

func (w *writer) Writing() bool { return !w.done.Load() }

func TestANodeConfirmsAfterItsRunningWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var w writer
		c := Cluster{Gate: new(Gate), Logger: slog.New(slog.DiscardHandler), Connections: func() []Connection { return []Connection{&w} }}
		message := op.EncodeDetail(Change{Mode: Writes, Length: time.Hour})
		if err := c.Handle(t.Context(), message); err == nil {
			t.Error("confirmed while a write hangs")
		}
		time.AfterFunc(time.Second, func() { w.done.Store(true) })
		if err := c.Handle(t.Context(), message); err != nil {
			t.Error(err)
		}
	})
}
