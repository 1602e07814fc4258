package sessions

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/ringraft/ringraft/internal/op"
)

// A session block is a session in a snapshot: id (8 bytes), ttl (8), deadline (8), floor (8)
// and owner (8), then its answers by ascending sequence, each
//
//	sequence (8)  length (4)  encoded result
//
// with all integers big-endian. It is never longer than the session's logical bytes.

const (
	sessionHead = 8 + 8 + 8 + 8 + 8
	ownerAt     = sessionHead - 8 // format 4 has no owner
	answerHead  = 8 + 4
)

// AppendTo appends the block of the session.
func (x *Session) AppendTo(b []byte) []byte {
	b = binary.BigEndian.AppendUint64(b, x.id)
	b = binary.BigEndian.AppendUint64(b, uint64(x.ttl))
	b = binary.BigEndian.AppendUint64(b, uint64(x.deadline))
	b = binary.BigEndian.AppendUint64(b, x.floor)
	b = binary.BigEndian.AppendUint64(b, x.owner)
	for _, a := range x.answers.list() {
		b = binary.BigEndian.AppendUint64(b, a.sequence)
		b = binary.BigEndian.AppendUint32(b, uint32(a.size()))
		b = a.appendTo(b)
	}
	return b
}

// Decode returns the session of a block. It keeps no memory of b.
func Decode(b []byte) (*Session, error) {
	if len(b) < sessionHead {
		return nil, fmt.Errorf("%d bytes are too few for a session", len(b))
	}
	x := &Session{
		id:       binary.BigEndian.Uint64(b),
		ttl:      int64(binary.BigEndian.Uint64(b[8:])),
		deadline: int64(binary.BigEndian.Uint64(b[16:])),
		floor:    binary.BigEndian.Uint64(b[24:]),
		owner:    binary.BigEndian.Uint64(b[ownerAt:]),
	}
	for rest := b[sessionHead:]; len(rest) > 0; {
		a, n, err := decodeAnswer(x.id, rest)
		if err != nil {
			return nil, fmt.Errorf("session %d: %w", x.id, err)
		}
		x.answers.memory = append(x.answers.memory, a)
		rest = rest[n:]
	}
	if err := x.check(); err != nil {
		return nil, fmt.Errorf("session %d: %w", x.id, err)
	}
	x.recount()
	return x, nil
}

// FromFormat4 converts a session block of format 4.
func FromFormat4(b []byte) []byte {
	if len(b) < ownerAt {
		return b // it will be refused
	}
	return slices.Insert(b, ownerAt, make([]byte, 8)...)
}

// decodeAnswer decodes the answer at the beginning of b, and returns its length.
func decodeAnswer(session uint64, b []byte) (answer, int, error) {
	if len(b) < answerHead {
		return answer{}, 0, errors.New("an answer is cut off")
	}
	sequence, size := binary.BigEndian.Uint64(b), uint64(binary.BigEndian.Uint32(b[8:]))
	body := b[answerHead:]
	if size > uint64(len(body)) {
		return answer{}, 0, fmt.Errorf("the answer to %d, of %d bytes, is cut off", sequence, size)
	}
	encoded := body[:size]
	if _, err := op.DecodeResult(encoded); err != nil {
		return answer{}, 0, fmt.Errorf("the answer to %d: %w", sequence, err)
	}
	return newAnswer(session, sequence, encoded), answerHead + int(size), nil
}

// check refuses a session that no state machine writes in this format.
func (x *Session) check() error {
	switch {
	case x.ttl < op.MinSessionTTL || x.ttl > op.MaxSessionTTL:
		return fmt.Errorf("a ttl of %d ms", x.ttl)
	case x.floor == 0:
		return errors.New("sequence 0 is not acknowledged")
	case x.answers.len() > op.MaxUnacknowledged:
		return fmt.Errorf("%d answers are over the limit, %d", x.answers.len(), op.MaxUnacknowledged)
	}
	least := x.floor
	for _, a := range x.answers.list() {
		if a.sequence < least {
			return fmt.Errorf("the answer to %d comes where one to %d or later belongs", a.sequence, least)
		}
		least = a.sequence + 1
	}
	return nil
}

// CheckAgainst refuses a session that its snapshot cannot have, given the highest used id and the time.
func (x *Session) CheckAgainst(opened uint64, now int64) error {
	switch {
	case x.id > opened:
		return fmt.Errorf("session %d: only %d were opened", x.id, opened)
	case x.deadline < x.ttl || x.deadline-x.ttl > now:
		return fmt.Errorf("session %d: deadline %d, at time %d with a ttl of %d", x.id, x.deadline, now, x.ttl)
	}
	return nil
}
