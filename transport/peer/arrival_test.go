package peer

import (
	"bytes"
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
)

// seekingSnapshot is a resumable snapshot of random bytes.
type seekingSnapshot struct {
	*bytes.Reader
	id      uint64
	content []byte
	offset  int64 // of the last try
}

func newSeekingSnapshot(id uint64, size int) *seekingSnapshot {
	content := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{byte(id), byte(id >> 8)}).Read(content)
	return &seekingSnapshot{Reader: bytes.NewReader(content), id: id, content: content}
}

func (s *seekingSnapshot) TransferID() uint64 { return s.id }

func (s *seekingSnapshot) ResumeAt(offset int64) error {
	s.offset = offset
	_, err := s.Seek(offset, io.SeekStart)
	return err
}

// brittleConn breaks after some bytes.
type brittleConn struct {
	net.Conn
	left     int
	halfOpen bool // the other end does not notice the break
}

func (c *brittleConn) Write(b []byte) (int, error) {
	n, err := c.Conn.Write(b[:min(len(b), c.left)])
	c.left -= n
	if err == nil && n < len(b) {
		err = syscall.ECONNRESET
	}
	return n, err
}

func (c *brittleConn) Close() error {
	if c.halfOpen {
		return nil
	}
	return c.Conn.Close()
}

// brittlePair has the node a, which sends snapshots in small chunks to b.
type brittlePair struct {
	*town
	a, b     *Network
	from, to transport
	next     *brittleConn // for the next connection of a, or nil
	reads    chan snapshotRead
	loadTime time.Duration
}

// snapshotRead is what Raft has got of a snapshot.
type snapshotRead struct {
	content []byte
	err     error
}

const (
	smallFrame    = 256
	smallSnapshot = 4 * smallFrame
)

func newBrittlePair(t *testing.T) *brittlePair {
	p := &brittlePair{reads: make(chan snapshotRead, 8)}
	p.town, p.a, p.b, p.from, p.to = pair(t, func(c *Config) {
		c.maxFrame = smallFrame
		c.MaxArriving = 1
	})
	dial := p.a.cfg.dial
	p.a.cfg.dial = func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := dial(ctx, network, addr)
		brittle := p.next
		if err != nil || brittle == nil {
			return conn, err
		}
		p.next = nil
		brittle.Conn = conn
		return brittle, nil
	}
	serveRaft(t, p.to, func(rpc raft.RPC) (any, error) {
		if rpc.Reader == nil {
			return accept(rpc)
		}
		content, err := io.ReadAll(rpc.Reader)
		p.reads <- snapshotRead{content, err}
		time.Sleep(p.loadTime)
		return &raft.InstallSnapshotResponse{Success: true}, err
	})
	t.Cleanup(func() { _ = p.to.Close() }) // it ends a wait of that Raft
	return p
}

func (p *brittlePair) send(s io.Reader) error {
	response, err := install(p.from, "b/1/1", s, smallSnapshot)
	if err == nil && !response.Success {
		return errors.New("no success")
	}
	return err
}

// sendHalf breaks a transfer in the middle.
func (p *brittlePair) sendHalf(t *testing.T, s io.Reader) {
	t.Helper()
	p.next = &brittleConn{left: smallSnapshot * 3 / 4}
	wantInterruption(t, p.send(s))
	synctest.Wait()
}

func wantInterruption(t *testing.T, err error) {
	t.Helper()
	if _, interrupted := errors.AsType[interruption](err); !interrupted {
		t.Fatalf("got %v, want an interruption", err)
	}
}

// wantOnce fails unless Raft has read s whole, and nothing else.
func (p *brittlePair) wantOnce(t *testing.T, s *seekingSnapshot) {
	t.Helper()
	read := <-p.reads
	if read.err != nil || !bytes.Equal(read.content, s.content) || len(p.reads) > 0 {
		t.Fatalf("transfer %d: Raft has read %d bytes with %v, and %d more snapshots", s.id, len(read.content), read.err, len(p.reads))
	}
}

