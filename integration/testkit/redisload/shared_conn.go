package redisload

import (
	"errors"
	"net"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/ringraft/ringraft/integration/testkit/redis"
	"github.com/ringraft/ringraft/integration/testkit/redisconn"
	"github.com/ringraft/ringraft/integration/testkit/suite"
	"github.com/ringraft/ringraft/integration/testkit/workload"
)

// sharedConn is a Redis connection that many callers use at once, as with ioredis, Lettuce or StackExchange.Redis. It writes requests
// without waiting for earlier replies. If the connection ends, it repeats nothing, and dials again for the next call.
type sharedConn struct {
	t     *testing.T
	dial  func() *redisconn.Conn // returns nil if the node is down
	calls chan *sharedCall
	tally *workload.Tally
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
		conn.Socket.Close()
	}
}

// transmit writes call and all later ones, until a write fails. Calls that are waiting share a write.
func (s *sharedConn) transmit(conn *redisconn.Conn, call *sharedCall, sent chan<- *sharedCall) {
	var out []byte
	for ; call != nil; call = <-s.calls {
		out = redisconn.AppendRequests(out, call.requests)
		sent <- call
		if len(s.calls) > 0 {
			continue
		}
		if _, err := conn.Socket.Write(out); err != nil {
			return
		}
		out = out[:0]
	}
}

func (s *sharedConn) receive(conn *redisconn.Conn, sent <-chan *sharedCall) {
	var err error
	for call := range sent {
		if err == nil {
			call.replies, err = conn.ReadReplies(len(call.requests))
		}
		if err != nil {
			conn.Socket.Close()
		}
		close(call.done)
	}
	if errors.Is(err, os.ErrDeadlineExceeded) {
		s.t.Errorf("a shared connection stayed open without a reply for %v", suite.Timeout)
	}
}

var (
	refusalReply = regexp.MustCompile(`^-(CLUSTERDOWN|TRYAGAIN|LOADING) `)
	unknownReply = regexp.MustCompile(`^-UNKNOWN `)
)

// ReplyOutcome returns what a reply says about its command.
func ReplyOutcome(reply redis.Reply) workload.Outcome {
	switch {
	case refusalReply.MatchString(reply.Text):
		return workload.Refused
	case unknownReply.MatchString(reply.Text):
		return workload.Unknown
	}
	return workload.Done
}

// isAbortedByRefusal reports whether a node has refused to queue a command, and so has discarded its transaction. Redis does that
// while it loads.
func isAbortedByRefusal(replies []redis.Reply) bool {
	isRefusal := func(reply redis.Reply) bool { return ReplyOutcome(reply) == workload.Refused }
	return strings.HasPrefix(replies[len(replies)-1].Text, "-EXECABORT ") && slices.ContainsFunc(replies, isRefusal)
}

// pipeline returns the replies that came, and the outcome of the last request.
func (s *sharedConn) pipeline(requests ...[]string) (replies []redis.Reply, last workload.Outcome) {
	call := &sharedCall{requests: requests, done: make(chan struct{})}
	s.calls <- call
	<-call.done
	switch {
	case call.unsent:
		last = workload.Refused
	case len(call.replies) < len(requests):
		last = workload.Unknown
	case isAbortedByRefusal(call.replies):
		last = workload.Refused
	default:
		last = ReplyOutcome(call.replies[len(requests)-1])
	}
	s.tally.Operation(last)
	return call.replies, last
}

// Do is redisconn.Conn.do for a command whose reply is no array.
func (s *sharedConn) Do(args ...string) (string, error) {
	replies, _ := s.pipeline(args)
	if len(replies) == 0 {
		return "", net.ErrClosed
	}
	return replies[0].Text, nil
}
