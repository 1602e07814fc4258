package masterhook

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"time"
)

const webhookTimeout = 10 * time.Second

// webhook posts a change as JSON. The login, the path and the query of its URL may be secrets, so no error has them.
type webhook struct {
	url    *url.URL
	client *http.Client
}

// NewWebhook returns the target for a URL.
func NewWebhook(address string) (Target, error) {
	u, err := url.Parse(address)
	if err != nil || u.Hostname() == "" || u.Scheme != "http" && u.Scheme != "https" {
		return nil, errors.New("it must be a URL that begins with http:// or https://")
	}
	client := &http.Client{
		Timeout:       webhookTimeout,
		Transport:     &http.Transport{Proxy: http.ProxyFromEnvironment, DisableKeepAlives: true, MaxResponseHeaderBytes: 64 << 10},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	return webhook{url: u, client: client}, nil
}

func (w webhook) String() string { return w.url.Scheme + "://" + w.url.Host }

func (w webhook) Call(ctx context.Context, c Change) error {
	status, err := w.post(ctx, c)
	if withURL, ok := errors.AsType[*url.Error](err); ok {
		return withURL.Err
	}
	if err != nil || status/100 == 2 {
		return err
	}
	err = fmt.Errorf("the answer has status %d", status)
	if status >= 500 || status == http.StatusRequestTimeout || status == http.StatusTooManyRequests {
		return err
	}
	return FinalError{err}
}

func (w webhook) post(ctx context.Context, c Change) (status int, err error) {
	body, err := json.Marshal(c)
	if err != nil {
		return 0, err
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, w.url.String(), bytes.NewReader(body))
	if err != nil {
		return 0, err
	}
	request.Header.Set("Content-Type", "application/json")
	answer, err := w.client.Do(request)
	if err != nil {
		return 0, err
	}
	defer answer.Body.Close()
	return answer.StatusCode, nil
}
