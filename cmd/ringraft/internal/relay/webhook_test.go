package relay

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringraft/ringraft/client"
)

// answering is a web server in memory.
type answering func(*http.Request) *http.Response

func (a answering) RoundTrip(r *http.Request) (*http.Response, error) { return a(r), nil }

// TestRetryAfterHoldsBackAllEvents. Fake time begins on January 1, 2000.
func TestRetryAfterHoldsBackAllEvents(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		status      int
		after, date string
		want        time.Duration
	}{
		{429, "60", "", time.Minute}, {503, "5", "", 5 * time.Second}, {413, "5", "", 5 * time.Second},
		{503, "Sat, 01 Jan 2000 00:02:00 GMT", "", 2 * time.Minute},
		{429, "Fri, 31 Dec 1999 00:02:00 GMT", "Fri, 31 Dec 1999 00:01:30 GMT", 30 * time.Second},
		{429, "99999999999999999999999", "", time.Hour},
		{429, "Fri, 31 Dec 1999 00:02:00 GMT", "", 0}, {429, "-5", "", 0}, {429, "soon", "", 0}, {200, "60", "", 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			w, begun := opened(t, NewWebhook, Remote{URL: "http://hook.invalid"}), time.Now()
			var last time.Time
			w.(*webhook).client.Transport = answering(func(*http.Request) *http.Response {
				last = time.Now()
				return &http.Response{StatusCode: test.status, Header: http.Header{"Retry-After": {test.after}, "Date": {test.date}}, Body: http.NoBody}
			})
			err := w.Send(t.Context(), event)
			if retry, ok := errors.AsType[*client.RetryError](err); ok != (test.want > 0) || ok && retry.After != test.want {
				t.Errorf("%+v: %v", test, err)
			}
			_ = w.Send(t.Context(), client.OutboxEvent{ID: "other"}) // refused as well
			if got := last.Sub(begun); got != test.want {
				t.Errorf("%+v: the next request comes after %v", test, got)
			}
		})
	}
}

func TestWebhookWithOwnCAAndClientCertificate(t *testing.T) {
	t.Parallel()
	server, own, _ := certificates(t)
	hook := httptest.NewUnstartedServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	hook.TLS = server
	hook.StartTLS()
	defer hook.Close()
	if err := opened(t, NewWebhook, Remote{URL: hook.URL, TLS: own}).Send(t.Context(), event); err != nil {
		t.Error(err)
	}
}

func TestAWebhookThatHangsRunsOutOfTime(t *testing.T) {
	t.Parallel()
	hook := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }))
	defer hook.Close()
	w := opened(t, NewWebhook, Remote{URL: hook.URL, Timeout: 50 * time.Millisecond})
	wantError(t, w.Send(t.Context(), client.OutboxEvent{}), "no answer within 50ms")
}