func TestSnapshotContinuesAfterABreakAtAnyByte(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		p := newBrittlePair(t)
		for at := 1; ; at++ {
			s := newSeekingSnapshot(uint64(at), smallSnapshot)
			p.next = &brittleConn{left: at, halfOpen: at%2 == 0}
			err := p.send(s)
			if err == nil { // the break lies behind the end
				return
			}
			wantInterruption(t, err)
			synctest.Wait()
			err = p.send(s)
			const lost = 2 * smallFrame // a chunk, the handshake, and the heads of frames
			if err != nil || s.offset < int64(at-lost) {
				t.Fatalf("after a break at byte %d, it continued at %d: %v", at, s.offset, err)
			}
			p.wantOnce(t, s)
		}
	})
}

func TestSnapshotOutlivesManyLongBreaks(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		p := newBrittlePair(t)
		s := newSeekingSnapshot(1, smallSnapshot)
		for range 3 {
			p.next = &brittleConn{left: 2 * smallFrame}
			wantInterruption(t, p.send(s))
			time.Sleep(resumeTimeout - time.Second)
		}
		if err := p.send(s); err != nil || s.offset < smallSnapshot/2 {
			t.Fatalf("it continued at %d: %v", s.offset, err)
		}
		p.wantOnce(t, s)
	})
}

func TestSnapshotWhoseAnswerIsLostIsNotSentAgain(t *testing.T) {
	for name, pause := range map[string]time.Duration{"during the install": 0, "long after it": time.Hour} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				p := newBrittlePair(t)
				p.loadTime = time.Minute
				s := newSeekingSnapshot(1, smallSnapshot)
				time.AfterFunc(time.Second, func() { p.fabric.Reset("a", "b") })
				wantInterruption(t, p.send(s))
				time.Sleep(pause)
				if err := p.send(s); err != nil || s.offset != smallSnapshot {
					t.Fatalf("it continued at %d: %v", s.offset, err)
				}
				p.wantOnce(t, s)
			})
		})
	}
}

func TestBrokenSnapshotIsKeptOnlyWhileItIsOfUse(t *testing.T) {
	preVote := func(from transport) {
		_ = from.RequestPreVote("b/1/1", "", &raft.RequestPreVoteRequest{Term: 4}, new(raft.RequestPreVoteResponse))
	}
	appendIn := func(term uint64, from transport) {
		_ = from.AppendEntries("b/1/1", "", &raft.AppendEntriesRequest{Term: term}, new(raft.AppendEntriesResponse))
	}
	for name, test := range map[string]struct {
		event func(sender, other transport)
		kept  time.Duration
		want  error
	}{
		"nothing happens":         {func(_, _ transport) {}, resumeTimeout, errNotResumed},
		"the sender still leads":  {func(sender, _ transport) { appendIn(3, sender) }, resumeTimeout, errNotResumed},
		"the sender has given up": {func(sender, _ transport) { appendIn(0, sender) }, senderGrace, errNotResumed},
		"the sender needs a vote": {func(sender, _ transport) { preVote(sender) }, senderGrace, errNotResumed},
		"another needs a vote":    {func(_, other transport) { preVote(other) }, 0, errNeeded},
		"another leads":           {func(_, other transport) { appendIn(4, other) }, 0, errNeeded},
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				p := newBrittlePair(t)
				other := transportOf(p.node(t, Config{Self: in("c")}), "c/1/1")
				s := newSeekingSnapshot(1, smallSnapshot)
				p.sendHalf(t, s)
				broke := time.Now()
				go test.event(p.from, other)
				read := <-p.reads
				if kept := time.Since(broke).Truncate(time.Second); kept != test.kept || read.err != test.want {
					t.Errorf("Raft got %v after %v, want %v after %v", read.err, kept, test.want, test.kept)
				}
				err := p.send(s)
				if _, interrupted := errors.AsType[interruption](err); err == nil || interrupted || len(p.b.taking) > 0 {
					t.Errorf("a late try gets %v, and %d places are taken; want a refusal and none", err, len(p.b.taking))
				}
				time.Sleep(appendTimeout)
			})
		})
	}
}

