package op

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/ringraft/ringraft/internal/data/collection"
	"github.com/ringraft/ringraft/internal/data/tree"
	"github.com/ringraft/ringraft/internal/sys/timeshift"
)

// A hash whose fields all expire has two deadlines: that of its last field, and perhaps its own, from EXPIRE. Its record has the earlier
// one. With the switch Routine, the label of its tree has both, in group time. Without a label, a deadline that equals the last
// field's counts as the field's.

// The numbers of such a label.
const (
	labelOwn = iota
	labelLastField
)

func (r Record) label() tree.Label {
	if !r.isCollection() || len(r.Value) < TreeHead {
		return tree.Label{}
	}
	return tree.LabelOf(r.Value[TreeHead:])
}

// EndsWithFields reports whether r is a hash with two deadlines.
func (r Record) EndsWithFields() bool { return r.label()[labelLastField] != 0 }

// FieldsMayExpire reports whether the root of a collection is that of a hash with a deadline in some field. It reads no page, so it is
// also true of a hash that was last written before the setting DensePages.
func FieldsMayExpire(root []byte) bool {
	return len(root) > TreeHead && collection.Type(root[0]) == collection.Hash && tree.Unflagged(root[TreeHead:])
}

// FirstFieldDeadline returns the earliest deadline among the fields of the hash at key, even if it has passed. root is the record there.
// The result is 0 if no field has a deadline, or root is no hash.
func FirstFieldDeadline(v View, key []byte, root Record) int64 {
	if !root.isCollection() || len(root.Value) < TreeHead || collection.Type(root.Value[0]) != collection.Hash {
		return 0
	}
	t, _ := openTree(root, &pages{lookup: v.Lookup, slot: v.SlotHash().SlotOf(key)})
	call := collection.Call{Tree: t.Tree}
	return call.NextEnd()
}

// OwnDeadline returns the deadline that a client has given the key, or 0. It is in the same clock as r.Deadline.
func (r Record) OwnDeadline() int64 {
	switch l := r.label(); {
	case l[labelLastField] == 0:
		return r.Deadline
	case l[labelOwn] == 0:
		return 0
	default:
		return r.Deadline + max(l[labelOwn]-l[labelLastField], 0)
	}
}

// WithOwnDeadline returns a copy of a hash that ends with its fields, with another deadline of its own.
func (r Record) WithOwnDeadline(deadline int64) Record {
	return r.withDeadlines(deadline, r.label()[labelLastField])
}

func (r Record) withDeadlines(own, lastField int64) Record {
	r.Value = tree.AppendLabeled(slices.Clip(r.Value[:TreeHead]), r.Value[TreeHead:], tree.Label{labelOwn: own, labelLastField: lastField})
	r.Deadline = min(cmp.Or(own, lastField), lastField)
	return r
}

// ownDeadline is rec.OwnDeadline for an open collection, which is also right without a label. Call it before the command runs.
func (t *treeRecord) ownDeadline(rec *Record, call *collection.Call) int64 {
	if rec.Deadline == 0 || rec.EndsWithFields() {
		return rec.OwnDeadline()
	}
	if rec.Deadline == t.lastEnd(call) {
		return 0
	}
	return rec.Deadline
}

// record returns the root of a changed collection. own is its own deadline.
func (t *treeRecord) record(call *collection.Call, own int64) Record {
	next := Record{Value: t.encode(), Deadline: own, Protected: true, Tree: true}
	lastField := t.lastEnd(call)
	if lastField != 0 && call.Routine {
		return next.withDeadlines(own, lastField)
	}
	next.Deadline = cmp.Or(own, lastField)
	return next
}

// ShiftCollection adds so many ms to the times in a collection. It changes the root in next, and returns the changes of its pages.
func ShiftCollection(next *Record, old Record, slot uint16, by int64, lookup func(key []byte) (Record, bool)) (effects []Effect) {
	p := pages{lookup: lookup, slot: slot}
	t, ok := openTree(old, &p)
	if !ok {
		return nil
	}
	call := collection.Call{Tree: t.Tree, Type: t.kind}
	changed := call.ShiftTimes(by)
	if changed {
		next.Value = bytes.Clone(t.encode())
	}
	if changed && old.EndsWithFields() {
		label := old.label()
		*next = next.withDeadlines(timeshift.Add(label[labelOwn], by), timeshift.Add(label[labelLastField], by))
	}
	for _, d := range p.drafts {
		page := Record{Value: bytes.Clone(d.page), Protected: true}
		effects = append(effects, Effect{Key: bytes.Clone(p.key(d.number)), Removes: d.page == nil, Record: page})
	}
	return effects
}
