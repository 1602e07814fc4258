package objectstore

// These tests run in fake time, against handlers behind pipes.

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/iotest"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
)

// pipeListener accepts the connections that are sent to it.
type pipeListener struct {
	conns  chan net.Conn
	closed chan struct{}
}

func (l pipeListener) Addr() net.Addr { return &net.TCPAddr{} }

func (l pipeListener) Close() error {
	close(l.closed)
	return nil
}

func (l pipeListener) Accept() (net.Conn, error) {
	select {
	case conn := <-l.conns:
		return conn, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

// servedBy returns a store whose requests all go to a handler.
func servedBy(t *testing.T, handler http.HandlerFunc) Store {
	listener := pipeListener{make(chan net.Conn), make(chan struct{})}
	server := &http.Server{Handler: handler}
	go server.Serve(listener)
	t.Cleanup(func() {
		server.Close()
		time.Sleep(time.Second) // The server lingers on connections with unread requests.
	})
	s := mustOpen(t, "s3://bucket?region=r", withKeys())
	s.(*s3Store).transport.base.DialContext = func(context.Context, string, string) (net.Conn, error) {
		near, far := net.Pipe()
		listener.conns <- far
		return near, nil
	}
	return s
}

// faultyWriter calls fault after so many bytes of a body, and then closes the connection.
type faultyWriter struct {
	http.ResponseWriter
	left  int
	fault func()
}

func (w *faultyWriter) Write(p []byte) (int, error) {
	n, err := w.ResponseWriter.Write(p[:min(len(p), w.left)])
	w.left -= n
	if w.left == 0 {
		http.NewResponseController(w.ResponseWriter).Flush()
		w.fault()
		panic(http.ErrAbortHandler)
	}
	return n, err
}

const objectBytes = 100_000

func serveObject(w http.ResponseWriter, r *http.Request) {
	http.ServeContent(w, r, "", time.Now(), bytes.NewReader(noise(objectBytes)))
}

func TestHangingStoreEndsInAnError(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		hang := func() { <-t.Context().Done() }
		beforeHeader := servedBy(t, func(http.ResponseWriter, *http.Request) { hang() })
		for _, err := range tryAll(t.Context(), beforeHeader, "a") {
			wantFailure(t, err, "no answer")
		}
		wantFailure(t, beforeHeader.Put(t.Context(), "a", noise(1<<20)), "no answer")
		inBody := servedBy(t, func(w http.ResponseWriter, r *http.Request) { serveObject(&faultyWriter{w, 0, hang}, r) })
		_, err := read(t.Context(), inBody, "a")
		wantFailure(t, err, "no answer")
		_, err = list(t.Context(), inBody, "", "")
		wantFailure(t, err, "no answer")
	})
}

func TestSlowUploadIsNoHang(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		s := servedBy(t, func(_ http.ResponseWriter, r *http.Request) {
			for range 16 {
				time.Sleep(stallTimeout / 3)
				io.CopyN(io.Discard, r.Body, 64<<10)
			}
		})
		must(t, s.Put(t.Context(), "a", noise(1<<20)))
	})
}

func TestRetrySendsAllContentAgain(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		var requests atomic.Int64
		s := servedBy(t, func(_ http.ResponseWriter, r *http.Request) {
			request := requests.Add(1)
			if request == 1 {
				io.CopyN(io.Discard, r.Body, objectBytes/2)
				panic(http.ErrAbortHandler)
			}
			if err := iotest.TestReader(r.Body, noise(objectBytes)); err != nil {
				t.Errorf("the retry has other content: %.100v", err)
			}
		})
		must(t, s.Put(t.Context(), "a", noise(objectBytes)))
	})
}

func TestReadersMayPause(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		s := servedBy(t, func(w http.ResponseWriter, r *http.Request) {
			if r.Header.Get("Range") != "" {
				t.Error("the pause has broken the download")
			}
			serveObject(w, r)
		})
		object, err := s.Get(t.Context(), "a")
		must(t, err)
		defer object.Close()
		for range 2 {
			time.Sleep(time.Hour)
			_, err = io.CopyN(io.Discard, object, objectBytes/2)
			must(t, err)
		}
	})
}

func TestBrokenDownloadResumes(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		for _, fault := range []func(){func() {}, func() { <-t.Context().Done() }} {
			s := servedBy(t, func(w http.ResponseWriter, r *http.Request) { serveObject(&faultyWriter{w, 9000, fault}, r) })
			wantContent(t, s, "a", noise(objectBytes))
		}
	})
}

func TestWrongAnswersAreNeitherContentNorAMissingObject(t *testing.T) {
	for cause, handler := range map[string]http.HandlerFunc{
		"was replaced": func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("ETag", r.Header.Get("Range"))
			serveObject(&faultyWriter{w, 9000, func() {}}, r)
		},
		"cannot resume": func(w http.ResponseWriter, r *http.Request) {
			r.Header.Del("Range")
			serveObject(&faultyWriter{w, 9000, func() {}}, r)
		},
		"check the endpoint": http.NotFound,
		"access denied":      answering(http.StatusForbidden, ""),
		"502 Bad Gateway":    answering(http.StatusBadGateway, "<html>"+secret),
		`region "eu"`:        answering(http.StatusBadRequest, "<Error><Code>AuthorizationHeaderMalformed</Code><Region>eu</Region></Error>"),
		"Odd: bad token …":   answering(http.StatusBadRequest, "<Error><Code>Odd</Code><Message>bad\ntoken "+strings.Repeat(secret, 2)+"</Message></Error>"),
	} {
		bubble.Test(t, func(t *testing.T) {
			_, err := read(t.Context(), servedBy(t, handler), "a")
			wantFailure(t, err, cause)
		})
	}
}

func answering(status int, body string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(status)
		fmt.Fprint(w, body)
	}
}

func TestCreateWorksWithoutConditionalWrites(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		s := servedBy(t, func(w http.ResponseWriter, r *http.Request) {
			if r.Header.Get("If-None-Match") != "" {
				w.WriteHeader(http.StatusNotImplemented)
			}
		})
		must(t, s.Create(t.Context(), "a", nil))
	})
}
