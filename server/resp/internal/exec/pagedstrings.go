package exec

import (
	"context"
	"slices"

	"github.com/ringraft/ringraft/internal/op"
)

// This file reads parts of strings that the groups store in pages. See docs/decisions/0102-paged-strings.md.
//
// To commands, such a string is a record like any other string. Its entry keeps the root apart, and has no Value. Each read of a part
// checks the version of the root, as reads of a collection's pages do.

const (
	// remoteBlock is how many bytes are fetched from another node at least. The transaction keeps them for later reads.
	remoteBlock = 32 << 10
	// remoteMessage is how many bytes are fetched from another node at most.
	remoteMessage = 4 << 20
	// localWindow is how many bytes are read from a replica here at once. The writes of its group wait meanwhile.
	localWindow = 16 << 20
)

// detachRoot turns the stored record of a string in pages into that of a string.
func (e *entry) detachRoot() {
	e.root = e.stored
	e.stored.Value = nil
	e.stored.Tree = false
	e.stored.Protected = false
}

// readStored fills into with bytes of the stored string in pages, from a position on. Behind its end there are zeros.
func (e *entry) readStored(at int, into []byte) {
	t := e.tx
	stored := max(0, min(len(into), e.root.Length()-at))
	clear(into[stored:])
	into = into[:stored]
	if stored > remoteBlock && e.root.Length() > sharedBytes {
		t.Alone()
	}
	for window := range slices.Chunk(into, localWindow) {
		if t.err != nil {
			return
		}
		e.readWindow(at, window)
		at += len(window)
	}
}

func (e *entry) readWindow(at int, into []byte) {
	t := e.tx
	switch version, here := t.source.stringHere(t.ctx, e.key, e.root, at, into); {
	case here && version == e.root.Version:
	case here && version > e.root.Version:
		t.fail(errChanged)
	case len(into) > remoteBlock: // also if the replica here is behind: the root may have come from the leader
		t.fail(t.source.remoteString(t.ctx, e.key, e.root, at, into))
	default:
		e.readBlocks(at, into)
	}
}

// readBlocks is readStored through the blocks that the transaction keeps.
func (e *entry) readBlocks(at int, into []byte) {
	t := e.tx
	for len(into) > 0 {
		number := uint64(at / remoteBlock)
		block := e.storedPages[number]
		if block == nil {
			if !t.memory.Hold(remoteBlock) {
				return
			}
			block = make([]byte, remoteBlock)
			t.fail(t.source.remoteString(t.ctx, e.key, e.root, at-at%remoteBlock, block))
			if t.err != nil {
				return
			}
			if e.storedPages == nil {
				e.storedPages = map[uint64][]byte{}
			}
			e.storedPages[number] = block
		}
		n := copy(into, block[at%remoteBlock:])
		at += n
		into = into[n:]
	}
}

// stringHere returns the version of key at this node's replica, if that can answer. If it is the one of root, it fills into.
func (s *source) stringHere(ctx context.Context, key []byte, root op.Record, at int, into []byte) (version uint64, here bool) {
	group := s.groupOfKey(key)
	bound := s.seen.Newest(group)
	if s.stale {
		bound = 0
	} else if s.hasMissed(key) {
		return 0, false
	}
	here = ctx.Err() == nil && s.cfg.Replicas.View(ctx, group, key, bound, s.clock, func(v op.GroupView) {
		rec, _ := v.Peek(key)
		version = rec.Version
		if version == root.Version {
			op.ReadString(v, key, root, at, into)
		}
	})
	if !here {
		s.missed = append(s.missed, group)
	}
	return version, here
}

// remoteString fills into through the caller, if key still has the version of root.
func (s *source) remoteString(ctx context.Context, key []byte, root op.Record, at int, into []byte) *op.Error {
	for len(into) > 0 {
		n := min(len(into), remoteMessage)
		res := s.ask(ctx, op.GetRange{Key: key, Start: int64(at), End: int64(at + n - 1)})
		switch {
		case res.Err.Is(op.ErrConflict): // it has another type
			return errChanged
		case res.Err != nil:
			return res.Err
		case res.Version != root.Version:
			return errChanged
		}
		copy(into, res.Value)
		at += n
		into = into[n:]
	}
	return nil
}
