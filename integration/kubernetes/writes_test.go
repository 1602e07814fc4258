package kubernetes_test

// Counted writes. Each writer sets a new key 20 times a second, and repeats no command, so that every error shows.
// A lost write fails the test. Errors and pauses depend on the host's load, and are only logged.

import (
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gomodule/redigo/redis"
)

type writer struct {
	route  string // how it finds a node
	dial   func() (redis.Conn, error)
	streak atomic.Int64 // writes that were acknowledged since the last error

	// Only run uses these, until it returns.
	conn         redis.Conn
	acknowledged []string
	failures     int
	lastError    error
	longestPause time.Duration
}

func (w *writer) run(ctx context.Context) {
	defer w.disconnect()
	lastWrite := time.Now()
	for ctx.Err() == nil {
		time.Sleep(50 * time.Millisecond)
		key := "counted:" + rand.Text()
		err := w.set(key)
		w.longestPause = max(w.longestPause, time.Since(lastWrite))
		if err != nil {
			w.failures++
			w.lastError = err
			w.streak.Store(0)
			w.disconnect()
			continue
		}
		lastWrite = time.Now()
		w.acknowledged = append(w.acknowledged, key)
		w.streak.Add(1)
	}
}

func (w *writer) set(key string) error {
	if w.conn == nil {
		conn, err := w.dial()
		if err != nil {
			return err
		}
		w.conn = conn
	}
	_, err := redis.DoWithTimeout(w.conn, 2*time.Second, "SET", key, key)
	return err
}

func (w *writer) disconnect() {
	if w.conn != nil {
		w.conn.Close()
		w.conn = nil
	}
}

// countLost reads all acknowledged keys.
func (w *writer) countLost() (int, error) {
	conn, err := w.dial()
	if err != nil {
		return 0, err
	}
	defer conn.Close()
	lost := len(w.acknowledged)
	for keys := range slices.Chunk(w.acknowledged, 1000) {
		values, err := redis.Strings(conn.Do("MGET", redis.Args{}.AddFlat(keys)...))
		if err != nil {
			return 0, err
		}
		for i, value := range values {
			if value == keys[i] {
				lost--
			}
		}
	}
	return lost, nil
}

type writers []*writer

// countWrites writes through the Service and through Sentinel until the test ends, and then looks for each acknowledged key.
func (r *release) countWrites(t *testing.T) writers {
	t.Helper()
	ws := writers{{route: "Service", dial: r.dialService}, {route: "Sentinel", dial: r.dialMaster}}
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	for _, w := range ws {
		running.Go(func() { w.run(ctx) })
	}
	t.Cleanup(func() {
		cancel()
		running.Wait()
		ws.verify(t)
	})
	t.Cleanup(func() { // this runs first
		if !t.Failed() {
			ws.awaitProgress(t)
		}
	})
	ws.awaitProgress(t)
	return ws
}

// awaitProgress waits for so many writes without an error that each group has taken some.
func (ws writers) awaitProgress(t *testing.T) {
	t.Helper()
	const want = 50
	for _, w := range ws {
		w.streak.Store(0)
	}
	for _, w := range ws {
		eventually(t, "writes succeed through "+w.route, func() error {
			if got := w.streak.Load(); got < want {
				return fmt.Errorf("%d in a row, want %d", got, want)
			}
			return nil
		})
	}
}

func (ws writers) verify(t *testing.T) {
	for _, w := range ws {
		t.Logf("%s: %d writes, longest pause %.1f s, %d errors, the last: %v",
			w.route, len(w.acknowledged), w.longestPause.Seconds(), w.failures, w.lastError)
		var lost int
		eventually(t, "the keys can be read", func() (err error) {
			lost, err = w.countLost()
			return err
		})
		if lost > 0 {
			t.Errorf("%s: %d of %d acknowledged writes are lost", w.route, lost, len(w.acknowledged))
		}
	}
}