// A leader whose machine dies closes no connection. The election must not also wait for its return.
func TestVoteBeforeASilentBreakEndsTheSnapshot(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		p := newBrittlePair(t)
		other := transportOf(p.node(t, Config{Self: in("c")}), "c/1/1")
		p.next = &brittleConn{left: smallSnapshot / 2, halfOpen: true}
		wantInterruption(t, p.send(newSeekingSnapshot(1, smallSnapshot)))
		synctest.Wait()
		within(t, chunkTimeout, func() {
			_ = other.RequestPreVote("b/1/1", "", &raft.RequestPreVoteRequest{Term: 4}, new(raft.RequestPreVoteResponse))
			wantError(t, (<-p.reads).err, errNeeded)
		})
	})
}

func TestTwoSnapshotsAreNeverJoined(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		p := newBrittlePair(t)
		p.sendHalf(t, newSeekingSnapshot(1, smallSnapshot))
		newer := newSeekingSnapshot(2, smallSnapshot)
		if err := p.send(newer); err != nil {
			t.Fatal(err)
		}
		wantError(t, (<-p.reads).err, errDisplaced)
		p.wantOnce(t, newer)
	})
}

func TestBrokenSnapshotMakesRoomOnlyForAnotherNode(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		p := newBrittlePair(t)
		other := transportOf(p.node(t, Config{Self: in("c")}), "c/2/1")
		serveRaft(t, transportOf(p.b, "b/2/1"), accept)
		arrives := func(from transport) bool {
			_, _ = install(from, "b/2/1", strings.NewReader(""), 0) // this try makes room
			_, err := install(from, "b/2/1", strings.NewReader(""), 0)
			return err == nil
		}
		p.sendHalf(t, newSeekingSnapshot(1, smallSnapshot))
		early := arrives(other)
		time.Sleep(chunkTimeout + time.Second)
		own := arrives(transportOf(p.a, "a/2/1"))
		late := arrives(other)
		if early || own || !late {
			t.Errorf("another's at once: %t, the sender's own: %t, another's later: %t; want only the last", early, own, late)
		}
	})
}

// Nodes of release 1.5 send no id.
func TestNobodyWaitsForASenderThatCannotResume(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		p := newBrittlePair(t)
		within(t, 0, func() {
			p.sendHalf(t, bytes.NewReader(make([]byte, smallSnapshot)))
			wantError(t, (<-p.reads).err, io.ErrUnexpectedEOF)
		})
	})
}

func TestSenderChecksTheOffsetOfTheReceiver(t *testing.T) {
	const refused = -1
	for name, test := range map[string]struct {
		reply string
		want  int64
	}{
		"none, from release 1.5": {"", 0},
		"the end":                {"\x64", 100},
		"behind the end":         {"\x65", refused},
		"half a number":          {"\x80", refused},
	} {
		t.Run(name, func(t *testing.T) {
			near, far := net.Pipe()
			defer near.Close()
			go func() {
				defer far.Close()
				_, _ = far.Read(make([]byte, smallFrame))
				_, _ = far.Write(appendFrame(nil, kindReply, 0, "", appendText(test.reply)))
			}()
			n := newFabricTown().node(t, Config{Self: in("a")})
			s := newSeekingSnapshot(1, 100)
			s.offset = refused
			err := n.announceSnapshot(newStream(near, time.Minute), "b/1/1", &raft.InstallSnapshotRequest{Size: 100}, s)
			if s.offset != test.want || (err != nil) != (test.want == refused) {
				t.Errorf("it continues at %d with %v, want %d", s.offset, err, test.want)
			}
		})
	}
}
