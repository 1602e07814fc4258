package consensus

import (
	"errors"
	"fmt"
	"io"

	"github.com/hashicorp/raft"

	"github.com/ringraft/ringraft/shard/storage"
)

// A group can begin with a state. Then each of its first replicas gets the same snapshot, before it is opened.

// Seed is a replica that begins with a state.
type Seed struct {
	Group, Generation uint64
	Members           Members // of the group
	Index             uint64  // the last one that the snapshot shows
	// BeginsAgain says that the group has had earlier generations, whose leaders may still run. Leases, read indexes and the roster name
	// a leader only by its term. So the terms then begin behind all of theirs.
	BeginsAgain bool
	// Dormant is set if the replica does not load the snapshot, see dormant.go.
	Dormant *Dormancy
}

// termsPerGeneration is more elections than a group can hold between two cluster maps.
const termsPerGeneration = 1 << 24

// firstTerm returns that of a group which begins again in a generation. Replicas that join it later have higher generations.
func firstTerm(generation uint64) uint64 { return generation * termsPerGeneration }

// Store stores the snapshot of a replica that does not run. If it is interrupted, it can be repeated.
func (s Seed) Store(store Store, snapshot io.Reader) error {
	st, err := store.OpenReplica(s.Group, s.Generation)
	if err != nil {
		return fmt.Errorf("create a replica of group %d: %w", s.Group, err)
	}
	if err = errors.Join(s.write(st, snapshot), st.Close()); err != nil {
		return fmt.Errorf("store the first state of group %d: %w", s.Group, err)
	}
	return store.MarkBorn(s.Group, s.Generation)
}

func (s Seed) write(st *storage.Replica, snapshot io.Reader) error {
	term, _, err := stateOf(st)
	if err != nil {
		return err
	}
	term = max(term, 1)
	if s.BeginsAgain {
		term = max(term, firstTerm(s.Generation))
	}
	if s.Dormant != nil {
		if err := storeDormancy(st, s.Index, *s.Dormant); err != nil {
			return err
		}
	}
	sink, err := st.Snapshots.Create(raft.SnapshotVersionMax, s.Index, term, s.Members.configuration(s.Group), s.Index, addressBook{})
	if err != nil {
		return err
	}
	if _, err := io.Copy(sink, snapshot); err != nil {
		return errors.Join(err, sink.Cancel())
	}
	return errors.Join(sink.Close(), st.Stable.SetUint64([]byte(keyTerm), term))
}

// addressBook is what Raft's snapshots need of a transport, for the peers in the form of older versions of Raft.
type addressBook struct{ raft.Transport }

func (addressBook) EncodePeer(_ raft.ServerID, address raft.ServerAddress) []byte {
	return []byte(address)
}

// ErrCompacted means that the log no longer has the entries that were asked for.
var ErrCompacted = errors.New("the log no longer has these entries")

// Entries calls visit with the commands that were applied after an index, until it returns false.
func (r *Replica) Entries(after uint64, visit func(index uint64, command []byte) (more bool)) error {
	whole := func(index uint64, entry *raft.Log) (*io.LimitedReader, error) {
		return nil, r.logs.GetLog(index, entry)
	}
	return r.visitCommands(after, whole, func(index uint64, command []byte, _ *io.LimitedReader) bool { return visit(index, command) })
}

// entryOpener reads an entry, or its first bytes.
type entryOpener func(index uint64, entry *raft.Log) (rest *io.LimitedReader, err error)

func (r *Replica) visitCommands(after uint64, open entryOpener, visit func(uint64, []byte, *io.LimitedReader) bool) error {
	first, err := r.logs.FirstIndex()
	if err != nil {
		return err
	}
	if first > after+1 {
		return ErrCompacted
	}
	for i := after + 1; i <= r.Reached(); i++ {
		var entry raft.Log
		rest, err := open(i, &entry)
		if err != nil {
			return errors.Join(ErrCompacted, err)
		}
		if entry.Type == raft.LogCommand && !visit(i, entry.Data, rest) {
			return nil
		}
	}
	return nil
}

// KeepAfter keeps the entries behind an index in the log for some minutes. Each call replaces the one before.
func (r *Replica) KeepAfter(index uint64) { r.logs.transfers.begin("", index, nil) }
