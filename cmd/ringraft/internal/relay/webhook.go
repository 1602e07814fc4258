package relay

import (
	"bytes"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"sync"
	"time"
	"unicode/utf8"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/internal/sys/tasks"
)

const (
	// longestPause bounds Retry-After, so that one wrong answer does not stop a relay for days.
	longestPause = time.Hour
	// idleConnections is as many as a relay can have workers.
	idleConnections = 1000
	// secretPrefix is what secrets of webhooks begin with. The rest is in base64.
	secretPrefix = "whsec_"
	leastSecret  = 24
)

// webhook posts the body of each event to a URL. The request is signed as https://www.standardwebhooks.com says, so receivers can use the
// libraries that there are for most languages.
type webhook struct {
	remote Remote
	secret []byte // nil: not signed
	client *http.Client

	mu     sync.Mutex
	paused time.Time // no request is sent before
}

// NewWebhook returns the target behind a URL. The secret is "whsec_" and at least 24 random bytes in base64. Without one, requests are not
// signed.
func NewWebhook(r Remote) (Target, error) {
	u, err := url.Parse(r.URL)
	switch {
	case err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https":
		return nil, errors.New("this is no URL of a webhook, such as https://example.com/hooks/orders")
	case r.TLS != nil && u.Scheme == "http":
		return nil, errors.New("a webhook with TLS needs a URL that begins with https://")
	}
	transport := http.DefaultTransport.(*http.Transport).Clone()
	transport.TLSClientConfig, transport.MaxIdleConns, transport.MaxIdleConnsPerHost = r.TLS, idleConnections, idleConnections
	transport.HTTP2 = &http.HTTP2Config{SendPingTimeout: answerTime} // a request that times out does not close a connection of HTTP/2
	w := &webhook{remote: r, client: &http.Client{
		Transport:     transport,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }, // an event is not for whoever else is named there
	}}
	if r.Secret == "" {
		return w, nil
	}
	encoded, found := strings.CutPrefix(r.Secret, secretPrefix)
	if w.secret, err = base64.StdEncoding.DecodeString(encoded); err != nil || !found || len(w.secret) < leastSecret {
		return nil, errors.New("the secret of the webhook must be " + secretPrefix + " and at least " + strconv.Itoa(leastSecret) + " bytes in base64")
	}
	return w, nil
}

func (w *webhook) Send(ctx context.Context, e client.OutboxEvent) error {
	if err := w.awaitPause(ctx); err != nil {
		return err
	}
	ctx, cancel := w.remote.attempt(ctx)
	defer cancel()
	req, err := w.request(ctx, e)
	if err != nil {
		return err
	}
	res, err := w.client.Do(req)
	if err != nil { // errors name only the host: the rest of a URL often has a secret
		return fmt.Errorf("event %s: %s: %w", e.ID, req.URL.Host, errors.Unwrap(err))
	}
	defer res.Body.Close()
	if err = w.judge(res); err != nil {
		err = fmt.Errorf("event %s: %s answers %w", e.ID, req.URL.Host, err)
	}
	_, _ = io.CopyN(io.Discard, res.Body, 4<<10) // so that the connection can be used again
	return err
}

// judge returns nil for an answer that confirms an event. It begins the pause that an answer asks for.
func (w *webhook) judge(res *http.Response) error {
	code := res.StatusCode
	if code/100 == 2 {
		return nil
	}
	err := errors.New(strings.TrimSpace(strconv.Itoa(code) + " " + http.StatusText(code)))
	switch pause := retryAfter(res.Header, time.Now()); {
	case pause > 0: // with 413, too: then the limit is temporary
		w.pause(pause)
		return &client.RetryError{Err: fmt.Errorf("%w, and asks for a pause of %v", err, pause.Round(time.Second)), After: pause}
	case code == http.StatusRequestEntityTooLarge, code == http.StatusRequestHeaderFieldsTooLarge:
		return unfit{err}
	case code/100 == 3:
		return fmt.Errorf("%w, but redirects are not followed: give the new URL", err)
	}
	return err
}

// retryAfter returns the pause that the header Retry-After asks for, in seconds or by a date. Without a valid one, it is not positive.
func retryAfter(h http.Header, now time.Time) time.Duration {
	text := h.Get("Retry-After")
	if seconds, err := strconv.ParseUint(text, 10, 32); err == nil || errors.Is(err, strconv.ErrRange) {
		return min(time.Duration(seconds)*time.Second, longestPause)
	}
	until, err := http.ParseTime(text)
	if err != nil {
		return 0
	}
	if theirs, err := http.ParseTime(h.Get("Date")); err == nil { // the clocks may differ
		now = theirs
	}
	return min(until.Sub(now), longestPause)
}

// pause holds back all events, not only the one that was refused: the receiver limits the sender.
func (w *webhook) pause(d time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if until := time.Now().Add(d); until.After(w.paused) {
		w.paused = until
	}
}

func (w *webhook) awaitPause(ctx context.Context) error {
	for {
		w.mu.Lock()
		left := time.Until(w.paused)
		w.mu.Unlock()
		if left <= 0 {
			return nil
		}
		if !tasks.Pause(ctx, left) {
			return ctx.Err()
		}
	}
}

func (w *webhook) request(ctx context.Context, e client.OutboxEvent) (*http.Request, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, w.remote.URL, bytes.NewReader(e.Body))
	if err != nil {
		return nil, err
	}
	if w.remote.User != "" {
		req.SetBasicAuth(w.remote.User, w.remote.Password)
	}
	id := strings.ReplaceAll(url.PathEscape(w.remote.Outbox), ".", "%2E") + ":" + e.ID // a dot ends the id in what is signed
	sent := strconv.FormatInt(time.Now().Unix(), 10)
	req.Header.Set("Content-Type", typeOf(e.Body))
	req.Header.Set("Ringraft-Key", url.PathEscape(e.Key))
	req.Header.Set("Webhook-Id", id)
	req.Header.Set("Webhook-Timestamp", sent)
	if w.secret != nil {
		mac := hmac.New(sha256.New, w.secret)
		fmt.Fprintf(mac, "%s.%s.", id, sent)
		mac.Write(e.Body)
		req.Header.Set("Webhook-Signature", "v1,"+base64.StdEncoding.EncodeToString(mac.Sum(nil)))
	}
	return req, nil
}

func (w *webhook) Close() error {
	w.client.CloseIdleConnections()
	return nil
}

func typeOf(body []byte) string {
	switch {
	case json.Valid(body):
		return "application/json"
	case utf8.Valid(body):
		return "text/plain; charset=utf-8"
	}
	return "application/octet-stream"
}
