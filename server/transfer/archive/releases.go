package archive

import (
	"context"
	"slices"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/internal/op/opcodec"
)

// This file finds the keys that clients may have released as locks after an instant. It reads the log, and replays nothing.

const (
	// mostReleased is how many keys one command can release. A larger deletion is a cleanup.
	mostReleased = 16
	// slowFlush is how long a flush may delete keys page by page, in ms after its point.
	slowFlush = 60_000
)

// Releases visits the keys that a client has deleted after the instant, or whose deadline it has set. Flushes and cleanups do not count.
// complete is false if the archive lacks a part of that time.
func (in *Instant) Releases(ctx context.Context, visit func(key []byte)) (complete bool, err error) {
	chains := in.reader.catalog.chains
	for i, ch := range chains {
		past := in.boundOf(ch)
		hasSuccessor := i+1 < len(chains) && chains[i+1].end.Group == ch.end.Group
		if hasSuccessor && chains[i+1].start().Time <= in.Time && ch.end.Time < in.Time {
			continue
		}
		if ch.broken || hasSuccessor && chains[i+1].start().Time > ch.end.Time {
			return false, nil
		}
		later := slices.DeleteFunc(slices.Clone(ch.segments), func(s Segment) bool { return past.includes(s.Index, s.Time) })
		err := in.scanReleases(ctx, later, past, visit)
		if isDamage(err) {
			return false, nil
		}
		if err != nil {
			return false, err
		}
	}
	return true, nil
}

// boundOf returns the last entry of a chain that the instant has.
func (in *Instant) boundOf(ch *chain) bound {
	for _, t := range in.targets {
		if t.Timeline == ch.end.Timeline {
			return t.bound
		}
	}
	return untilTime(in.Time - 1)
}

func (in *Instant) scanReleases(ctx context.Context, segments []Segment, past bound, visit func(key []byte)) error {
	return in.reader.eachEntry(ctx, segments, func(e logEntry) error {
		eachOperation(e.command, func(time int64, o op.Op) {
			if !past.includes(e.index, time) {
				in.visitReleased(o, time, visit)
			}
		})
		return in.reader.Guard.Reserve(int64(len(e.command)))
	})
}

func (in *Instant) visitReleased(o op.Op, time int64, visit func(key []byte)) {
	switch o.Code() {
	case op.CodeDelete, op.CodeExpire:
	case op.CodeMDelete:
		if o.(op.Keyful).NumSlots() > mostReleased || in.reader.catalog.flushesAt(time) {
			return
		}
	default:
		return
	}
	for _, key := range op.XXHash.Keys(o) { // they are the same for all hashes
		visit(key)
	}
}

// flushesAt reports whether a flush may be deleting keys at a time.
func (c *catalog) flushesAt(time int64) bool {
	first, _ := slices.BinarySearchFunc(c.listed, time-slowFlush, func(p PointName, time int64) int { return int(p.Time - time) })
	for _, p := range c.listed[first:] {
		if p.Time > time+flushSkew {
			break
		}
		if p.Reason == clusterop.PointFlush {
			return true
		}
	}
	return false
}

// flushSkew is how far the time of a point may be ahead of a group's, in ms.
const flushSkew = 100

// eachOperation visits the operations of an entry, also those within transactions. It ends at one that it cannot read.
func eachOperation(command []byte, visit func(time int64, o op.Op)) {
	entry, err := opcodec.DecodeEntry(command)
	for err == nil && entry.Len() > 0 {
		c, err := entry.Next()
		if err != nil {
			return
		}
		opcodec.EachPart(c.Op, func(part op.Op) { visit(entry.Time, part) })
	}
}
