package functions

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/ringraft/ringraft/server/resp/internal/wire"
	"github.com/ringraft/ringraft/server/resp/script"
)

// Cluster clients send each change of the libraries to every master, but the first one already makes it for all. So at the cluster port,
// a change that has just been made succeeds again. In return, FCALL need not ask the group that stores the libraries.

const (
	// Mark is the first byte of the question whether a node has just deleted a library. The digest of its name follows.
	Mark = 'f'
	// deletionLife is how long a node remembers that, for up to maxDeletions libraries.
	deletionLife = 30 * time.Second
	maxDeletions = 1024
	// librariesLife is how long FCALL at the cluster port relies on the libraries that the node has read.
	librariesLife = time.Second
)

// deletions are the libraries that this node's clients have deleted last.
type deletions struct {
	mu   sync.Mutex
	last []deletion
}

type deletion struct {
	digest string // of the name, which may be long
	time   time.Time
	port   int // its index in the range
}

const noPort = -1

func (d *deletions) add(name string, port int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if len(d.last) == maxDeletions {
		d.last = d.last[1:]
	}
	d.last = append(d.last, deletion{script.SHA(name), time.Now(), port})
}

// has reports whether a library has just been deleted, at any port but one.
func (d *deletions) has(digest string, exceptPort int) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.ContainsFunc(d.last, func(x deletion) bool {
		return x.digest == digest && x.port != exceptPort && time.Since(x.time) < deletionLife
	})
}

// Handle answers the question of another node, without its [Mark]. The answer is empty for no.
func (s *Store) Handle(digest []byte) []byte {
	if s.deletions.has(string(digest), noPort) {
		return digest
	}
	return nil
}

// deletedElsewhere reports whether another node has just deleted a library.
func (s *Store) deletedElsewhere(ctx context.Context, name string) bool {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	question := append([]byte{Mark}, script.SHA(name)...)
	nodes := slices.DeleteFunc(s.cfg.Peers.Others(), func(node string) bool { return !s.cfg.Peers.Reachable(node) })
	answers := make(chan []byte, len(nodes))
	for _, node := range nodes {
		go func() {
			answer, _ := s.cfg.Peers.Tell(ctx, node, question) // an error means no
			answers <- answer
		}()
	}
	for range nodes {
		answer := <-answers
		if len(answer) > 0 {
			return true
		}
	}
	return false
}

// Recent returns the libraries for a call of a function at the cluster port. While their group is unavailable, the last ones stay in use.
func (s *Store) Recent(ctx context.Context, function string) (*Libraries, error) {
	last, fresh := s.recentWith(function)
	if fresh {
		return last, nil
	}
	now, err := s.current(ctx)
	if err != nil && last != nil && wire.IsOutage(err) {
		return last, nil
	}
	return now, err
}

// recentWith returns the last libraries, or nil if they lack a function or a client has changed them here.
func (s *Store) recentWith(function string) (last *Libraries, fresh bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.read.After(s.changed) || s.latest.Function(function) == nil {
		return nil, false
	}
	return s.latest, time.Since(s.read) < librariesLife
}

// noteRead keeps the result of a read that has begun at some time, unless a later read has overtaken it.
func (s *Store) noteRead(l *Libraries, begun time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if begun.Before(s.read) {
		return
	}
	s.latest = l
	s.read = begun
}

func (s *Store) noteChange() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.changed = time.Now()
}
