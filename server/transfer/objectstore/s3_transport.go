package objectstore

// Objects have any size, so a request has no deadline. Instead, a watchdog cancels it after a time without progress. The watchdog runs
// until the response's header arrives, and then only during a Read: a reader may pause for as long as it likes.

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"sync"
	"time"
)

const (
	stallTimeout = 10 * time.Second
	// slowRequestFactor gives a store more time to join parts, or to delete a batch.
	slowRequestFactor = 6
)

var errNoAnswer = errors.New("no answer")

var errNotS3 = errors.New("the endpoint answers 404 Not Found, but not as S3 does: check the endpoint")

// transport gives each request a watchdog.
type transport struct {
	base    *http.Transport
	timeout time.Duration
}

// newTransport trusts the issuers in the file caBundle, or those of the system for "".
func newTransport(caBundle string) (*transport, error) {
	base := &http.Transport{
		Proxy:               http.ProxyFromEnvironment,
		DialContext:         (&net.Dialer{Timeout: stallTimeout}).DialContext,
		TLSHandshakeTimeout: stallTimeout,
		IdleConnTimeout:     time.Minute,
		MaxIdleConnsPerHost: 64,
		DisableCompression:  true,
	}
	if caBundle != "" {
		text, err := os.ReadFile(caBundle)
		if err != nil {
			return nil, fmt.Errorf("reading AWS_CA_BUNDLE: %v", err)
		}
		issuers := x509.NewCertPool()
		found := issuers.AppendCertsFromPEM(text)
		if !found {
			return nil, fmt.Errorf("AWS_CA_BUNDLE: %s has no certificate in PEM format", caBundle)
		}
		base.TLSClientConfig = &tls.Config{RootCAs: issuers}
	}
	return &transport{base: base, timeout: stallTimeout}, nil
}

func (t *transport) RoundTrip(request *http.Request) (*http.Response, error) {
	ctx, cancel := context.WithCancelCause(request.Context())
	w := &watchdog{timeout: t.timeout, cancel: cancel}
	if request.Method == http.MethodPost && request.ContentLength > 0 {
		w.timeout *= slowRequestFactor
	}
	w.timer = time.AfterFunc(w.timeout, func() { cancel(fmt.Errorf("%w from %s for %v", errNoAnswer, request.URL.Host, w.timeout)) })
	watched := request.WithContext(ctx)
	if request.Body != nil && request.Body != http.NoBody {
		watched.Body = requestBody{request.Body, w}
	}
	response, err := t.base.RoundTrip(watched)
	w.timer.Stop()
	if err != nil {
		w.finish()
		return nil, err
	}
	response.Body = responseBody{response.Body, w}
	if isForeignNotFound(request, response) {
		response.Body.Close()
		return nil, errNotS3
	}
	return response, nil
}

// isForeignNotFound reports whether a proxy or a web server has answered a request for S3. The library would report a missing object.
func isForeignNotFound(request *http.Request, response *http.Response) bool {
	isForS3 := request.Header.Get("X-Amz-Content-Sha256") != ""
	isFromS3 := strings.Contains(response.Header.Get("Content-Type"), "xml") || response.Header.Get("X-Amz-Request-Id") != ""
	return response.StatusCode == http.StatusNotFound && isForS3 && !isFromS3
}

// watchdog belongs to one request and its response.
type watchdog struct {
	timeout time.Duration
	timer   *time.Timer
	cancel  context.CancelCauseFunc

	mu sync.Mutex
	// finished keeps net/http from reading a request's body after a failure, when a retry or the caller uses its memory again.
	finished bool
}

func (w *watchdog) finish() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.finished = true
	w.timer.Stop()
	w.cancel(nil)
}

// requestBody counts each Read as progress: the connection has taken the bytes of the previous one.
type requestBody struct {
	io.ReadCloser
	*watchdog
}

func (b requestBody) Read(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.finished {
		return 0, io.EOF
	}
	b.timer.Reset(b.timeout)
	return b.ReadCloser.Read(p)
}

// responseBody bounds each Read.
type responseBody struct {
	io.ReadCloser
	*watchdog
}

func (b responseBody) Read(p []byte) (int, error) {
	b.timer.Reset(b.timeout)
	defer b.timer.Stop()
	return b.ReadCloser.Read(p)
}

func (b responseBody) Close() error {
	defer b.finish()
	return b.ReadCloser.Close()
}
