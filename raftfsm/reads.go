package raftfsm

import (
	"fmt"
	"time"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/lru"
	"github.com/ringraft/ringraft/raftfsm/internal/records"
	"github.com/ringraft/ringraft/raftfsm/internal/txns"
	"github.com/ringraft/ringraft/raftfsm/internal/valuebuf"
	"github.com/ringraft/ringraft/raftfsm/internal/view"
)

// This file answers reads under the read lock. lookups.go has the faster way for single keys.

// Reading has the circumstances of a read.
type Reading = view.Reading

// ReadInto answers o from the current state. A record has expired if its deadline is before group time
// or before clock, in ms since the Unix epoch.
//
// A read of values or elements is a use of its keys, unless hint is nil. At the first use since a record last moved,
// it calls hint with the key. hint runs under the read lock: it must not block, must not call f, and must not keep
// key.
//
// The result's Index is Shown. A state that has applied this index shows at least as much. The values
// are appended to b, except large ones. The result is valid as long as the contents of the returned b
// are. The caller must not change its values.
func (f *Reads) ReadInto(b []byte, o op.Read, clock int64, hint func(key []byte)) (res op.Result, memory []byte) {
	var postponed view.Postponed
	defer f.decodePostponed(&postponed, &res)
	f.mu.RLock()
	defer f.mu.RUnlock()
	return f.readLocked(b, o, Reading{Clock: clock, Hint: hint}, &postponed)
}

// ReadFinished is [Reads.ReadInto], unless an awaited transaction writes what o reads. Then there is no result, and the caller can try again
// when released is closed.
func (f *Reads) ReadFinished(b []byte, o op.Read, awaited Awaited, r Reading) (res op.Result, memory []byte, released <-chan struct{}) {
	var postponed view.Postponed
	defer f.decodePostponed(&postponed, &res)
	f.mu.RLock()
	defer f.mu.RUnlock()
	if f.hides(o, awaited) {
		return op.Result{}, b, f.released
	}
	res, memory = f.readLocked(b, o, r, &postponed)
	return res, memory, nil
}

// ReadAt is [Reads.ReadFinished] for callers that do not wait. It returns false if a prepared transaction may change
// what o reads, or if the state has not applied index.
func (f *Reads) ReadAt(index uint64, o op.Read, r Reading) (res op.Result, ok bool) {
	var postponed view.Postponed
	defer f.decodePostponed(&postponed, &res)
	f.mu.RLock()
	defer f.mu.RUnlock()
	if f.applied.Load() < index || f.hides(o, AllPrepared) {
		return op.Result{}, false
	}
	res, _ = f.readLocked(nil, o, r, &postponed)
	return res, true
}

// readLocked leaves long compressed values to the caller, unless postponed is nil.
func (f *Reads) readLocked(b []byte, o op.Read, r Reading, postponed *view.Postponed) (op.Result, []byte) {
	t := f.state.Records()
	if err := t.Owned().RefusalOf(t.Hash(), o); err != nil {
		return op.Fail(err), b
	}
	v := f.views.Get().(*view.View)
	res, damage := v.Answer(f.state.Source(), o, r, (*valuebuf.Buffer)(&b), postponed)
	v.Close()
	f.views.Put(v)
	if damage != nil {
		res = f.damaged(damage)
	}
	res.Index = f.shown.Load()
	if code := o.Code(); code == op.CodeMGet || code == op.CodeMStat {
		res.Version = t.Observers().Changes().OfAbsent(res.Items)
	}
	return res, b
}

// decodePostponed completes a result. The caller holds no lock.
func (f *Reads) decodePostponed(postponed *view.Postponed, res *op.Result) {
	if err := postponed.Decode(); err != nil {
		*res = f.damaged(err)
	}
}

