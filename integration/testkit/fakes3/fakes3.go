// Package fakes3 runs an S3 server for tests. It listens on loopback, and keeps one bucket in memory.
package fakes3

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"
)

// The server checks the access key, but no signature. Like a bucket with Object Lock, it takes no upload without a checksum.
const (
	Bucket    = "ringraft"
	AccessKey = "fake-access-key"
	SecretKey = "fake-secret-key"
)

// Mode is the server's health.
type Mode int

const (
	Up      Mode = iota
	Down         // Requests fail with 503.
	Hanging      // Requests get no answer. The next Set closes their connections.
	Full         // Writes fail with 507. Reading and deleting work.
)

// Server is an S3 server. Any goroutine may call its methods.
type Server struct {
	s3       http.Handler
	endpoint string

	mu       sync.Mutex
	mode     Mode
	changed  chan struct{} // closed and replaced by Set
	requests int
}

// New starts a server, which stops at the end of the test.
func New(t testing.TB) *Server {
	t.Helper()
	backend := s3mem.New()
	if err := backend.CreateBucket(Bucket); err != nil {
		t.Fatal(err)
	}
	s := &Server{s3: gofakes3.New(backend).Server(), changed: make(chan struct{})}
	listener := httptest.NewServer(s)
	s.endpoint = listener.URL
	t.Cleanup(func() {
		s.Set(Down)
		listener.CloseClientConnections()
		listener.Close()
	})
	return s
}

// URL returns the location of a prefix or an object, with the server as its endpoint.
func (s *Server) URL(prefix string) string {
	return "s3://" + Bucket + "/" + prefix + "?endpoint=" + s.endpoint
}

// Env returns the variables for a process, as NAME=value. They name the endpoint too, so that no URL leads to AWS.
func (s *Server) Env() []string {
	return []string{
		"AWS_ACCESS_KEY_ID=" + AccessKey,
		"AWS_SECRET_ACCESS_KEY=" + SecretKey,
		"AWS_SESSION_TOKEN=",
		"AWS_ENDPOINT_URL_S3=" + s.endpoint,
	}
}

// LookupEnv is [os.LookupEnv] for the variables of Env.
func (s *Server) LookupEnv(name string) (string, bool) {
	for _, variable := range s.Env() {
		if value, found := strings.CutPrefix(variable, name+"="); found {
			return value, true
		}
	}
	return "", false
}

// Set changes the mode for new requests.
func (s *Server) Set(mode Mode) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mode = mode
	close(s.changed)
	s.changed = make(chan struct{})
}

// Requests returns how many requests have arrived, in any mode.
func (s *Server) Requests() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.requests
}

// ServeHTTP answers one request. A test can put a server with other faults in front of it.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	s.requests++
	mode := s.mode
	changed := s.changed
	s.mu.Unlock()
	switch {
	case mode == Hanging:
		select {
		case <-changed:
		case <-r.Context().Done():
		}
		panic(http.ErrAbortHandler)
	case mode == Down:
		refuse(w, r, http.StatusServiceUnavailable, "ServiceUnavailable", "The store is down.")
	case !strings.Contains(r.Header.Get("Authorization"), "Credential="+AccessKey+"/"):
		refuse(w, r, http.StatusForbidden, "InvalidAccessKeyId", "The access key is unknown.")
	case r.Method == http.MethodPut && r.Header.Get("Content-MD5") == "":
		refuse(w, r, http.StatusBadRequest, "InvalidRequest", "The upload has no checksum.")
	case mode == Full && r.Method == http.MethodPut:
		refuse(w, r, http.StatusInsufficientStorage, "StorageFull", "The store is full.")
	default:
		s.s3.ServeHTTP(w, r)
	}
}

// refuse reads the request first, so that the client sees the answer and not a broken connection.
func refuse(w http.ResponseWriter, r *http.Request, status int, code, message string) {
	io.Copy(io.Discard, r.Body)
	w.Header().Set("Content-Type", "application/xml")
	w.WriteHeader(status)
	fmt.Fprintf(w, "<Error><Code>%s</Code><Message>%s</Message></Error>", code, message)
}
