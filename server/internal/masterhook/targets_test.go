package masterhook

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"
)

// The tests of scripts are not parallel: a file cannot be run while a new process still has it open for writing.

func sample() Change { return Change{"cache", "leader", "start", "a b;$(exit 9)", "1", "::1", "2"} }

// outcomeOf returns ok, retry or final.
func outcomeOf(err error) string {
	_, isFinal := errors.AsType[FinalError](err)
	switch {
	case err == nil:
		return "ok"
	case isFinal:
		return "final"
	}
	return "retry"
}

func writeScript(t *testing.T, text string) script {
	t.Helper()
	path := filepath.Join(t.TempDir(), "my hook")
	if err := os.WriteFile(path, []byte("#!/bin/sh\n"+text), 0o700); err != nil {
		t.Fatal(err)
	}
	target, err := NewScript(path)
	if err != nil {
		t.Fatal(err)
	}
	return target.(script)
}

func TestAScriptGetsSentinelsArgumentsAndNoPassword(t *testing.T) {
	t.Setenv("RINGRAFT_REQUIREPASS", "secret")
	t.Setenv("DNS_ZONE", "example")
	s := writeScript(t, `printf '%s|' "$@" "$RINGRAFT_REQUIREPASS" "$DNS_ZONE" >"$0.out"`)
	err := s.Call(t.Context(), sample())
	got, _ := os.ReadFile(s.path + ".out")
	if want := "cache|leader|start|a b;$(exit 9)|1|::1|2||example|"; string(got) != want || err != nil {
		t.Errorf("got %q, %v; want %q", got, err, want)
	}
}

func TestTheExitCodeDecidesAboutARetry(t *testing.T) {
	for text, want := range map[string]string{"exit 0": "ok", "exit 1": "retry", "kill $$": "retry", "exit 2": "final"} {
		if got := outcomeOf(writeScript(t, text).Call(t.Context(), sample())); got != want {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
	err := writeScript(t, "seq 100000; echo no such zone >&2; exit 1").Call(t.Context(), sample())
	if err == nil || !strings.HasSuffix(err.Error(), "no such zone") || len(err.Error()) > 2*maxOutput {
		t.Errorf("got %.3000v, want the end of the output", err)
	}
}

func TestAScriptThatHangsIsKilled(t *testing.T) {
	s := writeScript(t, "sleep 3600")
	s.timeout = 50 * time.Millisecond
	err := s.Call(t.Context(), sample())
	if outcomeOf(err) != "retry" || !strings.Contains(err.Error(), "killed after 50ms") {
		t.Errorf("got %v, want a retry after the time limit", err)
	}
}

func TestAWebhookGetsTheChangeAsJSON(t *testing.T) {
	requests := make(chan string, 1)
	receiver := httptest.NewServer(http.HandlerFunc(func(out http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		_, password, _ := r.BasicAuth()
		requests <- strings.Join([]string{r.Method, r.URL.Path, password, string(body)}, " ")
		status, _ := strconv.Atoi(r.URL.Query().Get("status"))
		if status == 0 {
			panic(http.ErrAbortHandler)
		}
		out.Header().Set("Location", "/elsewhere")
		out.WriteHeader(status)
	}))
	defer receiver.Close()
	call := func(status string) error {
		target, err := NewWebhook("http://ops:secret1@" + receiver.Listener.Addr().String() + "/secret2?token=secret3&status=" + status)
		if err != nil {
			t.Fatal(err)
		}
		err = target.Call(t.Context(), sample())
		if err != nil && strings.Contains(target.String()+err.Error(), "secret") {
			t.Errorf("the log would have a secret: %s: %v", target, err)
		}
		return err
	}
	const want = `POST /secret2 secret1 {"name":"cache","role":"leader","state":"start","from_ip":"a b;$(exit 9)","from_port":"1","to_ip":"::1","to_port":"2"}`
	for status, outcome := range map[string]string{"204": "ok", "503": "retry", "429": "retry", "404": "final", "307": "final"} {
		if got := outcomeOf(call(status)); got != outcome {
			t.Errorf("status %s: got %s, want %s", status, got, outcome)
		}
		if got := <-requests; got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
	if got := outcomeOf(call("0")); got != "retry" { // the receiver hangs up
		t.Errorf("without an answer: got %s, want retry", got)
	}
}
