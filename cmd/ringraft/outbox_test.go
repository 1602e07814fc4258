package main

import (
	"io"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
)

func TestOutbox(t *testing.T) {
	t.Parallel()
	s := newShell(t)
	done := func(o outcome) {
		t.Helper()
		if o.code != exitDone {
			t.Fatalf("exit code %d: %s", o.code, o.err)
		}
	}
	done(s.runWith(t, `{"then":[{"set":{"key":"order:7","value":"paid"}},{"emit":{"outbox":"orders","key":"order:7","value":"first"}}]}`, "txn"))
	done(s.run(t, "outbox", "emit", "orders", "order:7", "second", "--keep", "1h"))
	if o := s.run(t, "outbox", "read", "orders"); o.code != exitDone || strings.Count(o.out, "\n") != 2 || !strings.Contains(o.out, `"key":"order:7","value":"second"`) {
		t.Errorf("the outbox has %+v", o)
	}
	var got atomic.Value
	got.Store("")
	hook := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		got.Store(got.Load().(string) + string(body) + " ")
	}))
	defer hook.Close()
	s.run(t, "outbox", "relay", "orders", "--to", hook.URL, "--until-empty").check(t, exitDone, "", "")
	if got.Load() != "first second " {
		t.Errorf("the webhook got %s", got.Load())
	}
	file := filepath.Join(t.TempDir(), "events")
	s.run(t, "outbox", "relay", "orders", "--group", "mail", "--until-empty", "--", "sh", "-c", "cat >>"+file).check(t, exitDone, "", "")
	if o := s.run(t, "outbox", "status", "orders", "-o", "json"); !strings.Contains(o.out, `"groups":[{"group":"mail","events":0,"oldest_ms":0},{"group":"relay","events":0,"oldest_ms":0}]`) {
		t.Errorf("the status is %s", o.out)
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
		s.run(t, append([]string{"outbox"}, args...)...).check(t, exitUsage, "", want)
	}
}

// TestEventsThatCannotBeDeliveredGoAside, and the later ones of their key arrive.
func TestEventsThatCannotBeDeliveredGoAside(t *testing.T) {
	t.Parallel()
	s := newShell(t)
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
		ids = append(ids, strings.TrimSpace(s.run(t, "outbox", "emit", "orders", "order:7", status).out))
	}
	s.env["RINGRAFT_TO"], s.env["RINGRAFT_TO_PASSWORD"] = hook.URL, "secret"
	s.run(t, "outbox", "relay", "orders", "--until-empty", "--attempts", "2", "--to-user", "ann").check(t, exitDone, "", "set aside")
	for _, want := range []string{"413", "400", "400", "200"} {
		if body := <-got; body != want {
			t.Errorf("the webhook got %s, want %s", body, want)
		}
	}
	for outbox, want := range map[string][]string{
		"orders.relay.aside":         {`"key":"order:7","value":"413"`, `"key":"order:7","value":"400"`},
		"orders.relay.aside.reasons": {"event " + ids[0] + ": ", "413 Request Entity Too Large", "event " + ids[1] + ": ", "400 Bad Request"},
	} {
		has := s.run(t, "outbox", "read", outbox).out
		for _, part := range want {
			if !strings.Contains(has, part) || strings.Count(has, "\n") != 2 {
				t.Errorf("%s has %s, want two events and %s", outbox, has, part)
			}
		}
	}
}
