package raftfsm_test

import (
	"bytes"
	_ "embed"
	"encoding/gob"
	"fmt"

	"github.com/ringraft/ringraft/internal/data/prefixlock"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/groupop"
	"github.com/ringraft/ringraft/internal/op/lockop"
	"github.com/ringraft/ringraft/internal/op/txnop"
	"github.com/ringraft/ringraft/rule"
)

// These histories have the kinds of record that act on other records. They also read the feed, since it shows the order of all effects.

// compressedWrites is a gob of encoded operations that store, use and retire three dictionaries. They are recorded, because another
// version of the compressor may choose other bytes.
//
//go:embed testdata/compressed-writes.gob
var compressedWrites []byte

// beside mixes the operations of a subject with all other writes, with flushes, and with transactions over several groups.
func beside(subject func(*logWriter) []op.Op) func(*logWriter) {
	return func(w *logWriter) {
		w.readsFeed = true
		w.configure(300_000, rule.Rule{Prefix: "b", MaxBytes: 1 << 20})
		for i := range 400 {
			w.now += w.Int64N(60)
			w.touches = [][]byte{w.key()}
			w.entry(subject(w)...)
			w.repeat(8, func(int) op.Op { return w.anyWrite() })
			w.disturb(i)
		}
	}
}

func (w *logWriter) disturb(i int) {
	switch i % 40 {
	case 9, 29:
		w.entry(groupop.Sweep{Limit: 1 + w.IntN(100)})
	case 12:
		w.prepared = w.attempt(i)
		w.entry(txnop.Prepare{Attempt: w.prepared, Ops: []op.Op{w.set(), op.Delete{Key: w.key()}}})
	case 15:
		w.entry(op.Flush{Slots: []uint16{0}, Databases: oneOf[uint16](w, 1, 2, 2, 0xffff), Limit: oneOf(w, 0, 1000)})
	case 20:
		w.entry(txnop.Finish{Attempt: w.prepared, Commit: true})
	case 35:
		w.entry(op.NoteFlush{Databases: 1})
	}
}

func (w *logWriter) leases() []op.Op {
	key := w.key()
	claim := op.ClaimLoads{Loads: []op.Load{{Key: key}, {Key: w.key()}}, Owner: 1 + w.Uint64N(3), TTL: 1000 + w.Int64N(3000)}
	return []op.Op{claim, oneOf[op.Op](w, op.Set{Key: key}, op.Delete{Key: key}, op.Expire{Key: key, TTL: 500}, w.set())}
}

func (w *logWriter) prefixLocks() []op.Op {
	lock := txnop.LockPrefixes{Slots: []uint16{3}, ID: 1 + w.Uint64N(2), Prefixes: [][]byte{[]byte(oneOf(w, "a1", "c"))}}
	list := op.Attach{Key: prefixlock.ListKey(lock.Key(), 0), Value: prefixlock.Append(prefixlock.Append(nil, w.key()), w.key())}
	commit := txnop.Txn{Then: []op.Op{op.Delete{Key: lock.Key()}, w.set()}}
	release := txnop.LockPrefixes{Slots: lock.Slots, ID: lock.ID, Release: true}
	return append(w.leases(), lock, list, oneOf[op.Op](w, commit, commit, release, w.set()))
}

func (w *logWriter) watches() []op.Op {
	key := w.key()
	marker := op.Set{Key: op.XXHash.WatchKey(key), TTL: 300, Rationed: true}
	names := op.XXHash.AttachNames(op.EventNames{Key: key, Names: [][]byte{[]byte("$set")}}, 0)
	series := txnop.Series{Ops: []op.Op{txnop.AttachSeriesNames(0, []byte("$set\ngdel")), op.Set{Key: key}, op.Delete{Key: w.key()}}}
	return []op.Op{marker, oneOf[op.Op](w, op.XXHash.Transient(key), txnop.Txn{Then: []op.Op{names, op.Set{Key: key}}}, series, w.set())}
}

func (w *logWriter) mediaTypes() []op.Op {
	key := oneOf(w, w.key(), numbered("@db1:a", w.IntN(30)))
	return []op.Op{op.Set{Key: key, Value: make([]byte, 700)}, op.Set{Key: op.XXHash.MediaKey(key), Value: []byte("text/plain")}}
}

func (w *logWriter) dictionaries() []op.Op {
	var encoded [][]byte
	if err := gob.NewDecoder(bytes.NewReader(compressedWrites)).Decode(&encoded); err != nil {
		panic(err)
	}
	return []op.Op{recordedOp{encoded: oneOf(w, encoded...)}, recordedOp{encoded: oneOf(w, encoded...)}}
}

// recordedOp is an encoded operation, which has a code of one byte.
type recordedOp struct {
	op.Op
	encoded []byte
}

func (o recordedOp) Code() op.Code            { return op.Code(o.encoded[1]) }
func (o recordedOp) AppendTo(b []byte) []byte { return append(b, o.encoded[2:]...) }

func (w *logWriter) locksAndDeliveries() []op.Op {
	list := numbered("list", w.IntN(3))
	pop := op.Pop{Element: op.Element{Key: list, Name: []byte("lpop")}, Delivery: fmt.Appendf(nil, "%0*d", op.DeliverySize, w.IntN(50))}
	acquire := lockop.Acquire{Name: numbered("lock", w.IntN(5)), Units: op.MaxUnits, Of: op.MaxUnits, TTL: 1000, Wait: true}
	return []op.Op{push(list, 12), pop, acquire, oneOf[op.Op](w, op.Delete{Key: list}, op.Expire{Key: list, TTL: 20}, w.set(), w.set())}
}
