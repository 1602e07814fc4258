package compressed

import (
	"encoding/binary"
	"slices"
	"sync"

	"github.com/klauspost/compress/zstd"
)

const (
	// leastGain: a value is compressed only if that saves one in so many bytes.
	leastGain = 8
	// windowBytes is how far back a frame refers. It sets the memory of an encoder.
	windowBytes = 128 << 10
)

// Encoders compresses values. An encoder takes about a megabyte and is slow to change its dictionary, so a node keeps a few of them for all
// its groups and tenants. Any goroutine may use it.
type Encoders struct {
	most int // idle ones

	mu   sync.Mutex
	idle []*encoder // the least recently used first
}

type encoder struct {
	*zstd.Encoder
	dictionary ID
	used       bool // since the last Trim
}

// NewEncoders returns encoders of which at most so many stay in memory while idle.
func NewEncoders(most int) *Encoders { return &Encoders{most: max(most, 1)} }

// Append appends the compressed form of a value that [Suits], if that saves an eighth. Otherwise it appends nothing. d may be nil.
func (e *Encoders) Append(b, plain []byte, d *Dictionary) []byte {
	taken, err := e.take(d)
	if err != nil {
		return b // the plain value is always right
	}
	defer e.give(taken)
	start := len(b)
	b = binary.AppendUvarint(b, uint64(len(plain)))
	b = append(b, taken.dictionary[:]...)
	b = taken.EncodeAll(plain, b)
	if len(b)-start > len(plain)-len(plain)/leastGain {
		return b[:start]
	}
	return b
}

// Trim frees the encoders that nobody has used since the last call.
func (e *Encoders) Trim() {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.idle = slices.DeleteFunc(e.idle, func(x *encoder) bool { return !x.used })
	for _, x := range e.idle {
		x.used = false
	}
}

func (e *Encoders) take(d *Dictionary) (*encoder, error) {
	x := e.takeIdle(d.ID())
	switch {
	case x != nil && x.dictionary == d.ID():
		return x, nil
	case x != nil && x.dictionary != (ID{}) && d != nil:
		x.dictionary = d.id
		return x, x.ResetWithOptions(nil, zstd.WithEncoderDict(d.content))
	}
	return newEncoder(d)
}

// takeIdle returns an encoder with the dictionary. If there is none, it returns the oldest one, or nil while there is room for another.
func (e *Encoders) takeIdle(dictionary ID) *encoder {
	e.mu.Lock()
	defer e.mu.Unlock()
	for i, x := range slices.Backward(e.idle) {
		if x.dictionary == dictionary || i == 0 && len(e.idle) >= e.most {
			e.idle = slices.Delete(e.idle, i, i+1)
			return x
		}
	}
	return nil
}

func (e *Encoders) give(x *encoder) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if len(e.idle) >= e.most {
		e.idle = slices.Delete(e.idle, 0, 1)
	}
	x.used = true
	e.idle = append(e.idle, x)
}

func newEncoder(d *Dictionary) (*encoder, error) {
	options := []zstd.EOption{
		zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(1), zstd.WithWindowSize(windowBytes),
		zstd.WithEncoderCRC(false), // the log, the snapshots and the digest cover the stored bytes
		zstd.WithSingleSegment(true), zstd.WithLowerEncoderMem(true),
	}
	if d != nil {
		options = append(options, zstd.WithEncoderDict(d.content))
	}
	inner, err := zstd.NewWriter(nil, options...)
	return &encoder{Encoder: inner, dictionary: d.ID()}, err
}
