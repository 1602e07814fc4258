package jobs

import (
	"io"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/ringraft/ringraft/cmd/ringraft/internal/clitest"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
)

func TestOutbox(t *testing.T) {
	t.Parallel()
	s := clitest.NewShell(t)
	done := func(o clitest.Outcome) {
		t.Helper()
		if o.Code != console.ExitDone {
			t.Fatalf("exit code %d: %s", o.Code, o.Err)
		}
	}
	done(s.RunWith(t, `{"then":[{"set":{"key":"order:7","value":"paid"}},{"emit":{"outbox":"orders","key":"order:7","value":"first"}}]}`, "txn"))
	done(s.Run(t, "outbox", "emit", "orders", "order:7", "second", "--keep", "1h"))
	if o := s.Run(t, "outbox", "read", "orders"); o.Code != console.ExitDone || strings.Count(o.Out, "\n") != 2 || !strings.Contains(o.Out, `"key":"order:7","value":"second"`) {
		t.Errorf("the outbox has %+v", o)
	}
	var got atomic.Value
	got.Store("")
	hook := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		got.Store(got.Load().(string) + string(body) + " ")
	}))
	defer hook.Close()
	s.Run(t, "outbox", "relay", "orders", "--to", hook.URL, "--until-empty").Check(t, console.ExitDone, "", "")
	if got.Load() != "first second " {
		t.Errorf("the webhook got %s", got.Load())
	}
	file := filepath.Join(t.TempDir(), "events")
	s.Run(t, "outbox", "relay", "orders", "--group", "mail", "--until-empty", "--", "sh", "-c", "cat >>"+file).Check(t, console.ExitDone, "", "")
	if o := s.Run(t, "outbox", "status", "orders", "-o", "json"); !strings.Contains(o.Out, `"groups":[{"group":"mail","events":0,"oldest_ms":0},{"group":"relay","events":0,"oldest_ms":0}]`) {
		t.Errorf("the status is %s", o.Out)
	}
	s.Run(t, "outbox", "trim", "orders", "--older-than", "24h").Check(t, console.ExitDone, "0\n", "")
	s.Run(t, "outbox", "trim", "orders", "-o", "json").Check(t, console.ExitDone, `{"removed":2}`+"\n", "")
	for _, args := range [][]string{{"outbox", "forget", "orders", "mail"}, {"outbox", "drop", "orders"}} {
		s.Run(t, args...).Check(t, console.ExitDone, "", "")
		s.Run(t, args...).Check(t, console.ExitNotFound, "", "not found")
	}
	for want, args := range map[string][]string{
		"exactly one target":     {"relay", "orders"},
		"no URL of a webhook":    {"relay", "orders", "--to", "here"},
		"--stream is for":        {"relay", "orders", "--to", hook.URL, "--stream"},
		"--workers is 0":         {"relay", "orders", "--to", hook.URL, "--workers", "0"},
		"--lease":                {"relay", "orders", "--to", hook.URL, "--lease", "1ms"},
		"subject of NATS":        {"relay", "orders", "--to", "nats://localhost"},
		"--to-sasl is for Kafka": {"relay", "orders", "--to", hook.URL, "--to-sasl", "PLAIN"},
		"RINGRAFT_TO_PASSWORD":   {"relay", "orders", "--to", hook.URL, "--to-user", "ann"},
		"--to-key needs":         {"relay", "orders", "--to", hook.URL, "--to-key", file},
		"no certificate in PEM":  {"relay", "orders", "--to", hook.URL, "--to-ca", file},
		"begins with https":      {"relay", "orders", "--to", hook.URL, "--to-tls"},
		"another outbox":         {"relay", "orders", "--to", hook.URL, "--aside", "orders"},
		"running the command":    {"relay", "orders", "--", file + ".missing"},
		"--keep":                 {"emit", "orders", "order:7", "x", "--keep", "1000h"},
	} {
		s.Run(t, append([]string{"outbox"}, args...)...).Check(t, console.ExitUsage, "", want)
	}
}

// TestEventsThatCannotBeDeliveredGoAside, and the later ones of their key arrive.
func TestEventsThatCannotBeDeliveredGoAside(t *testing.T) {
	t.Parallel()
	s := clitest.NewShell(t)
	got := make(chan string, 100)
	hook := httptest.NewServer(http.HandlerFunc(func(out http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		if user, password, _ := r.BasicAuth(); user != "ann" || password != "secret" {
			t.Errorf("the login is %s, %s", user, password)
		}
		got <- string(body)
		status, _ := strconv.Atoi(string(body))
		out.WriteHeader(status)
	}))
	defer hook.Close()
	var ids []string
	for _, status := range []string{"413", "400", "200"} {
		ids = append(ids, strings.TrimSpace(s.Run(t, "outbox", "emit", "orders", "order:7", status).Out))
	}
	s.Env["RINGRAFT_TO"], s.Env["RINGRAFT_TO_PASSWORD"] = hook.URL, "secret"
	s.Run(t, "outbox", "relay", "orders", "--until-empty", "--attempts", "2", "--to-user", "ann").Check(t, console.ExitDone, "", "set aside")
	for _, want := range []string{"413", "400", "400", "200"} {
		if body := <-got; body != want {
			t.Errorf("the webhook got %s, want %s", body, want)
		}
	}
	for outbox, want := range map[string][]string{
		"orders.relay.aside":         {`"key":"order:7","value":"413"`, `"key":"order:7","value":"400"`},
		"orders.relay.aside.reasons": {"event " + ids[0] + ": ", "413 Request Entity Too Large", "event " + ids[1] + ": ", "400 Bad Request"},
	} {
		has := s.Run(t, "outbox", "read", outbox).Out
		for _, part := range want {
			if !strings.Contains(has, part) || strings.Count(has, "\n") != 2 {
				t.Errorf("%s has %s, want two events and %s", outbox, has, part)
			}
		}
	}
}

func TestTwoTargetsDoNotShareTheDefaultGroup(t *testing.T) {
	t.Parallel()
	s := clitest.NewShell(t)
	arrived, release := make(chan struct{}), make(chan struct{})
	hook := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/first" {
			close(arrived)
			<-release
		}
	}))
	defer hook.Close()
	relay := func(outbox, path string, flags ...string) clitest.Outcome {
		return s.Run(t, append([]string{"outbox", "relay", outbox, "--to", hook.URL + path, "--until-empty"}, flags...)...)
	}
	s.Run(t, "outbox", "emit", "orders", "order:7", "paid")
	first := make(chan clitest.Outcome)
	go func() { first <- relay("orders", "/first") }()
	<-arrived
	relay("orders", "/second").Check(t, console.ExitUsage, "", "its own --group")
	relay("orders", "/second", "--group", "audit").Check(t, console.ExitDone, "", "")
	relay("mails", "/second").Check(t, console.ExitDone, "", "")
	close(release)
	(<-first).Check(t, console.ExitDone, "", "")
	relay("orders", "/moved").Check(t, console.ExitDone, "", "")
}

func TestARelayReportsMissedEvents(t *testing.T) {
	t.Parallel()
	s := clitest.NewShell(t)
	s.Run(t, "outbox", "emit", "orders", "order:7", "first")
	s.Run(t, "outbox", "relay", "orders", "--until-empty", "--", "true").Check(t, console.ExitDone, "", "")
	s.Run(t, "outbox", "trim", "orders").Check(t, console.ExitDone, "1\n", "")
	s.Run(t, "outbox", "emit", "orders", "order:7", "second")
	s.Run(t, "outbox", "relay", "orders", "--group", "late", "--until-empty", "--", "true").Check(t, console.ExitDone, "", "1 events before")
}
