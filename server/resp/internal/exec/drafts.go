package exec

import (
	"bytes"
	"context"
	"errors"
	"runtime"
	"slices"

	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/txnop"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
	"github.com/ringraft/ringraft/transport/caller"
)

// This file sends the long strings of a transaction to their groups before the commit, see op.DraftString. The parts go one after the
// other, so the writes of other clients pass between them.

// maxExtents is how many extents an edit has at most. A log can hold twice as many.
const maxExtents = 1 << 19

var errDraftLost = op.Unavailable("a long string has expired on its way to its group")

// drafts are those of one commit.
type drafts struct {
	*Executor
	job  *Job
	sent []op.DraftString // each with the id and the version that its last part has returned
}

// needsDraft reports whether an operation is an edit for which it is better to send the whole string than its differences.
func needsDraft(o op.Op) bool {
	edit, isEdit := o.(op.Edit)
	if !isEdit {
		return false
	}
	size := txnop.WriteSize(o)
	return wire.IsLong(size) && (edit.Base == 0 || int64(size) > edit.Length/4) || len(edit.Extents) > maxExtents
}

// send replaces the long edits of a transaction by commits of drafts.
func (d *drafts) send(t *Tx, txn *txnop.Txn) *op.Error {
	if !t.limits.TakesLongValues() {
		return nil
	}
	for i, o := range txn.Then {
		if !needsDraft(o) {
			continue
		}
		edit := o.(op.Edit)
		d.sent = append(d.sent, op.DraftString{OnSlot: t.SlotHash().SlotOf(edit.Key), Length: edit.Length})
		draft := &d.sent[len(d.sent)-1]
		if err := d.fill(draft, t.byKey[string(edit.Key)], nonZeroBytes(edit)); err != nil {
			return err
		}
		txn.Compares = append(txn.Compares, op.Compare{Key: op.DraftKey(draft.OnSlot, draft.ID), Cond: HasVersion(draft.Base)})
		txn.Then[i] = op.CommitString{Key: edit.Key, ID: draft.ID, TTL: edit.TTL, Deadline: edit.Deadline, KeepTTL: edit.KeepTTL, Sticky: edit.Sticky}
	}
	return nil
}

// nonZeroBytes returns about how many bytes the string needs at least.
func nonZeroBytes(o op.Edit) (n int64) {
	for _, x := range o.Extents {
		for part := range slices.Chunk(x.Bytes, op.DraftPartBytes) { // Go cannot interrupt one count, see package longcopy
			n += int64(len(part) - bytes.Count(part, []byte{0}))
			if len(part) == op.DraftPartBytes {
				runtime.Gosched()
			}
		}
	}
	return min(n, o.Length)
}

// fill sends the string of an entry, but for the parts that have only zeros. size is the result of nonZeroBytes.
func (d *drafts) fill(draft *op.DraftString, e *entry, size int64) *op.Error {
	for at := 0; at < e.length(); at += op.DraftPartBytes {
		o := *draft
		o.At = int64(at)
		o.Part = e.part(at, min(at+op.DraftPartBytes, e.length()))
		switch {
		case e.tx.err != nil:
			return e.tx.err
		case d.abandoned(e.tx):
			return errOverdue()
		case o.ID == 0:
			o.Rest = max(size-int64(len(o.Part)), 0)
		case bytes.Count(o.Part, []byte{0}) == len(o.Part):
			continue
		}
		res := d.do(o)
		switch {
		case res.Unmet:
			return errDraftLost
		case res.Err.Is(op.ErrUnknownOutcome): // a draft alone has no effect
			return op.Unavailable("%v", res.Err)
		case res.Err != nil:
			return res.Err
		}
		draft.ID = uint64(res.Number)
		draft.Base = res.Version
	}
	return nil
}

// abandoned reports whether the client has left, or the node that has forwarded the job will run it itself.
func (d *drafts) abandoned(t *Tx) bool {
	err := d.job.whole.Err()
	return errors.Is(err, context.Canceled) || err != nil && len(t.forwarding.storedReceipts()) > 0
}

// part returns the bytes of the string from a position on and before another.
func (e *entry) part(from, to int) []byte {
	if !e.inParts() {
		return e.Value[from:to]
	}
	part := make([]byte, to-from)
	e.readPart(from, part)
	return part
}

// discard frees the memory of drafts that were not committed. If that fails, they expire.
func (d *drafts) discard() {
	for _, draft := range d.sent {
		if draft.ID != 0 {
			draft.Discard = true
			d.do(draft)
		}
	}
}

func (d *drafts) do(o op.DraftString) op.Result {
	ctx, cancel := context.WithTimeout(d.ctx, d.cfg.Timeout)
	defer cancel()
	return d.cfg.Cluster.Do(ctx, o, caller.Options{User: access.System})
}
