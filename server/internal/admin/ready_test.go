package admin

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
)

func TestReadinessTellsWhetherTheNodeMayStop(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		var back time.Time // when the other node is
		mayStop := func(context.Context) error {
			if time.Now().Before(back) {
				return errors.New("n1 must not stop")
			}
			return nil
		}
		serve := readiness(Config{
			Ready:    func() error { return nil },
			Shortage: func() string { return "n2 does not answer" },
			MayStop:  mayStop,
			AwaitTurn: func(ctx context.Context, limit time.Duration) error {
				time.Sleep(min(limit, time.Until(back)))
				return mayStop(ctx)
			},
		})
		for _, test := range []struct {
			query  string
			outage time.Duration
			status int
			body   string
		}{
			{"", time.Minute, http.StatusOK, "ok\nwarning: n2 does not answer\n"},
			{"?stop", time.Minute, http.StatusServiceUnavailable, "n1 must not stop\n"},
			{"?stop", 0, http.StatusOK, "ok\n"},
			{"?stop=wait", time.Minute, http.StatusOK, "ok\n"},
			{"?stop=wait", 2 * stopPatience, http.StatusServiceUnavailable, "n1 must not stop\n"},
			{"?stop=yes", 0, http.StatusBadRequest, "stop takes no value, or the value wait\n"},
		} {
			back = time.Now().Add(test.outage)
			out := httptest.NewRecorder()
			if serve(out, httptest.NewRequest(http.MethodGet, "/readyz"+test.query, nil)); out.Code != test.status || out.Body.String() != test.body {
				t.Errorf("%q with an outage of %v: %d %q, want %d %q", test.query, test.outage, out.Code, out.Body, test.status, test.body)
			}
		}
	})
}
