package readbatch

import (
	"bytes"
	"context"
	"errors"
	"slices"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/sys/reuse"
	"github.com/ringraft/ringraft/placement"
)

// This file answers questions from the memory of this node's replicas.

const (
	// burstKeys end a burst of lookups, for which entries wait. A command is never divided.
	burstKeys = 64
	// commandBytes is how large the results of a command may be at one node. Larger ones must reserve their memory first.
	commandBytes = 256 << 10
	// answerBytes end an answer, and a reply.
	answerBytes = 512 << 10
)

var errMalformed = errors.New("the batch of reads is malformed")

// Serve answers the call of another node.
func (c *Client) Serve(ctx context.Context, call []byte) ([]byte, error) {
	r := c.responders.Get().(*responder)
	defer c.release(r)
	for questions := decoderOf(call); questions.more() && len(r.out) < answerBytes; {
		known := len(r.groups)
		if err := r.decode(c.cfg.Map(), questions.Frame()); err != nil {
			return nil, err
		}
		if len(r.groups) > known {
			c.cfg.AwaitLeases(ctx, r.groups[known:])
		}
		start := len(r.out)
		r.out = appendFrame(r.out, nil)
		r.answerAll()
		endFrame(r.out, start)
	}
	return bytes.Clone(r.out), nil
}

// answerOwn answers a question of this node, up to the first command that it declines.
func (c *Client) answerOwn(question []byte) []byte {
	r := c.responders.Get().(*responder)
	defer c.release(r)
	if err := r.decode(c.cfg.Map(), question); err != nil {
		return appendFrame(nil, nil)
	}
	r.limit = answerBytes
	for declined := false; !declined && r.hasWork(); {
		declined = r.answerBurst(burstKeys)
	}
	return bytes.Clone(r.out)
}

func (c *Client) release(r *responder) {
	clear(r.asked)
	r.out = reuse.Empty(r.out)
	r.groups = reuse.Empty(r.groups)
	c.responders.Put(r)
}

// responder writes one reply. Its memory is reused.
type responder struct {
	looker op.Looker
	take   func(i int, res *op.Result) (more bool) // takeResult, allocated once
	out    []byte
	groups []uint64 // that need a lease

	// These describe the present question.
	asked     []op.Lookup
	flags     []flags // by position in asked
	limit     int     // of out
	burst     int     // the first lookup of the running burst
	next      int     // the first lookup behind the complete commands
	complete  int     // their end in out
	stability op.Stability
}

func newResponder(looker op.Looker) *responder {
	r := &responder{looker: looker}
	r.take = r.takeResult
	return r
}

func (r *responder) decode(m *placement.Map, question []byte) error {
	clear(r.asked)
	r.asked = reuse.Empty(r.asked)
	r.flags = reuse.Empty(r.flags)
	r.next = 0
	d := decoderOf(question)
	epoch := d.Uint()
	for d.more() && len(r.asked) < maxKeys && m.Epoch > 0 {
		r.asked = append(r.asked, op.Lookup{Epoch: epoch, Reader: r})
		l := &r.asked[len(r.asked)-1]
		f := d.lookup(l)
		if d.Err() != nil || l.Read != nil && op.Check(l.Read, m.Limits()) != nil {
			return errMalformed
		}
		r.flags = append(r.flags, f)
		l.Slot = m.SlotOf(l.Key)
		if f&withStability != 0 {
			l.Stability = &r.stability
		}
		if group := m.Owner(l.Slot); l.Fresh && !slices.Contains(r.groups, group) {
			r.groups = append(r.groups, group)
		}
	}
	if d.Err() != nil || d.more() {
		return errMalformed
	}
	return nil
}

func (r *responder) hasWork() bool { return r.next < len(r.asked) && len(r.out) < r.limit }

func (r *responder) answerAll() {
	r.limit = len(r.out) + answerBytes
	for keys := burstKeys; r.hasWork(); {
		declined := r.answerBurst(keys)
		if declined { // its group may answer nothing
			keys = 1
		}
	}
}

// answerBurst answers the commands of the next keys. It stops behind one that it declines.
func (r *responder) answerBurst(keys int) (declined bool) {
	end := r.endOfCommand(min(r.next+keys, len(r.asked)) - 1)
	r.burst = r.next
	r.complete = len(r.out)
	r.looker.LookUp(r.asked[r.next:end], r.take)
	r.out = r.out[:r.complete]
	if r.next == end || !r.hasWork() {
		return false
	}
	for end = r.endOfCommand(r.next); r.next < end; r.next++ {
		r.out = appendFrame(r.out, nil)
	}
	return true
}

// Reserve declines a long answer before it is built.
func (r *responder) Reserve(bytes int) bool { return bytes <= commandBytes }

func (r *responder) takeResult(i int, res *op.Result) (more bool) {
	if len(r.out)-r.complete+res.Payload() > commandBytes {
		return false
	}
	r.out = appendResult(r.out, res, r.stability)
	r.stability = op.Stability{}
	if !r.endsCommand(r.burst + i) {
		return true
	}
	r.next = r.burst + i + 1
	r.complete = len(r.out)
	return r.hasWork()
}

func (r *responder) endsCommand(position int) bool {
	return position+1 == len(r.asked) || r.flags[position+1]&beginsCommand != 0
}

func (r *responder) endOfCommand(position int) int {
	for !r.endsCommand(position) {
		position++
	}
	return position + 1
}
