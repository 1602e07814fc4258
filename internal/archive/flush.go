package archive

import (
	"context"
	"slices"

	"github.com/ringraft/ringraft/op"
)

// Writes go on between the point before a flush, and the flush itself. With one group, the log tells which, so an undo loses none.

// flushDelay is how long after its point a flush is looked for, in ms.
const flushDelay = 5000

// advanceToFlush moves the only target to just before the flush. It stays if there is none, because the keys were deleted one by one.
func (in *Instant) advanceToFlush(ctx context.Context) error {
	r, t := in.reader, &in.targets[0]
	end := in.Time + flushDelay
	next := slices.IndexFunc(r.catalog.listed, func(p PointName) bool { return p.Time > in.Time && p.Reason == op.PointFlush })
	if next >= 0 {
		end = min(end, r.catalog.listed[next].Time-1)
	}
	for segment, err := range r.fetchSegments(ctx, r.catalog.chainTo(*t).between(t.index, untilTime(end))) {
		if err != nil || !segment.Sole {
			return err
		}
		for _, e := range segment.entries {
			before, time, found := beforeFlush(e.command)
			if e.index > t.index && found && time <= end {
				*t = target{Timeline: t.Timeline, bound: untilIndex(e.index - 1), extra: before}
				return nil
			}
		}
	}
	return nil
}

// beforeFlush returns an entry without its flush and all later commands.
func beforeFlush(command []byte) (before []byte, time int64, found bool) {
	entry, err := op.DecodeEntry(command)
	var earlier op.EntryBuilder
	for err == nil && entry.Len() > 0 {
		c, err := entry.Next()
		if err != nil {
			break // the replay reports it
		}
		if c.Op.Code() == op.CodeFlush {
			return earlier.Build(entry.Time, entry.Touches), entry.Time, true
		}
		earlier.Add(op.AppendCommand(nil, c))
	}
	return nil, 0, false
}
