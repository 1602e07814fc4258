package resp

import (
	"fmt"

	"github.com/ringraft/ringraft/internal/number"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/transport/resp/internal/wire"
)

// Commands that write a part of a value. Only that part goes through the log.

// splice returns the operation that writes part at a position, or at the end.
func (q query) splice(at int64, part, mask []byte) (op.Op, error) {
	switch end := at + int64(len(part)); {
	case at > wire.MaxArg || end > wire.MaxArg:
		return nil, wire.ErrTooLong
	case end > q.maxValue:
		return nil, wire.LimitError(fmt.Sprintf("ERR the value would have more than %d bytes, the limit (setting max-value-bytes)", q.maxValue))
	}
	return op.Splice{Key: q.args[0], At: at, Part: part, Mask: mask, Max: q.maxValue}, nil
}

func planAppend(q query) (op.Op, render, error) {
	o, err := q.splice(op.AtEnd, q.args[1], nil)
	return o, renderNumber, err
}

func planSetRange(q query) (op.Op, render, error) {
	offset, ok := number.ParseInteger(q.args[1])
	switch {
	case !ok:
		return nil, nil, wire.ErrNotInteger
	case offset < 0:
		return nil, nil, wire.ErrOffset
	case len(q.args[2]) == 0: // nothing changes
		return planStrlen(q)
	}
	o, err := q.splice(offset, q.args[2], nil)
	return o, renderNumber, err
}

const (
	errBitOffset = wire.Error("ERR bit offset is not an integer or out of range")
	errBit       = wire.Error("ERR bit is not an integer or out of range")
	// maxBits is the number of bits that Redis addresses.
	maxBits = 1 << 32
)

// bitAt returns the position of a bit: the byte, and the mask within it.
func (q query) bitAt() (at int64, mask byte, err error) {
	offset, ok := number.ParseInteger(q.args[1])
	if !ok || offset < 0 || offset >= maxBits {
		return 0, 0, errBitOffset
	}
	return offset / 8, 0x80 >> (offset % 8), nil
}

func planSetBit(q query) (op.Op, render, error) {
	at, mask, err := q.bitAt()
	if err != nil {
		return nil, nil, err
	}
	bit, ok := number.ParseInteger(q.args[2])
	if !ok || bit < 0 || bit > 1 {
		return nil, nil, errBit
	}
	o, err := q.splice(at, []byte{mask * byte(bit)}, []byte{mask})
	return o, func(r *wire.Reply, res op.Result) {
		if wire.Check(r, res) {
			r.Flag(res.Value[0]&mask != 0)
		}
	}, err
}

func planGetBit(q query) (op.Op, render, error) {
	at, mask, err := q.bitAt()
	if err != nil {
		return nil, nil, err
	}
	return op.Get{Key: q.args[0]}, func(r *wire.Reply, res op.Result) {
		if wire.Check(r, res) {
			r.Flag(at < int64(len(res.Value)) && res.Value[at]&mask != 0)
		}
	}, nil
}
