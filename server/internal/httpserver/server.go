// Package httpserver is what the HTTP servers of a node have in common: how they start and end, and by which names requests
// may call them.
//
// Invariants:
//
//   - Close closes the listener, also if Serve never ran. Shutdown ends with Close.
//   - Serve returns nil only after Shutdown or Close.
//   - [Names.Admits] accepts a domain name other than localhost only if it is listed, or if "*" is.
package httpserver

import (
	"context"
	"errors"
	"fmt"
	"log"
	"log/slog"
	"net"
	"net/http"
	"strings"
)

// Server is an [http.Server] with its listener.
type Server struct {
	Listener net.Listener
	HTTP     *http.Server
}

// Serve accepts connections. It returns nil after Shutdown or Close, or the error of the listener.
func (s *Server) Serve() error {
	err := s.HTTP.Serve(s.Listener)
	if errors.Is(err, http.ErrServerClosed) {
		return nil
	}
	return fmt.Errorf("accept connections: %w", err)
}

// Shutdown stops accepting connections, answers the requests that were taken, and closes the
// connections. If ctx ends first, it closes what is left, and returns the error of ctx.
func (s *Server) Shutdown(ctx context.Context) error {
	return errors.Join(s.HTTP.Shutdown(ctx), s.Close())
}

// Close closes the listener and all connections. It may be called again.
func (s *Server) Close() error {
	err := s.HTTP.Close()
	if never := s.Listener.Close(); !errors.Is(never, net.ErrClosed) { // http does not know a listener that was never served
		err = errors.Join(err, never)
	}
	return err
}

// ErrorLog returns a log for [http.Server]. A panic of a handler is an error. The other lines are mostly about
// mistakes of clients, and have the level Debug.
func ErrorLog(logger *slog.Logger) *log.Logger { return log.New(errorLog{logger}, "", 0) }

type errorLog struct{ logger *slog.Logger }

func (l errorLog) Write(b []byte) (int, error) {
	if line := strings.TrimSpace(string(b)); strings.HasPrefix(line, "http: panic serving") {
		l.logger.Error("an HTTP request has caused a panic", "err", line)
	} else {
		l.logger.Debug(line)
	}
	return len(b), nil
}
