package resp

import (
	"errors"
	"os"
	"sync"
	"time"

	"github.com/ringraft/ringraft/internal/memory/budget"
	"github.com/ringraft/ringraft/internal/net/stream"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
)

// This file decides when a connection's batch runs: right before the connection would wait for its client.
//
// It also ends the halt behind a dropped write. The errors are held back until the client has been silent for a moment, so nothing is on
// its way when they leave. Writes run again once the client's system has acknowledged them. A client that never pauses is disconnected.
// The halt of a single group holds no reply back and disconnects nobody, because healthy groups share the connection.

const (
	// haltSilence is how long the client must be silent.
	haltSilence = 50 * time.Millisecond
	// haltLimit is how long it may go on sending.
	haltLimit = time.Second
)

var errKeepsSending = errors.New("the client keeps sending behind a dropped write")

// input reads the commands of a connection, within their time limits.
type input struct {
	wire.Reader
	conn     *conn
	complete [][]byte // the command that has arrived, until it has its memory

	haltedAt      time.Time     // zero unless the connection waits for the silence
	groupHaltedAt time.Time     // zero unless unread input prolongs the halt of a group
	silentSince   time.Time     // zero unless the next wait continues that of a loan
	drained       chan struct{} // closed with draining

	mu       sync.Mutex
	active   time.Time // when it last began to wait
	idle     bool      // it waits for a new command, and the idle timeout applies
	listens  bool      // it gets the invalidations of another connection, so it is never idle
	draining bool
}

func (in *input) init(c *conn) {
	in.conn = c
	in.active = c.session.Since
	in.drained = make(chan struct{})
	in.Reader.Reader = stream.Reader{
		Src: c.session.Stats.CountInput(c.origin), Arm: in.beforeWait, Waiting: in.batchContinues, Memory: budget.Part{Account: c.session.Account},
		Claim: c.claimOfInput, Batches: true,
	}
}

// awaitCommand waits for the first bytes of the next command.
func (in *input) awaitCommand() error {
	err := in.Wait()
	in.silentSince = time.Time{}
	if in.haltedAt.IsZero() || !errors.Is(err, os.ErrDeadlineExceeded) {
		return err
	}
	return in.endHalt()
}

// batchContinues reports whether more of a long pipeline has arrived. It is then read before the batch runs.
func (in *input) batchContinues() bool {
	pending := in.conn.pipeline.Pending() || in.conn.held.any()
	if !pending || in.conn.pipeline.DroppedWrite() || !in.conn.socket.Waiting() {
		return false
	}
	err := in.limitWait(in.conn.server.cfg.RequestTimeout)
	return err == nil
}

// beforeWait runs the batch, sends the replies, and limits the wait. started says that a command has partly arrived.
func (in *input) beforeWait(started bool) error {
	p := in.conn.pipeline
	p.Flush()
	in.conn.releaseReplies()
	switch {
	case p.DroppedWrite() && in.haltedAt.IsZero():
		in.haltedAt = time.Now()
	case p.DroppedWrite() && time.Since(in.haltedAt) > haltLimit:
		return errKeepsSending
	case !p.DroppedWrite() && !started:
		in.resume()
	}
	if p.DroppedWrite() && !started {
		return in.limitWait(haltSilence)
	}
	return in.sendAndWait(started)
}

// resume ends a halt, unless a group has dropped a write and more of its pipeline has arrived. A shared connection may always have unread
// input, so haltLimit bounds that.
func (in *input) resume() {
	p := in.conn.pipeline
	if p.GroupDroppedWrite() && in.conn.socket.Waiting() {
		if in.groupHaltedAt.IsZero() {
			in.groupHaltedAt = time.Now()
		}
		if time.Since(in.groupHaltedAt) < haltLimit {
			return
		}
	}
	in.groupHaltedAt = time.Time{}
	p.Resume()
}

func (in *input) sendAndWait(started bool) error {
	in.conn.replies.Send()
	if started {
		return in.limitWait(in.conn.server.cfg.RequestTimeout)
	}
	in.conn.origin.NoteIdle()
	in.mu.Lock()
	defer in.mu.Unlock()
	if in.draining {
		return os.ErrDeadlineExceeded
	}
	in.active = in.silentSince
	if in.active.IsZero() {
		in.active = time.Now()
	}
	in.idle = !in.listens && !in.conn.session.MayIdle()
	if !in.idle {
		return in.conn.socket.WaitAtMost(0, in.active)
	}
	return in.conn.socket.WaitAtMost(in.conn.server.admin.IdleLimit(), in.active)
}

// endHalt is awaitCommand after the client's silence. If the next command has crossed the errors, the halt continues.
func (in *input) endHalt() error {
	c := in.conn
	crossed := c.socket.Waiting() // a deadline can pass before the read is even tried
	in.haltedAt = time.Time{}
	in.Arm = in.sendAndWait
	err := in.Wait()
	in.Arm = in.beforeWait
	unacknowledged, _ := stream.InTransit(c.socket.Conn)
	if !crossed && unacknowledged == 0 {
		in.groupHaltedAt = time.Time{}
		c.pipeline.Resume()
	}
	return err
}

func (in *input) limitWait(timeout time.Duration) error {
	in.mu.Lock()
	defer in.mu.Unlock()
	if in.draining {
		return os.ErrDeadlineExceeded
	}
	in.active = time.Now()
	in.idle = false
	return in.conn.socket.SetReadDeadline(in.active.Add(timeout))
}

// noteLent notes since when an event loop has been waiting for the client.
func (in *input) noteLent(since time.Time) {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.active = since
	in.idle = false
}

func (in *input) lastActive() time.Time {
	in.mu.Lock()
	defer in.mu.Unlock()
	return in.active
}

// restartIdle applies a new idle timeout, if the connection is waiting for a command.
func (in *input) restartIdle() {
	in.mu.Lock()
	defer in.mu.Unlock()
	if !in.idle || in.draining {
		return
	}
	if err := in.conn.socket.WaitAtMost(in.conn.server.admin.IdleLimit(), time.Now()); err != nil {
		in.conn.socket.Close() // it has ended
	}
}

// listen ends the idle timeout for good.
func (in *input) listen() {
	in.mu.Lock()
	defer in.mu.Unlock()
	if in.idle && !in.draining {
		_ = in.conn.socket.SetReadDeadline(time.Time{}) // if it fails, the connection has ended
	}
	in.listens = true
	in.idle = false
}

// drain lets the present or next wait for the client fail.
func (in *input) drain() {
	in.mu.Lock()
	defer in.mu.Unlock()
	if !in.draining {
		close(in.drained)
	}
	in.draining = true
	if err := in.conn.socket.SetReadDeadline(time.Unix(1, 0)); err != nil {
		in.conn.socket.Close()
	}
}
