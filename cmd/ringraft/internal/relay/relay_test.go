package relay

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"github.com/ringraft/ringraft/client"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

var event = client.OutboxEvent{ID: "15-2", Key: "order:7/ä", Body: []byte(`{"paid":true}`), Time: time.UnixMilli(1_800_000_000_123)}

// TestWebhooksAreSigned as the specification of Standard Webhooks says: "v1," and the HMAC of id, time and body, with dots between.
func TestWebhooksAreSigned(t *testing.T) {
	t.Parallel()
	secret := []byte("abcdefghijklmnopqrstuvwxyz")
	status, got := http.StatusOK, make(chan *http.Request, 1)
	hook := httptest.NewServer(http.HandlerFunc(func(out http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		mac := hmac.New(sha256.New, secret)
		mac.Write([]byte(r.Header.Get("Webhook-Id") + "." + r.Header.Get("Webhook-Timestamp") + "." + string(body)))
		if want := "v1," + base64.StdEncoding.EncodeToString(mac.Sum(nil)); err != nil || r.Header.Get("Webhook-Signature") != want || string(body) != string(event.Body) {
			t.Errorf("%q, %v is signed with %s, want %s", body, err, r.Header.Get("Webhook-Signature"), want)
		}
		got <- r
		http.Redirect(out, r, "/elsewhere", status)
	}))
	defer hook.Close()
	w, err := NewWebhook(Remote{URL: hook.URL, Outbox: "my.orders", Secret: "whsec_" + base64.StdEncoding.EncodeToString(secret)})
	if err != nil {
		t.Fatal(err)
	}
	defer w.Close()
	for _, test := range []struct {
		status int
		done   bool
	}{{200, true}, {204, true}, {302, false}, {429, false}, {500, false}} {
		status = test.status
		if err := w.Send(t.Context(), event); (err == nil) != test.done {
			t.Errorf("status %d: %v", test.status, err)
		}
		if h := (<-got).Header; h.Get("Webhook-Id") != "my%2Eorders:15-2" || h.Get("Ringraft-Key") != "order:7%2F%C3%A4" || h.Get("Content-Type") != "application/json" {
			t.Errorf("the headers are %v", h)
		}
	}
}

func TestTargetsRefuseBadInput(t *testing.T) {
	t.Parallel()
	for _, bad := range []struct{ url, secret, want string }{
		{"example.com/hook", "", "no URL of a webhook"}, {"ftp://example.com", "", "no URL of a webhook"},
		{"https://example.com", "secret", "whsec_"}, {"https://example.com", "whsec_AAAA", "24 bytes"}, {"https://example.com", "whsec_!", "base64"},
	} {
		if _, err := NewWebhook(Remote{URL: bad.url, Secret: bad.secret}); err == nil || !strings.Contains(err.Error(), bad.want) {
			t.Errorf("%s with secret %q: %v, want %q", bad.url, bad.secret, err, bad.want)
		}
	}
	if _, err := NewNATS(Remote{URL: "nats://localhost:4222"}); err == nil || !strings.Contains(err.Error(), "subject") {
		t.Errorf("NATS without a subject: %v", err)
	}
}

func TestCommandsGetEventsAsLines(t *testing.T) {
	t.Parallel()
	const line = `{"id":"15-2","outbox":"orders","key":"order:7/ä","value":"{\"paid\":true}","time":"2027-01-15T08:00:00.123Z"}` + "\n"
	var out strings.Builder
	if err := NewCommand(local(&out, "cat")).Send(t.Context(), event); err != nil || out.String() != line {
		t.Errorf("the command got %s, %v; want %s", out.String(), err, line)
	}
	if err := NewCommand(local(&out, "false")).Send(t.Context(), event); err == nil {
		t.Error("exit code 1 counts as done")
	}
}

// TestAStreamTellsWhatItHasHandled: the program answers the second event only, and ends before it answers the third one.
func TestAStreamTellsWhatItHasHandled(t *testing.T) {
	t.Parallel()
	s := NewStream(local(io.Discard, "sh", "-c", `read a; read b; echo unknown; echo 2; read c; exit 3`))
	send := func(ctx context.Context, id string) error { return s.Send(ctx, client.OutboxEvent{ID: id}) }
	first := make(chan error, 1)
	ctx, cancel := context.WithCancel(t.Context())
	go func() { first <- send(ctx, "1") }()
	// The program reads two lines before it answers. So the second one is answered whichever comes first.
	if err := send(t.Context(), "2"); err != nil {
		t.Error(err)
	}
	cancel()
	if err := <-first; err == nil {
		t.Error("an event without an answer counts as handled")
	}
	if err := send(t.Context(), "3"); err == nil || !strings.Contains(err.Error(), "exit status 3") {
		t.Errorf("the program has ended: %v", err)
	}
	if err := s.Close(); err != nil {
		t.Error(err)
	}
}

