package exec

import (
	"bytes"
	"context"
	"encoding/binary"
	"time"

	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/transport/caller"
)

// A job that another node has forwarded stores its results in its own commit, in a receipt. If the answer is lost, the sender reads the
// receipt, or else writes one without results: a fence. Both commits compare the receipt's version, so only one of them succeeds.
//
// A sender reuses the key of a receipt for one job after the other, with growing sequence numbers.

const (
	// ReceiptTime is how long a receipt lasts.
	ReceiptTime = time.Minute
	// maxTransit is how old a job may be when it writes, including the difference of clocks.
	maxTransit = 10 * time.Second
	// fenceTime is how long a fence lasts. It outlives each commit that has found the receipt absent, even that of a suspended node.
	fenceTime = time.Hour
	// MaxReceipt is how many bytes a receipt may have.
	MaxReceipt = 16 << 10
	// maxForwardedMessages is how many bytes a forwarded job may publish. So they always fit into its commit.
	maxForwardedMessages = maxLogged / 4

	sequenceBytes = 8
)

// errDeclined ends a forwarded job without effect. Its sender runs it instead.
var errDeclined = op.Invalid("job", "must run at the node of its client")

// Receipt identifies a forwarded job.
type Receipt struct {
	Key      []byte `codec:"key"`
	Sequence uint64 `codec:"sequence"`
	Sent     int64  `codec:"sent"` // ms since the Unix epoch, at the sender
}

// Header returns the beginning of the receipt's value. The results follow.
func (r Receipt) Header() []byte { return binary.BigEndian.AppendUint64(nil, r.Sequence) }

func (r Receipt) deadline() int64 { return r.Sent + ReceiptTime.Milliseconds() }

// storedReceipt is the record at the key of a receipt. Its times are those of the group.
type storedReceipt struct {
	sequence      uint64 // 0: there is none
	results       []byte
	now, deadline int64
}

// Forwarding has what a transaction needs for the jobs that other nodes have forwarded.
type Forwarding struct {
	tx         *Tx
	receipts   []op.Set // no rollback takes them back
	confinedTo uint64   // the group of the running unit, or 0
}

func (f *Forwarding) storedReceipts() []op.Set { return f.receipts }
func (f *Forwarding) isConfined() bool         { return f.confinedTo != 0 }

func (f *Forwarding) loadReceipt(key []byte) storedReceipt {
	e := f.tx.loader.loadWith(key, cheapValue)
	f.tx.values.load(e)
	stored := storedReceipt{now: f.tx.Now() + e.shift, deadline: shifted(e.Deadline, e.shift)}
	if len(e.Value) >= sequenceBytes {
		stored.sequence = binary.BigEndian.Uint64(e.Value)
		stored.results = e.Value[sequenceBytes:]
	}
	return stored
}

// storeReceipt replaces what an earlier unit has stored at key.
func (f *Forwarding) storeReceipt(key, value []byte, deadline int64) {
	set := op.Set{Key: key, Value: value, TTL: ReceiptTime.Milliseconds(), Deadline: deadline, Rationed: true}
	last := len(f.receipts) - 1
	if last >= 0 && bytes.Equal(f.receipts[last].Key, key) {
		f.receipts = f.receipts[:last]
	}
	f.receipts = append(f.receipts, set)
	f.tx.writeSet.countOther()
}

// Decline ends the run. The running unit fails with a refusal.
func (f *Forwarding) Decline() { f.tx.fail(errDeclined) }

// Confine declines the running unit as soon as it uses a key outside a group.
func (f *Forwarding) Confine(group uint64) { f.confinedTo = group }

func (f *Forwarding) checkConfinement(key []byte) {
	if f.confinedTo != 0 && f.tx.source.groupOfKey(key) != f.confinedTo {
		f.Decline()
	}
}

// PutReceipt adds a receipt to the commit, or declines. value begins with the Header. The unit must not roll back afterwards.
func (f *Forwarding) PutReceipt(r Receipt, value []byte) {
	stored := f.loadReceipt(r.Key)
	age := time.Duration(stored.now-r.Sent) * time.Millisecond
	if stored.sequence >= r.Sequence || age.Abs() > maxTransit || len(value) > min(MaxReceipt, f.tx.limits.MaxValue) {
		f.Decline()
		return
	}
	f.storeReceipt(r.Key, value, max(r.deadline(), stored.deadline))
}

// Resolve returns the results in a receipt. If there are none, the job has had no effect, and never will. After an error, its outcome
// is unknown.
func (x *Executor) Resolve(r Receipt, seen *caller.Seen) (results []byte, err *op.Error) {
	ctx, cancel := context.WithTimeout(x.ctx, x.cfg.Timeout)
	defer cancel()
	var stored storedReceipt
	run := func(t *Tx, _ int) bool {
		stored = t.forwarding.loadReceipt(r.Key)
		if stored.sequence < r.Sequence {
			t.forwarding.storeReceipt(r.Key, r.Header(), max(stored.now, r.Sent)+fenceTime.Milliseconds())
		}
		return false
	}
	_, err = x.Do(ctx, &Job{Units: 1, Run: run, Keys: [][]byte{r.Key}, User: access.System, Seen: seen})
	switch {
	case err != nil:
		return nil, op.UnknownOutcome("the group's leader did not answer: %v", err)
	case stored.sequence == r.Sequence:
		return stored.results, nil
	case max(stored.now, x.cfg.Clock()) >= r.deadline():
		return nil, op.UnknownOutcome("the group's leader did not answer, and its receipt may have expired")
	}
	return nil, nil
}

// Channel is where a forwarded job has published.
type Channel struct {
	Shard bool   `codec:"shard,omitempty"`
	Name  []byte `codec:"name"`
}

// AwaitMessages waits until the messages of a forwarded job have arrived.
func (x *Executor) AwaitMessages(commit op.GroupIndex, channels []Channel) {
	messages := make([]Message, len(channels))
	for i, c := range channels {
		messages[i] = Message{Shard: c.Shard, Channel: c.Name}
	}
	x.cfg.Log.AwaitCommit(x.ctx, commit, messages)
}
