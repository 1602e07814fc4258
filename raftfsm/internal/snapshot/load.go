package snapshot

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"sync/atomic"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/lru"
	"github.com/ringraft/ringraft/raftfsm/internal/digest"
	"github.com/ringraft/ringraft/raftfsm/internal/ownership"
	"github.com/ringraft/ringraft/raftfsm/internal/records"
	"github.com/ringraft/ringraft/raftfsm/internal/sessions"
	"github.com/ringraft/ringraft/raftfsm/internal/snapfile"
	"github.com/ringraft/ringraft/raftfsm/internal/state"
)

// Load reads a snapshot to its end, and checks all of it. It builds the state only if fits accepts the header. Otherwise the state is nil.
// memory is as in [records.Config]. incoming is told the bytes that the records will take.
func Load(source io.Reader, memory lru.Memory, incoming *atomic.Int64, fits func(snapfile.Header) bool) (*state.State, snapfile.Header, error) {
	r := restorer{frames: snapfile.NewReader(source), memory: memory, incoming: incoming, fits: fits}
	err := r.whole()
	if err != nil || !r.loads {
		return nil, r.header, err
	}
	return r.state, r.header, nil
}

// restorer builds a state from a snapshot.
type restorer struct {
	frames   *snapfile.Reader
	memory   lru.Memory
	incoming *atomic.Int64
	fits     func(snapfile.Header) bool

	header  snapfile.Header
	rules   snapfile.RulesHead
	count   snapfile.Tally
	loads   bool // the records; otherwise it only checks them
	state   *state.State
	records *records.Table // those of state
}

// whole reads all of a snapshot.
func (r *restorer) whole() error {
	if err := r.restore(); err != nil {
		return err
	}
	if r.frames.Format == snapfile.FormatStaged || r.rules.Staged {
		var head state.RestoreHead
		if err := r.frames.Fields(&head); err != nil {
			return err
		}
		staged := restorer{frames: snapfile.NewReader(r.frames.Rest()), memory: r.memory, incoming: r.incoming, fits: func(snapfile.Header) bool { return r.loads }}
		if err := staged.restore(); err != nil {
			return err
		}
		r.state.Restore().Resume(head, staged.state)
	}
	return r.frames.End()
}

func (r *restorer) restore() error {
	if err := r.head(); err != nil {
		return err
	}
	r.loads = r.fits(r.header)
	if !r.loads {
		return r.check()
	}
	r.incoming.Add(r.header.Bytes)
	if err := r.loader().Fill(r.header.Stamp, r.items); err != nil {
		return err
	}
	sum := r.count.Sum
	return errors.Join(r.finish(), r.loader().Finish(sum))
}

func (r *restorer) loader() records.Loader { return records.NewLoader(r.records, r.rules.Unclassified) }

// check reads all behind the head, and keeps no records.
func (r *restorer) check() error {
	for _, err := range r.items {
		if err != nil {
			return err
		}
	}
	return r.finish()
}

// head reads all in front of the first block. It makes a state without records.
func (r *restorer) head() error {
	if err := r.frames.Preamble(); err != nil {
		return err
	}
	if err := r.frames.Fields(&r.header); err != nil {
		return fmt.Errorf("header: %w", err)
	}
	if err := r.header.Check(); err != nil {
		return fmt.Errorf("header: %w", err)
	}
	r.count.Hash = r.frames.Hash
	r.state = state.New(records.Config{Hash: r.frames.Hash, Settings: r.header.Settings(), Time: r.header.Time, Memory: r.memory})
	r.records = r.state.Records()
	r.state.Sessions().SkipIDs(r.header.Opened)
	if r.frames.Format < snapfile.FormatOwned {
		return nil
	}
	var o ownership.Slots
	if err := errors.Join(r.frames.Fields(&o), o.Check()); err != nil {
		return fmt.Errorf("ownership: %w", err)
	}
	r.records.SetOwned(o)
	r.count.Sum += o.Term()
	if r.frames.Format < snapfile.FormatRules {
		return nil
	}
	if err := r.readRules(); err != nil {
		return fmt.Errorf("rules: %w", err)
	}
	return nil
}

func (r *restorer) readRules() error {
	if err := r.frames.Fields(&r.rules); err != nil {
		return err
	}
	encoded, err := r.frames.Frame(snapfile.MaxRules)
	if err != nil {
		return err
	}
	settings := *r.records.Settings()
	settings.Rules = op.GroupRules(encoded)
	if _, _, err := settings.Rules.Decode(); err != nil {
		return err
	}
	r.records.SetSettings(settings)
	r.count.Rules = digest.RulesTerm(records.HashRules(settings.Rules), r.rules.Unclassified)
	return nil
}

// blocks takes the next n blocks, of at most limit bytes each.
func (r *restorer) blocks(n, limit uint64, take func(encoded []byte) error) error {
	for range n {
		encoded, err := r.frames.Frame(limit)
		if err != nil {
			return err
		}
		if err := take(encoded); err != nil {
			return r.frames.InBlock(err)
		}
	}
	return nil
}

// items yields the records of all slots, on their way to lru.
func (r *restorer) items(yield func(lru.Ref, error) bool) {
	more := true
	for range r.header.Slots {
		b, err := r.frames.ReadBlock(snapfile.BlockHead+uint64(r.header.Bytes), &r.count, func(b *snapfile.Block) bool {
			r.loader().Count(b.Slot, b.Key, &b.Item)
			more = yield(lru.Ref{Slot: b.Slot, Key: b.Key, Item: b.Item}, nil)
			return more
		})
		if err != nil {
			if more {
				yield(lru.Ref{}, err)
			}
			return
		}
		r.loader().SetVersion(b.Slot, b.Version)
	}
}

func (r *restorer) session(encoded []byte) error {
	if r.frames.Format == snapfile.FormatOldest {
		encoded = sessions.FromFormat4(encoded)
	}
	x, err := r.count.AddSession(encoded)
	if err == nil {
		err = x.CheckAgainst(r.header.Opened, r.header.Time)
	}
	if err != nil {
		return err
	}
	r.state.Sessions().Add(x)
	return nil
}

func (r *restorer) txn(encoded []byte) error {
	record, err := r.count.AddTxn(bytes.Clone(encoded))
	if err != nil {
		return err
	}
	for _, key := range record.Locks {
		if r.state.Locked(key) {
			return fmt.Errorf("key %q is locked twice", key)
		}
	}
	r.state.Txns().Put(record)
	return nil
}

// finish reads all behind the slots, and compares the trailer with what was read.
func (r *restorer) finish() error {
	if err := r.blocks(r.header.Sessions, uint64(r.header.SessionBytes), r.session); err != nil {
		return err
	}
	if err := r.blocks(r.header.Txns, uint64(r.header.TxnBytes), r.txn); err != nil {
		return err
	}
	if err := r.state.CheckDictionaries(); err != nil {
		return err
	}
	whole := r.frames.Checksum()
	var t snapfile.Trailer
	if err := r.frames.Fields(&t); err != nil {
		return fmt.Errorf("trailer: %w", err)
	}
	if t.Checksum != whole {
		return fmt.Errorf("trailer: the bytes before it have checksum %016x, want %016x", whole, t.Checksum)
	}
	if t.Records != r.header.Records {
		return fmt.Errorf("trailer: %d records, the header says %d", t.Records, r.header.Records)
	}
	return r.header.Verify(r.count, t.Digest)
}
