package integration

import (
	"errors"
	"net"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringraft/ringraft/internal/testkit/redis"
)

// sharedConn is a Redis connection that many callers use at once, as with ioredis, Lettuce or StackExchange.Redis. It writes requests
// without waiting for earlier replies. If the connection ends, it repeats nothing, and dials again for the next call.
type sharedConn struct {
	t     *testing.T
	dial  func() *redisConn // returns nil if the node is down
	calls chan *sharedCall
	tally *tally
}

// sharedCall has requests that no other caller's come between.
type sharedCall struct {
	requests [][]string
	unsent   bool
	replies  []redis.Reply // fewer than requests if the connection has ended
	done     chan struct{}
}

// maxSharers bounds the callers of a connection.
const maxSharers = 256

// run serves calls until their channel is closed.
func (s *sharedConn) run() {
	for first := range s.calls {
		conn := s.dial()
		if conn == nil {
			first.unsent = true
			close(first.done)
			continue
		}
		sent := make(chan *sharedCall, maxSharers)
		var reader sync.WaitGroup
		reader.Go(func() { s.receive(conn, sent) })
		s.transmit(conn, first, sent)
		close(sent)
		reader.Wait()
		conn.conn.Close()
	}
}

// transmit writes call and all later ones, until a write fails. Calls that are waiting share a write.
func (s *sharedConn) transmit(conn *redisConn, call *sharedCall, sent chan<- *sharedCall) {
	var out []byte
	for ; call != nil; call = <-s.calls {
		out = appendRequests(out, call.requests)
		sent <- call
		if len(s.calls) > 0 {
			continue
		}
		if _, err := conn.conn.Write(out); err != nil {
			return
		}
		out = out[:0]
	}
}

func (s *sharedConn) receive(conn *redisConn, sent <-chan *sharedCall) {
	var err error
	for call := range sent {
		if err == nil {
			call.replies, err = conn.readReplies(len(call.requests))
		}
		if err != nil {
			conn.conn.Close()
		}
		close(call.done)
	}
	if errors.Is(err, os.ErrDeadlineExceeded) {
		s.t.Errorf("a shared connection stayed open without a reply for %v", patience)
	}
}

// readReplies returns count replies, or those before the error.
func (c *redisConn) readReplies(count int) (replies []redis.Reply, err error) {
	for range count {
		_ = c.conn.SetReadDeadline(time.Now().Add(patience)) // a closed connection may have replies in the buffer
		reply, err := c.readReply()
		if err != nil {
			return replies, err
		}
		replies = append(replies, reply)
	}
	return replies, nil
}

var (
	refusalReply = regexp.MustCompile(`^-(CLUSTERDOWN|TRYAGAIN|LOADING) `)
	unknownReply = regexp.MustCompile(`^-UNKNOWN `)
)

// replyOutcome returns what a reply says about its command.
func replyOutcome(reply redis.Reply) outcome {
	switch {
	case refusalReply.MatchString(reply.Text):
		return refused
	case unknownReply.MatchString(reply.Text):
		return unknown
	}
	return done
}

// isAbortedByRefusal reports whether a node has refused to queue a command, and so has discarded its transaction. Redis does that
// while it loads.
func isAbortedByRefusal(replies []redis.Reply) bool {
	isRefusal := func(reply redis.Reply) bool { return replyOutcome(reply) == refused }
	return strings.HasPrefix(replies[len(replies)-1].Text, "-EXECABORT ") && slices.ContainsFunc(replies, isRefusal)
}

// pipeline returns the replies that came, and the outcome of the last request.
func (s *sharedConn) pipeline(requests ...[]string) (replies []redis.Reply, last outcome) {
	call := &sharedCall{requests: requests, done: make(chan struct{})}
	s.calls <- call
	<-call.done
	switch {
	case call.unsent:
		last = refused
	case len(call.replies) < len(requests):
		last = unknown
	case isAbortedByRefusal(call.replies):
		last = refused
	default:
		last = replyOutcome(call.replies[len(requests)-1])
	}
	s.tally.operation(last)
	return call.replies, last
}

// do is redisConn.do for a command whose reply is no array.
func (s *sharedConn) do(args ...string) (string, error) {
	replies, _ := s.pipeline(args)
	if len(replies) == 0 {
		return "", net.ErrClosed
	}
	return replies[0].Text, nil
}
