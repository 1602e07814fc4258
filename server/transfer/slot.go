package transfer

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/compat"
	"github.com/ringraft/ringraft/internal/op/media"
	"github.com/ringraft/ringraft/internal/redis/database"
	"github.com/ringraft/ringraft/internal/redis/rdb"
	"github.com/ringraft/ringraft/internal/sys/reuse"
	"github.com/ringraft/ringraft/internal/sys/timeshift"
	"github.com/ringraft/ringraft/lru"
)

// Instant says in which cluster, and when, the records of a [Slot] are looked at.
type Instant struct {
	Hash       op.Hash
	Time       int64 // cluster time, in ms
	WallOffset int64 // wall time less cluster time
}

// Slot has the keys of one slot outside a node: from a backup, from an archive, or built from a file. It is as much of an op.State as
// commands on collections use.
type Slot struct {
	op.Detached
	unsupported

	Keys [][]byte // of clients, unexpired and in the scope

	at      Instant
	version uint64
	records map[string]*op.Record
}

// NewSlot takes records in the order of their versions, and refers to them. It keeps the keys for which covers returns true. It puts
// elements back that were on their way to a client.
func NewSlot(at Instant, records []op.Adopted, covers func(key []byte) bool) (*Slot, error) {
	s := &Slot{at: at, records: map[string]*op.Record{}}
	var requeues []op.Requeue
	for i := range records {
		rec := &records[i]
		s.version = max(s.version, rec.Version)
		if rec.Deadline != 0 && rec.Deadline <= at.Time {
			continue
		}
		switch op.KindOf(rec.Key) {
		case op.ValueKind:
			if covers(rec.Key) {
				s.records[string(rec.Key)] = &rec.Record
				s.Keys = append(s.Keys, rec.Key)
			}
		case op.PageKind, op.MediaKind:
			s.records[string(rec.Key)] = &rec.Record
		case op.DeliveryKind:
			requeue, ok := op.RequeueOf(rec.Key, rec.Value)
			if ok && covers(requeue.Key) {
				s.records[string(rec.Key)] = &rec.Record
				requeues = append(requeues, requeue)
			}
		}
	}
	for _, requeue := range slices.Backward(requeues) { // so a list gets its order back
		res := requeue.Apply(s)
		if res.Err != nil {
			return nil, fmt.Errorf("putting popped elements back into %s: %w", Describe(requeue.Key), res.Err)
		}
	}
	return s, nil
}

// Read visits the parts of one of the Keys. A string of up to op.MaxValueLimit bytes is one part. There is none if all
// fields of a hash have expired.
func (s *Slot) Read(name []byte, visit func(Key) error) error {
	rec, _ := s.Lookup(name)
	if rec.IsPagedString() && rec.Length() > op.MaxValueLimit {
		return s.readLongString(name, rec, visit)
	}
	if rec.IsPagedString() {
		value := make([]byte, rec.Length())
		op.ReadString(s, name, rec, 0, value)
		rec = op.Record{Value: value, Deadline: rec.Deadline}
	}
	wallNow := func() int64 { return s.at.Time + s.at.WallOffset }
	var visitErr error
	err := ReadRecord(rec, s.at.WallOffset, CollectionAt(name, wallNow, s.readElements), func(p *rdb.Part) error {
		p.DB, p.Key = database.Split(name)
		visitErr = visit(Key{Part: p, MediaType: s.mediaType(name, p)})
		return visitErr
	})
	if err != nil && visitErr == nil {
		return fmt.Errorf("%s: %w", Describe(name), err)
	}
	return err
}

