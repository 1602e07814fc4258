package peer

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"runtime"
	"slices"
	"sync"

	"github.com/ringraft/ringraft/internal/sys/gather"
	"github.com/ringraft/ringraft/internal/sys/reuse"
	"github.com/ringraft/ringraft/internal/sys/tasks"
)

// keptBuffer bounds, in bytes, the buffers that an outbox keeps for reuse.
const keptBuffer = 1 << 20

// outbox collects the frames for one connection. Senders append, and one goroutine writes. So the
// frames of many groups share a system call.
type outbox struct {
	limit    int           // bytes that may be pending before put waits
	maxFrame int           // bytes of a frame's body
	kick     tasks.Signal  // something is pending
	done     chan struct{} // closed by close

	mu      sync.Mutex
	pending []byte
	long    []gather.Buffer // frames that leave in parts
	sent    int             // bytes of the first of them that have left
	behind  int             // bytes of long that have not left
	spare   []byte
	room    chan struct{} // not nil while a sender waits; closed when something is taken
	err     error         // why it was closed
}

func newOutbox(limit, maxFrame int) *outbox {
	return &outbox{limit: limit, maxFrame: maxFrame, kick: tasks.NewSignal(), done: make(chan struct{})}
}

// put appends a frame. It waits for room until ctx ends. After an error, nothing of the frame is
// sent.
func (o *outbox) put(ctx context.Context, k kind, id uint64, target string, encode func([]byte) []byte) error {
	o.mu.Lock()
	defer o.mu.Unlock()
	if err := o.awaitRoomLocked(ctx); err != nil {
		return err
	}
	return o.appendLocked(k, id, target, encode)
}

// putLong is put for a whole frame that travels in parts. The values that it refers to must never change.
func (o *outbox) putLong(ctx context.Context, frame gather.Buffer) error {
	if size := frame.Len() - headSize; size > o.maxFrame {
		return o.errTooLong(size)
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if err := o.awaitRoomLocked(ctx); err != nil {
		return err
	}
	o.queueLongLocked(frame)
	o.kick.Send()
	return nil
}

func (o *outbox) awaitRoomLocked(ctx context.Context) error {
	for o.err == nil && len(o.pending)+o.behind >= o.limit {
		if err := o.waitLocked(ctx); err != nil {
			return err
		}
	}
	return o.err
}

func (o *outbox) errTooLong(size int) error {
	return fmt.Errorf("message of %d bytes, at most %d can be sent", size, o.maxFrame)
}

var errUnread = errors.New("the other node does not read the answers to its requests")

// post appends a small frame without waiting. It is for answers and heartbeats. After an error
// nothing more is sent, and the reader of requests closes the connection.
func (o *outbox) post(k kind, id uint64, encode func([]byte) []byte) error {
	o.mu.Lock()
	defer o.mu.Unlock()
	if len(o.pending)+o.behind > 2*o.limit+o.maxFrame { // twice what put lets pile up
		o.closeLocked(errUnread)
	}
	return o.appendLocked(k, id, "", encode)
}

func (o *outbox) waitLocked(ctx context.Context) error {
	if o.room == nil {
		o.room = make(chan struct{})
	}
	room := o.room
	o.mu.Unlock()
	defer o.mu.Lock()
	select {
	case <-room:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("the other node does not read: %w", context.Cause(ctx))
	}
}

func (o *outbox) appendLocked(k kind, id uint64, target string, encode func([]byte) []byte) error {
	if o.err != nil {
		return o.err
	}
	before := len(o.pending)
	o.pending = appendFrame(o.pending, k, id, target, encode)
	switch size := len(o.pending) - before - headSize; {
	case size > o.maxFrame:
		o.pending = o.pending[:before]
		return o.errTooLong(size)
	case isLong(size):
		o.setAsideLocked(before)
	}
	o.kick.Send()
	return nil
}

// setAsideLocked moves a long frame out of pending, where it starts at from. It copies the shorter of the two.
func (o *outbox) setAsideLocked(from int) {
	frame := o.pending[from:]
	if from < len(frame) {
		o.pending = append([]byte(nil), o.pending[:from]...)
	} else {
		frame = bytes.Clone(frame)
		o.pending = o.pending[:from]
	}
	o.queueLongLocked(gather.Buffer{B: frame})
}

func (o *outbox) queueLongLocked(frame gather.Buffer) {
	o.long = append(o.long, frame)
	o.behind += frame.Len()
}

// run writes what is pending, until the outbox is closed or a write fails. It returns the reason.
func (o *outbox) run(w io.Writer) error {
	for {
		select {
		case <-o.kick:
		case <-o.done:
			return o.reason()
		}
		runtime.Gosched() // lets those that are about to append do so: far fewer, larger writes
		b := o.take()
		if len(b) == 0 {
			continue
		}
		if _, err := w.Write(b); err != nil {
			return err
		}
		o.giveBack(b)
	}
}

// take returns what is pending, and a part of a long frame. That can be nothing.
func (o *outbox) take() []byte {
	b, part, left := o.next()
	if len(part) > 0 {
		b = appendPart(b, part, left)
	}
	return b
}

// next returns what is pending, and the next part of a long frame, of which left bytes remain.
func (o *outbox) next() (pending, part []byte, left int) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if len(o.pending) == 0 && len(o.long) == 0 {
		return nil, nil, 0
	}
	pending = o.pending
	o.pending, o.spare = o.spare, nil
	if len(o.long) > 0 {
		part, left = o.cutLocked()
	}
	o.wakeLocked()
	return pending, part, left
}

func (o *outbox) cutLocked() (part []byte, left int) {
	frame := &o.long[0]
	piece := frame.From(o.sent)
	part = piece[:min(len(piece), partSize)]
	o.sent += len(part)
	o.behind -= len(part)
	left = frame.Len() - o.sent
	if left == 0 {
		o.long = slices.Delete(o.long, 0, 1)
		o.sent = 0
	}
	if len(o.long) > 0 {
		o.kick.Send()
	}
	return part, left
}

func (o *outbox) giveBack(b []byte) {
	if cap(b) > keptBuffer {
		return
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	o.spare = reuse.Empty(b)
}

func (o *outbox) wakeLocked() {
	if o.room != nil {
		close(o.room)
		o.room = nil
	}
}

// close ends run, and all senders that wait. They get err. It may be called again.
func (o *outbox) close(err error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.closeLocked(err)
}

func (o *outbox) reason() error {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.err
}

func (o *outbox) closeLocked(err error) {
	if o.err != nil {
		return
	}
	o.err, o.pending, o.long, o.spare = err, nil, nil, nil
	close(o.done)
	o.wakeLocked()
}