// damaged reports a damaged value, and returns the refusal of its read. Another replica can answer that.
func (f *Reads) damaged(err error) op.Result {
	f.onCorrupt(fmt.Errorf("group %s: %w", f.group, err))
	return op.Fail(op.Unavailable("this replica of group %s has a damaged value", f.group))
}

// View calls read with the current state, if it serves key. read must not block, and must not keep values. If a prepared transaction may
// change key, View does not call it. The caller can try again when released is closed. But if Config.Acknowledged names the transaction,
// read may see its effects, with versions that are only good for compares.
func (f *Reads) View(key []byte, clock int64, hint func(key []byte), read func(op.GroupView)) (ok bool, released <-chan struct{}) {
	f.mu.RLock()
	defer f.mu.RUnlock()
	if !f.state.Records().Owned().Serves(f.state.Records().Hash().SlotOf(key)) {
		return false, nil
	}
	writer := f.state.Txns().WithEffectOn(key)
	if writer != nil && !f.canPreview(writer, key) || f.state.DeleterOf(key) != nil {
		return false, f.released
	}
	v := f.views.Get().(*view.View)
	v.Open(f.state.Source(), Reading{Clock: clock, Hint: hint}, false)
	if writer == nil {
		read(v)
	} else {
		read(view.Preview(v, writer))
	}
	damage := v.Damage()
	v.Close()
	f.views.Put(v)
	if damage != nil {
		f.damaged(damage)
	}
	return damage == nil, nil
}

// canPreview reports whether a part is committed, and the version of key can be guessed.
func (f *Reads) canPreview(part *txns.Record, key []byte) bool {
	if op.KindOf(key) != op.ValueKind || !f.awaits(part, AcknowledgedHere) {
		return false
	}
	place, _ := part.EffectOn(f.state.Records().Hash(), key)
	return place.Effect.Removes || !place.Uncertain
}

// Await reads o as [Reads.ReadInto] does. If it has nothing to tell yet, ready is false, and wake is called once
// after a change that o waits for, unless cancel is called before. wake must not block. After most, unless
// that is 0, o should be asked again.
func (f *Reads) Await(o op.Awaiter, clock int64, wake func()) (res op.Result, most time.Duration, cancel func(), ready bool) {
	f.mu.RLock()
	defer f.mu.RUnlock()
	res, _ = f.readLocked(nil, o, Reading{Clock: clock}, nil)
	change, ms, waits := o.Awaits(f.state.Records().Hash(), &res)
	if !waits || res.Err != nil {
		return res, 0, nil, true
	}
	follow, follows := o.(op.Follow)
	asked := f.state.Records().Observers().Feed().Of(follow)
	all := &asked.Waits
	if follows && asked.Pending(follow) {
		all.AddWoken(wake)
		return res, 0, func() {}, false
	}
	w := all.Add(change, wake)
	return res, time.Duration(ms) * time.Millisecond, func() { all.Remove(w) }, false
}

// SelectRecords visits the wanted records of a slot that [Read] would find in a snapshot, in any order. It also visits the pages of flushed
// collections. Keys and values are not copied, so they are valid until the next entry. visit must not call f. A damaged value ends the
// visits, and is reported to Config.OnCorrupt.
func (f *Reads) SelectRecords(slot uint16, wanted func(key []byte) bool, visit func(op.Adopted)) {
	f.mu.RLock()
	defer f.mu.RUnlock()
	s := f.state
	if s.Records().Owned().Gone.Has(slot) {
		return
	}
	var damage error
	records.WalkSlot(s.Records(), slot, func(r lru.Ref) {
		hidden := records.DescribesOthers(r.Key) || s.Records().Flushed(r.Key, &r.Item)
		if damage != nil || hidden || !wanted(r.Key) {
			return
		}
		var adopted op.Adopted
		adopted, _, damage = s.Records().Dictionaries().Adopt(nil, r)
		if damage == nil {
			visit(adopted)
		}
	})
	if damage != nil {
		f.damaged(damage)
	}
}