// readLongString uses the same memory for each part.
func (s *Slot) readLongString(name []byte, rec op.Record, visit func(Key) error) error {
	const partBytes = 4 << 20
	buffer := make([]byte, partBytes)
	for at := 0; at < rec.Length(); at += partBytes {
		p := &rdb.Part{Type: rdb.String, Deadline: timeshift.Add(rec.Deadline, s.at.WallOffset), From: at, More: at+partBytes < rec.Length()}
		p.DB, p.Key = database.Split(name)
		p.Value = buffer[:min(partBytes, rec.Length()-at)]
		op.ReadString(s, name, rec, at, p.Value)
		if err := visit(Key{Part: p}); err != nil {
			return err
		}
	}
	return nil
}

func (s *Slot) readElements(o op.Elements) op.Result {
	res := o.Read(s)
	if res.Err.AnswerTooLarge() {
		return o.ReadLong(s)
	}
	return res
}

func (s *Slot) mediaType(name []byte, p *rdb.Part) string {
	if p.Type != rdb.String {
		return ""
	}
	rec, found := s.Lookup(s.at.Hash.MediaKey(name))
	if !found {
		return ""
	}
	return MediaTypeOf(rec.Value, p.Value)
}

// MediaTypeOf returns the media type that a record has for a value, or "" if that is the default.
func MediaTypeOf(record, value []byte) string {
	if known := media.Of(record, value); known != media.Bytes {
		return known
	}
	return ""
}

// reset empties the slot.
func (s *Slot) reset() {
	const reusable = 8 // records; a larger map takes long to clear
	if s.records == nil || len(s.records) > reusable {
		s.records = map[string]*op.Record{}
	}
	clear(s.records)
	s.Keys = reuse.Empty(s.Keys)
}

// bytes returns the logical bytes of all records.
func (s *Slot) bytes() (sum int64) {
	for key, rec := range s.records {
		sum += lru.Cost(len(key), len(rec.Value))
	}
	return sum
}

// unsupported has the methods of op.State that no operation on a slot calls.
type unsupported struct{ op.State }

// The rest are the methods of op.State.

func (s *Slot) SlotHash() op.Hash                 { return s.at.Hash }
func (s *Slot) Now() int64                        { return s.at.Time }
func (s *Slot) Clock() op.GroupClock              { return op.GroupClock{WallOffset: s.at.WallOffset} }
func (s *Slot) Cost(key, value int) int64         { return lru.Cost(key, value) }
func (s *Slot) LastVersion(uint16) uint64         { return s.version }
func (s *Slot) Raise(_ uint16, version uint64)    { s.version = max(s.version, version) }
func (s *Slot) Peek(key []byte) (op.Record, bool) { return s.Lookup(key) }
func (s *Slot) Room(int64, op.Ration) *op.Error   { return nil }

// Switches returns those of any cluster that takes images. SafeEviction is off, because a Slot evicts nothing.
func (s *Slot) Switches() compat.Switches {
	return compat.Switches{Corrected: true, LikeRedis: true, DensePages: true, Routine: true, Compact: true, LongRecords: true}
}

func (s *Slot) Lookup(key []byte) (op.Record, bool) {
	if rec := s.records[string(key)]; rec != nil {
		return *rec, true
	}
	return op.Record{}, false
}

func (s *Slot) Store(key []byte, rec op.Record) (version uint64, replaced bool, err *op.Error) {
	_, replaced = s.records[string(key)]
	if !replaced && op.KindOf(key) == op.ValueKind {
		s.Keys = append(s.Keys, key)
	}
	s.version++
	rec.Value = bytes.Clone(rec.Value)
	s.records[string(key)] = &rec
	return s.version, replaced, nil
}

func (s *Slot) Amend(key []byte, deadline int64, protected bool) (version uint64) {
	rec, _ := s.Lookup(key)
	rec.Deadline = deadline
	rec.Protected = protected
	version, _, _ = s.Store(key, rec)
	return version
}

func (s *Slot) Remove(key []byte) (version uint64, existed bool) {
	_, existed = s.records[string(key)]
	delete(s.records, string(key))
	return s.version, existed
}

func (s *Slot) Surely(_ int64, run func()) *op.Error {
	run()
	return nil
}
