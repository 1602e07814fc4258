package groupop

import (
	"slices"

	"github.com/ringraft/ringraft/internal/op"
)

// Adopt puts records of a backup into a slot, with the versions that they had. They must be in the order of their
// versions. A record that was written here since keeps its value only if its version is higher: a restore is for
// slots that are empty.
type Adopt struct {
	OnSlot  uint16
	Records []op.Adopted
	// Last is set with the last records of the slot. All later versions there are then higher than any that was
	// given out before, also after the backup was made.
	Last bool
}

// needsCompression reports whether only a group that knows compression can take the record.
func needsCompression(r op.Adopted) bool { return r.Compressed || IsDictionary(r.Key) }

// EraBits is the binary logarithm of how many versions a slot can give out between two restores.
const EraBits = 40

const (
	// maxAnyKey is the length of the longest key of any record below the feature level Transfers: that of one attached to the longest key of
	// a client.
	maxAnyKey = op.MaxKey + op.AttachedHead
	// maxVersion is the highest version that JSON can show exactly.
	maxVersion = 1 << 53
)

func (Adopt) Code() op.Code     { return op.CodeAdopt }
func (o Adopt) NumSlots() int   { return max(len(o.Records), 1) }
func (o Adopt) Slot(int) uint16 { return o.OnSlot }
func (o Adopt) KeyAt(_ op.Hash, i int) []byte {
	if i >= len(o.Records) {
		return nil
	}
	return o.Records[i].Key
}

func (o Adopt) Check(l op.Limits) *op.Error {
	if slices.ContainsFunc(o.Records, func(r op.Adopted) bool { return r.Continued }) {
		return op.Invalid("flags", "only the records of a refill can be continued")
	}
	if slices.ContainsFunc(o.Records, needsCompression) {
		return op.Invalid("flags", "only the records of a refill can be compressed")
	}
	return o.check(l)
}

func (o Adopt) check(l op.Limits) *op.Error {
	if len(o.Records) > op.MaxKeys {
		return op.Invalid("records", "are %d; the limit is %d", len(o.Records), op.MaxKeys)
	}
	last := uint64(0)
	for _, r := range o.Records {
		switch {
		case IsDictionary(r.Key):
			continue
		case len(r.Key) == 0 || len(r.Key) > maxAnyKey && l.CheckKey(r.Key) != nil:
			return l.CheckKey(r.Key)
		case l.Hash.SlotOf(r.Key) != o.OnSlot:
			return op.Invalid("key", "%s is in slot %d, not in %d", op.Quoted(r.Key), l.Hash.SlotOf(r.Key), o.OnSlot)
		case op.KindOf(r.Key) == op.TermKind:
			return op.Invalid("key", "%s belongs to one group, and cannot be restored", op.Quoted(r.Key))
		case r.Version <= last:
			return op.Invalid("records", "are not in the order of their versions")
		case r.Version > maxVersion:
			return op.Invalid("version", "is %d; the limit is %d", r.Version, uint64(maxVersion))
		}
		last = r.Version
	}
	return nil
}

const (
	adoptProtected = 1
	adoptSticky    = 2
	adoptTree      = 4
	adoptContinued = 8
)

func (o Adopt) AppendTo(b []byte) []byte { // [slot, last, [[key, value, version, deadline, flags]…]]
	b = op.AppendArray(op.AppendBool(op.AppendUint(b, uint64(o.OnSlot)), o.Last), len(o.Records))
	for _, r := range o.Records {
		flags := uint64(0)
		if r.Protected {
			flags = adoptProtected
		}
		if r.Sticky {
			flags |= adoptSticky
		}
		if r.Tree {
			flags |= adoptTree
		}
		if r.Continued {
			flags |= adoptContinued
		}
		b = op.AppendValue(op.AppendBytes(op.AppendArray(b, 5), r.Key), r.Value, r.Compressed)
		b = op.AppendUint(op.AppendInt(op.AppendUint(b, r.Version), r.Deadline), flags)
	}
	return b
}

func decodeAdopt(r *op.Decoder) op.Op {
	o := Adopt{OnSlot: r.Slot("slot"), Last: r.Bool("last")}
	for range r.List("records", op.MaxKeys) {
		r.Tuple("record", 5)
		a := op.Adopted{Key: r.Bytes("key")}
		a.Value, a.Compressed = r.Value(a.Key)
		a.Version = r.Uint("version")
		a.Deadline = r.Int("deadline")
		flags := r.Uint("flags")
		a.Protected, a.Sticky, a.Tree = flags&adoptProtected != 0, flags&adoptSticky != 0, flags&adoptTree != 0
		a.Continued = flags&adoptContinued != 0
		if a.Compressed && (a.Tree || a.Continued) {
			r.Fail("flags: %#x do not fit a compressed value", flags)
		}
		o.Records = append(o.Records, a)
	}
	return o
}

func (o Adopt) Apply(s op.State) op.Result {
	stored := int64(0)
	for _, r := range o.Records {
		if IsDictionary(r.Key) { // the restore keeps them until its end
			continue
		}
		expired := r.Deadline != 0 && r.Deadline <= s.Now() && op.KindOf(r.Key) != op.GhostKind
		if expired && (!s.Switches().Compact || !r.HasPages()) { // pages go only with their root
			continue
		}
		s.Begin()
		s.Raise(o.OnSlot, r.Version-1)
		if _, _, err := s.Store(r.Key, r.Record); err != nil {
			return op.Fail(err)
		}
		stored++
	}
	if o.Last {
		s.RaiseEra(o.OnSlot, EraBits)
	}
	return op.Result{Number: stored}
}
