package origin

import (
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringraft/ringraft/internal/net/stream"
)

// fakeSocket has the times that the kernel keeps.
type fakeSocket struct {
	secured, timeless bool

	mu                    sync.Mutex
	received, sent, ended time.Time
	segments              uint32
	unread                bool
}

func (s *fakeSocket) Read(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.unread = false
	return len(p), nil
}

func (s *fakeSocket) Traffic() (stream.Traffic, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return stream.Traffic{
		Ended: !s.ended.IsZero(), Secured: s.secured, Segments: s.segments,
		End: time.Since(s.ended), Received: time.Since(s.received), Sent: time.Since(s.sent),
	}, !s.timeless
}

func (s *fakeSocket) Ending() bool {
	traffic, _ := s.Traffic()
	return traffic.Ended
}

func (s *fakeSocket) HungUp() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return !s.ended.IsZero() && !s.unread
}

func (s *fakeSocket) note(event string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch event {
	case "send":
		s.received = time.Now()
		s.segments++
		s.unread = true
	case "close":
		s.ended = time.Now()
		if s.secured {
			s.received = s.ended
		}
	case "reply":
		s.sent = time.Now()
	}
}

// play runs events of the client (send, close), events of the node (idle, read, check, reply, kill), and pauses.
func play(s *fakeSocket, events string) Verdict {
	s.sent = time.Now()
	c := NewConn(s)
	for event := range strings.FieldsSeq(events) {
		switch event {
		case "idle":
			c.NoteIdle()
		case "read":
			_, _ = c.Read(make([]byte, 100))
		case "reply":
			c.NoteAnswered()
		case "check":
			c.Check(Attempt{})
		case "kill":
			c.NoteDisconnected()
		}
		s.note(event)
		pause, _ := time.ParseDuration(event)
		time.Sleep(pause)
	}
	return c.Check(Attempt{})
}

func TestOnlyAClientThatHasWaitedHasGivenUp(t *testing.T) {
	const all = "tcp tls unix"
	for name, tc := range map[string]struct {
		events, sockets string
		want            Verdict
	}{
		"still waiting":                 {"send read 9s", all, Proceed},
		"timeout":                       {"send read 100ms close 1ms", all, Abandoned},
		"timeout in a stall":            {"send 500ms close 200ms idle read", "tcp tls", Abandoned},
		"timeout just after a stall":    {"send 470ms idle read check 30ms close 200ms", "tcp tls", Abandoned},
		"short timeout in a stall":      {"send 100ms close 200ms idle read", "tcp", Abandoned},
		"pipeline in a stall":           {"send 500ms close 200ms idle read reply", "tcp tls", Abandoned},
		"shared connection in a stall":  {"send 250ms send 250ms send close 200ms idle read", "tcp tls", Abandoned},
		"behind its own slow write":     {"send read 200ms send 300ms send close 500ms reply read", all, Abandoned},
		"close behind a full window":    {"send read 5s read send close read", all, Abandoned},
		"disconnected":                  {"send read kill", all, Abandoned},
		"nc":                            {"send close read", all, Proceed},
		"nc in a stall":                 {"send close 2s idle read", all, Proceed},
		"idle, then nc in a stall":      {"send read reply 9s send close 2s idle read", "tcp unix", Proceed},
		"nc on a slow disk":             {"send read 1ms close 1s reply 1s reply 1s", all, Proceed},
		"bulk load on a slow disk":      {"send read send 1s reply read send close 1s reply read", all, Proceed},
		"slow bulk load on a slow disk": {"send read send 1s reply read 900ms send close 100ms reply read", all, Proceed},
	} {
		for kind := range strings.FieldsSeq(tc.sockets) {
			synctest.Test(t, func(t *testing.T) {
				got := play(&fakeSocket{secured: kind == "tls", timeless: kind == "unix"}, tc.events)
				if got != tc.want {
					t.Errorf("%s over %s: got %q, want %q", name, kind, got, tc.want)
				}
			})
		}
	}
}

func TestWorkAtALeaderEndsWithItsClient(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &fakeSocket{sent: time.Now()}
		ctx, cancel := WhileWanted(With(t.Context(), NewConn(s)), Attempt{})
		defer cancel()
		s.note("send")
		time.Sleep(time.Second)
		if ctx.Err() != nil {
			t.Fatal("it has ended while the client waits")
		}
		s.note("close")
		time.Sleep(2 * watchPeriod)
		if ctx.Err() == nil {
			t.Error("it continues after the client's timeout")
		}
	})
}
