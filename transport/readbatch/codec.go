package readbatch

import (
	"encoding/binary"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/opcodec"
	"github.com/ringraft/ringraft/internal/sys/fields"
)

// Nodes of different releases share this format. A number is a uvarint. A frame is a length of four bytes, and that many bytes.
//
//	call      a frame with a question for each section
//	question  the epoch of the sender's map, and for each key: its flags, a frame with the key, and perhaps one with an operation
//	reply     a frame with an answer for each of the first sections, at least one
//	answer    a frame for each key of the first commands. It is empty, or has the two numbers of an op.Stability, and an op.Result

type flags uint8

const (
	beginsCommand flags = 1 << iota
	stat
	noTouch
	fresh
	withStability
	withOp
)

const (
	lengthSize = 4
	// usualQuestion is the first capacity of a question, in bytes.
	usualQuestion = 256
)

func flagsOf(c *Command) flags {
	return stat.when(c.Stat) | noTouch.when(c.NoTouch) | fresh.when(c.Fresh) | withStability.when(c.Atomic) | withOp.when(c.Op != nil)
}

func (f flags) when(set bool) flags {
	if set {
		return f
	}
	return 0
}

func appendFrame(b, content []byte) []byte {
	return append(binary.BigEndian.AppendUint32(b, uint32(len(content))), content...)
}

// endFrame lets the empty frame at start cover the rest of b.
func endFrame(b []byte, start int) {
	binary.BigEndian.PutUint32(b[start:], uint32(len(b)-start-lengthSize))
}

func newQuestion(epoch uint64) []byte {
	return binary.AppendUvarint(make([]byte, 0, usualQuestion), epoch)
}

func appendLookup(b []byte, f flags, key []byte, o op.Read) []byte {
	b = appendFrame(append(b, byte(f)), key)
	if o != nil {
		start := len(b)
		b = op.Append(appendFrame(b, nil), o)
		endFrame(b, start)
	}
	return b
}

func appendResult(b []byte, res *op.Result, s op.Stability) []byte {
	start := len(b)
	b = appendFrame(b, nil)
	b = binary.AppendUvarint(b, s.First)
	b = binary.AppendUvarint(b, s.Last)
	b = res.AppendTo(b)
	endFrame(b, start)
	return b
}

// decoder reads a message, whose memory its results share.
type decoder struct{ fields.Reader }

func decoderOf(message []byte) decoder { return decoder{fields.Reader{B: message}} }

func (d *decoder) more() bool { return len(d.B) > 0 }

// lookup reads a key of a question.
func (d *decoder) lookup(l *op.Lookup) flags {
	f := flags(d.Uint())
	l.Key = d.Frame()
	l.Stat = f&stat != 0
	l.NoTouch = f&noTouch != 0
	l.Fresh = f&fresh != 0
	valid := true
	if f&withOp != 0 {
		o, err := opcodec.Decode(d.Frame())
		l.Read, valid = o.(op.Read)
		valid = valid && err == nil
	}
	if !valid || len(l.Key) == 0 || len(l.Key) > op.MaxKey {
		d.Fail()
	}
	return f
}

// result reads a key of an answer.
func (d *decoder) result(res *op.Result, s *op.Stability) Outcome {
	if !d.more() && d.Err() == nil {
		return Postponed
	}
	content := fields.Reader{B: d.Frame()}
	s.First = content.Uint()
	s.Last = content.Uint()
	if content.Err() != nil {
		return Declined
	}
	var err error
	*res, err = op.DecodeResult(content.B)
	if err != nil {
		return Declined
	}
	return Answered
}
