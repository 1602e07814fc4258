package undo

import (
	"bytes"
	"fmt"
	"maps"
	"slices"

	"github.com/cespare/xxhash/v2"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/opcodec"
	"github.com/ringraft/ringraft/internal/op/txnop"
	"github.com/ringraft/ringraft/internal/sys/tempfile"
	"github.com/ringraft/ringraft/server/transfer"
)

// This file orders the writes, so that the workers of a job queue can stay connected.
//
// An index is a list, set, sorted set or stream: its elements may name other keys. So indexes come after strings and hashes. A worker
// moves jobs from one index to another, where a later write would lose them. So a family of indexes is written in one transaction. A
// family has the keys that are equal up to their last colon, such as bull:mail:wait and bull:mail:delayed.

// phase is a set of batches that may be written in any order. It begins when the one before is complete.
type phase int

const (
	freeing      phase = iota // deletions, and strings and hashes that do not grow
	values                    // other strings and hashes
	looseIndexes              // indexes that do not fit into their family
	families
	looseSortedSets // as looseIndexes. They come last, because workers move due jobs from there to lists
	numPhases
)

const (
	// A batch is full with batchKeys or batchBytes.
	batchKeys  = 1000
	batchBytes = 1 << 20
	// A family has at most familyKeys and familyBytes.
	familyKeys  = 256
	familyBytes = 12 << 20
	// maxFamilies and maxMembers bound the memory for all families.
	maxFamilies = 1 << 18
	maxMembers  = 1 << 20
	// An image of over inlineBytes is uploaded in pieces of pieceBytes.
	inlineBytes = 4 << 20
	pieceBytes  = 1 << 20
)

// batch is one atomic write.
type batch struct {
	parts []tempfile.Extent // encoded transactions, whose operations are sent as one
	large *op.Replace       // if it is set, the only part is its image
}

func (b batch) size() (bytes int64) {
	for _, part := range b.parts {
		bytes += part.Size
	}
	return bytes
}

// draft is a batch of one group that is not full yet.
type draft struct {
	ops   []op.Op
	bytes int
}

// schedule has the writes of a plan.
type schedule struct {
	spool  *tempfile.Spool
	phases [numPhases][]batch

	// Until finish.
	group    uint64
	drafts   [numPhases]draft
	families map[uint64][]tempfile.Extent // by the hash of their name
	members  int
}

func newSchedule(file *tempfile.Spool) *schedule {
	return &schedule{spool: file, families: map[uint64][]tempfile.Extent{}}
}

// setGroup says which group has the next keys. A batch within one group needs no two-phase commit.
func (s *schedule) setGroup(group uint64) {
	if group != s.group {
		s.sealAll()
		s.group = group
	}
}

// addWrite adds the write of an image of a type, and returns its phase.
func (s *schedule) addWrite(o op.Replace, kind string, growth int64) phase {
	isValue := kind == "string" || kind == "hash"
	when := looseIndexes
	switch {
	case isValue && growth <= 0:
		when = freeing
	case isValue:
		when = values
	case s.fitsFamily(o):
		s.addMember(o)
		return families
	case kind == "zset":
		when = looseSortedSets
	}
	s.add(when, o)
	return when
}

func familyOf(key []byte) uint64 { return xxhash.Sum64(key[:bytes.LastIndexByte(key, ':')+1]) }

func (s *schedule) fitsFamily(o op.Replace) bool {
	if len(o.Image) > inlineBytes || s.members == maxMembers {
		return false
	}
	members, known := s.families[familyOf(o.Key)]
	if !known {
		return len(s.families) < maxFamilies
	}
	return len(members) < familyKeys && batch{parts: members}.size()+int64(len(o.Image)) <= familyBytes
}

func (s *schedule) addMember(o op.Replace) {
	family := familyOf(o.Key)
	s.families[family] = append(s.families[family], s.store(o))
	s.members++
}

// add keeps the memory of the image, but not that of the key.
func (s *schedule) add(when phase, o op.Replace) {
	o.Key = bytes.Clone(o.Key)
	if len(o.Image) > inlineBytes {
		large := &op.Replace{Key: o.Key, IfAbsent: o.IfAbsent, Pieces: piecesOf(o.Image), Sum: xxhash.Sum64(o.Image)}
		s.phases[when] = append(s.phases[when], batch{parts: []tempfile.Extent{s.spool.Append(o.Image)}, large: large})
		return
	}
	d := &s.drafts[when]
	d.ops = append(d.ops, o)
	d.bytes += len(o.Key) + len(o.Image)
	if len(d.ops) == batchKeys || d.bytes >= batchBytes {
		s.seal(when)
	}
}

func piecesOf(image []byte) uint64 { return uint64((len(image) + pieceBytes - 1) / pieceBytes) }

func (s *schedule) store(ops ...op.Op) tempfile.Extent {
	return s.spool.Append(op.Append(nil, txnop.Txn{Then: ops}))
}

func (s *schedule) seal(when phase) {
	if ops := s.drafts[when].ops; len(ops) > 0 {
		s.phases[when] = append(s.phases[when], batch{parts: []tempfile.Extent{s.store(ops...)}})
		s.drafts[when] = draft{}
	}
}

func (s *schedule) sealAll() {
	for when := range numPhases {
		s.seal(when)
	}
}

// finish completes the phases. Small families share a batch.
func (s *schedule) finish() error {
	s.sealAll()
	var next batch
	for i, family := range slices.Sorted(maps.Keys(s.families)) {
		next.parts = append(next.parts, s.families[family]...)
		full := len(next.parts) >= batchKeys || next.size() >= batchBytes
		if full || i == len(s.families)-1 {
			s.phases[families] = append(s.phases[families], next)
			next = batch{}
		}
	}
	s.families = nil
	return s.spool.Flush()
}

// prepared returns the batches of a phase for the loader. They stay in the spool until their turn.
func (s *schedule) prepared(when phase) []transfer.Prepared {
	all := make([]transfer.Prepared, len(s.phases[when]))
	for i, b := range s.phases[when] {
		all[i] = transfer.Prepared{Bytes: int(b.size()), Read: func() ([]op.Op, error) { return s.operations(b) }}
		if b.large != nil {
			all[i].Piece = func(number uint64) ([]byte, error) { return s.piece(b.parts[0], number) }
		}
	}
	return all
}

func (s *schedule) operations(b batch) (ops []op.Op, err error) {
	if b.large != nil {
		return []op.Op{*b.large}, nil
	}
	for _, part := range b.parts {
		encoded, err := s.spool.Read(part)
		if err != nil {
			return nil, err
		}
		txn, err := opcodec.Decode(encoded)
		if err != nil {
			return nil, fmt.Errorf("reading the plan: %w", err)
		}
		ops = append(ops, txn.(txnop.Txn).Then...)
	}
	return ops, nil
}

func (s *schedule) piece(image tempfile.Extent, number uint64) ([]byte, error) {
	start := int64(number) * pieceBytes
	return s.spool.Read(tempfile.Extent{Offset: image.Offset + start, Size: min(pieceBytes, image.Size-start)})
}

// largestBatches returns the bytes of the n largest batches. An uploaded image counts with one piece.
func (s *schedule) largestBatches(n int) (bytes int64) {
	var sizes []int64
	for _, b := range slices.Concat(s.phases[:]...) {
		if b.large != nil {
			sizes = append(sizes, pieceBytes)
		} else {
			sizes = append(sizes, b.size())
		}
	}
	slices.Sort(sizes)
	for _, size := range sizes[max(len(sizes)-n, 0):] {
		bytes += size
	}
	return bytes
}
