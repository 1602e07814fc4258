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
	"time"
	"unicode/utf8"

	"github.com/ringraft/ringraft/client"
)

const (
	// answerTime is how long a webhook may take to answer.
	answerTime = 15 * time.Second
	// secretPrefix is what secrets of webhooks begin with. The rest is in base64.
	secretPrefix = "whsec_"
	leastSecret  = 24
)

// webhook posts the body of each event to a URL. The request is signed as https://www.standardwebhooks.com says, so receivers can use the
// libraries that there are for most languages.
type webhook struct {
	url    string
	outbox string
	secret []byte // nil: not signed
	client *http.Client
}

// NewWebhook returns the target behind a URL. secret is as "whsec_" and at least 24 random bytes in base64. Without one, requests are not
// signed.
func NewWebhook(target, outbox, secret string) (Target, error) {
	u, err := url.Parse(target)
	if err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" {
		return nil, fmt.Errorf("%q is no URL of a webhook, such as https://example.com/hooks/orders", target)
	}
	w := &webhook{url: target, outbox: outbox, client: &http.Client{
		Timeout:       answerTime,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }, // an event is not for whoever else is named there
	}}
	if secret == "" {
		return w, nil
	}
	encoded, found := strings.CutPrefix(secret, secretPrefix)
	if w.secret, err = base64.StdEncoding.DecodeString(encoded); err != nil || !found || len(w.secret) < leastSecret {
		return nil, errors.New("the secret of the webhook must be " + secretPrefix + " and at least " + strconv.Itoa(leastSecret) + " bytes in base64")
	}
	return w, nil
}

func (w *webhook) Send(ctx context.Context, e client.OutboxEvent) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, w.url, bytes.NewReader(e.Body))
	if err != nil {
		return err
	}
	id := strings.ReplaceAll(url.PathEscape(w.outbox), ".", "%2E") + ":" + e.ID // a dot ends the id in what is signed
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
	res, err := w.client.Do(req)
	if err != nil { // errors name only the host: the rest of a URL often has a secret
		return fmt.Errorf("event %s: %s: %w", e.ID, req.URL.Host, errors.Unwrap(err))
	}
	defer res.Body.Close()
	_, _ = io.CopyN(io.Discard, res.Body, 4<<10) // so that the connection can be used again
	if res.StatusCode < 200 || res.StatusCode > 299 {
		return fmt.Errorf("event %s: %s answers %s", e.ID, req.URL.Host, res.Status)
	}
	return nil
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
