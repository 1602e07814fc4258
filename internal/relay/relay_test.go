package relay

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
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
	w, err := NewWebhook(hook.URL, "my.orders", "whsec_"+base64.StdEncoding.EncodeToString(secret))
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
		if _, err := NewWebhook(bad.url, "orders", bad.secret); err == nil || !strings.Contains(err.Error(), bad.want) {
			t.Errorf("%s with secret %q: %v, want %q", bad.url, bad.secret, err, bad.want)
		}
	}
	if _, err := NewNATS("nats://localhost:4222", "orders"); err == nil || !strings.Contains(err.Error(), "subject") {
		t.Errorf("NATS without a subject: %v", err)
	}
}

func TestCommandsGetEventsAsLines(t *testing.T) {
	t.Parallel()
	const line = `{"id":"15-2","outbox":"orders","key":"order:7/ä","value":"{\"paid\":true}","time":"2027-01-15T08:00:00.123Z"}` + "\n"
	var out strings.Builder
	if err := NewCommand("orders", []string{"cat"}, &out).Send(t.Context(), event); err != nil || out.String() != line {
		t.Errorf("the command got %s, %v; want %s", out.String(), err, line)
	}
	if err := NewCommand("orders", []string{"false"}, &out).Send(t.Context(), event); err == nil {
		t.Error("exit code 1 counts as done")
	}
}

// TestAStreamTellsWhatItHasHandled: the program answers the second event only, and ends before it answers the third one.
func TestAStreamTellsWhatItHasHandled(t *testing.T) {
	t.Parallel()
	s := NewStream("orders", []string{"sh", "-c", `read a; read b; echo unknown; echo 2; read c; exit 3`}, io.Discard)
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
	s := NewStream("orders", []string{"sh", "-c", `read a; printf '%200000s\n' x; echo 15-2`}, io.Discard)
	defer s.Close()
	if err := s.Send(t.Context(), event); err != nil {
		t.Error(err)
	}
}

func TestAStreamThatDoesNotEndIsKilled(t *testing.T) {
	t.Parallel()
	s := NewStream("orders", []string{"sh", "-c", `read a; echo 15-2; exec sleep 1000`}, io.Discard)
	defer s.Close()
	if err := s.Send(t.Context(), event); err != nil {
		t.Error(err)
	}
}

func TestErrorsDoNotShowTheSecretsInAURL(t *testing.T) {
	t.Parallel()
	hook := httptest.NewServer(http.NotFoundHandler())
	w, err := NewWebhook("http://ann:secret@"+hook.Listener.Addr().String()+"/secret?token=secret", "orders", "")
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
}
