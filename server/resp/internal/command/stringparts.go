package command

import (
	"fmt"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/redis/number"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
)

// Commands that write a part of a value. Only that part goes through the log.

// splice returns the operation that writes part at a position, or at the end.
func (q Request) splice(at int64, part, mask []byte) (op.Op, error) {
	limits := op.Limits{MaxValue: int(q.MaxValue)}
	limit := int64(limits.MaxString())
	switch end := at + int64(len(part)); {
	case at > maxBits/8 || end > maxBits/8: // Redis refuses that too
		return nil, wire.ErrTooLong
	case end > limit:
		return nil, wire.LimitError(fmt.Sprintf("ERR the value would have more than %d bytes, the limit%s", limit, limits.Remedy()))
	}
	return op.Splice{Key: q.Args[0], At: at, Part: part, Mask: mask, Max: limit}, nil
}

func opAppend(q Request) (op.Op, Render, error) {
	o, err := q.splice(op.AtEnd, q.Args[1], nil)
	return o, renderNumber, err
}

func opSetRange(q Request) (op.Op, Render, error) {
	offset, ok := number.ParseInteger(q.Args[1])
	switch {
	case !ok:
		return nil, nil, wire.ErrNotInteger
	case offset < 0:
		return nil, nil, wire.ErrOffset
	case len(q.Args[2]) == 0: // nothing changes
		return op.Stat{Key: q.Args[0]}, renderLength, nil
	}
	o, err := q.splice(offset, q.Args[2], nil)
	return o, renderNumber, err
}