func TestAStreamMayPrintLongLines(t *testing.T) {
	t.Parallel()
	s := NewStream(local(io.Discard, "sh", "-c", `read a; printf '%200000s\n' x; echo 15-2`))
	defer s.Close()
	if err := s.Send(t.Context(), event); err != nil {
		t.Error(err)
	}
}

func TestAStreamThatDoesNotEndIsKilled(t *testing.T) {
	t.Parallel()
	s := NewStream(local(io.Discard, "sh", "-c", `read a; echo 15-2; exec sleep 1000`))
	s.(*stream).grace = 50 * time.Millisecond
	defer s.Close()
	if err := s.Send(t.Context(), event); err != nil {
		t.Error(err)
	}
}

func TestErrorsDoNotShowTheSecretsInAURL(t *testing.T) {
	t.Parallel()
	hook := httptest.NewServer(http.NotFoundHandler())
	w, err := NewWebhook(Remote{URL: "http://ann:secret@" + hook.Listener.Addr().String() + "/secret?token=secret"})
	if err != nil {
		t.Fatal(err)
	}
	defer w.Close()
	for range 2 { // with an answer, and without
		if err := w.Send(t.Context(), event); err == nil || strings.Contains(err.Error(), "secret") {
			t.Errorf("got %v, want an error without the secret", err)
		}
		hook.Close()
	}
	for _, open := range []func(Remote) (Target, error){NewWebhook, NewNATS, NewKafka} {
		if _, err := open(Remote{URL: "kafka://ann:secret@host"}); err == nil || strings.Contains(err.Error(), "secret") {
			t.Errorf("a bad URL: %v, want an error without the secret", err)
		}
	}
}

func local(out io.Writer, args ...string) Local {
	return Local{Args: args, Outbox: "orders", Output: out, End: (*os.Process).Kill, Slow: func(error) {}}
}

// opened returns a target that is closed at the end of the test.
func opened(t *testing.T, open func(Remote) (Target, error), r Remote) Target {
	t.Helper()
	target, err := open(r)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = target.Close() })
	return target
}

func isUnfit(err error) bool {
	_, ok := errors.AsType[unfit](err)
	return ok
}

func wantError(t *testing.T, err error, want string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), want) || isUnfit(err) {
		t.Errorf("got %v, want an error with %q after which the event comes again", err, want)
	}
}

// sendUntilDelivered tries an event again and again, as a relay does.
func sendUntilDelivered(t *testing.T, target Target) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for err := target.Send(ctx, event); err != nil; err = target.Send(ctx, event) {
		select {
		case <-ctx.Done():
			t.Fatalf("the event is not delivered: %v", err)
		case <-time.After(20 * time.Millisecond):
		}
	}
}

func TestACommandMayLeaveAProcessRunning(t *testing.T) {
	t.Parallel()
	// The process keeps the output open, and ends when that is closed.
	if err := NewCommand(local(io.Discard, "sh", "-c", "(while echo; do sleep 0.1; done) &")).Send(t.Context(), event); err != nil {
		t.Error(err)
	}
}

func TestProgramsThatHangRunOutOfTime(t *testing.T) {
	t.Parallel()
	l := local(io.Discard, "sh", "-c", "exec sleep 1000")
	l.Timeout = 50 * time.Millisecond
	wantError(t, NewCommand(l).Send(t.Context(), event), "no answer within 50ms")
	l.Args[2] = "exec cat"
	s := NewStream(l)
	defer s.Close()
	wantError(t, s.Send(t.Context(), event), "no answer within 50ms")
}

func TestAnEventThatTakesLongIsReported(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var said []string
		l := Local{Args: []string{"mail"}, Slow: func(err error) { said = append(said, err.Error()) }}
		err := l.attempt(t.Context(), event, func(context.Context, client.OutboxEvent) error { time.Sleep(2 * time.Minute); return nil })
		if got, want := strings.Join(said, "; "), "event 15-2: mail has not answered for 15s; event 15-2: mail has not answered for 1m15s"; err != nil || got != want {
			t.Errorf("%q, %v; want %q", got, err, want)
		}
	})
}

func TestAStreamThatClosesItsInputIsStartedAgain(t *testing.T) {
	t.Parallel()
	s := NewStream(local(io.Discard, "sh", "-c", `read a; exec <&-; echo 15-2; exec sleep 1000`))
	s.(*stream).grace = 50 * time.Millisecond
	defer s.Close()
	for range 2 {
		sendUntilDelivered(t, s)
	}
}
