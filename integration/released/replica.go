package released

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/hashicorp/raft"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/raftfsm"
	"github.com/ringraft/ringraft/shard/storage"
)

// Contents is what the directories of a cluster hold.
type Contents struct {
	// Text lists each replica's log and snapshot. For all but the meta group, it also lists the records in the snapshot, those that
	// differ after the log, and the digests. These cover sessions, transactions and settings, too.
	Text string
	// Snapshots is what the snapshots hold. Logs is what the entries after them write.
	Snapshots, Logs Kinds
	// Digests are those of each group, by index.
	Digests map[uint64]map[uint64]uint64
}

// Read opens the directories in dir, restores each replica's snapshot, and applies its log. The directories can change, as at the start
// of a node.
func Read(dir string) (Contents, error) {
	r := reading{Contents: Contents{Snapshots: Kinds{}, Logs: Kinds{}, Digests: map[uint64]map[uint64]uint64{}}}
	for _, node := range Nodes() {
		if err := r.node(filepath.Join(dir, node), node); err != nil {
			return Contents{}, err
		}
	}
	r.Text = r.text.String()
	return r.Contents, nil
}

type reading struct {
	Contents
	text strings.Builder
	hash op.Hash // of the cluster
}

func (r *reading) say(format string, args ...any) { fmt.Fprintf(&r.text, format+"\n", args...) }

func (r *reading) node(path, node string) error {
	d, err := storage.Open(path, storage.Config{Node: node})
	if err != nil {
		return err
	}
	ids, err := d.Stored()
	for _, id := range ids {
		r.say("%s, replica %s", node, id)
		if replicaErr := r.replica(d, id); replicaErr != nil {
			err = errors.Join(err, fmt.Errorf("%s, replica %s: %w", node, id, replicaErr))
		}
	}
	return errors.Join(err, d.Close())
}

func (r *reading) replica(d *storage.Dir, id storage.ReplicaID) error {
	replica, err := d.OpenReplica(id.Group, id.Generation)
	if err != nil {
		return err
	}
	term, err := replica.Stable.GetUint64([]byte("CurrentTerm"))
	if err != nil {
		return err
	}
	index, snapshot, err := newestSnapshot(replica.Snapshots)
	if err != nil {
		return err
	}
	entries, err := entriesOf(replica.Logs)
	if err != nil {
		return err
	}
	log := sha256.New()
	for _, e := range entries {
		fmt.Fprintf(log, "%d %d %d %x\n", e.Index, e.Term, e.Type, e.Data)
	}
	entries = slices.DeleteFunc(entries, func(e *raft.Log) bool { return e.Index <= index })
	r.say("  term %d, snapshot %s at %d, %d entries after it, log %.8x", term, short(snapshot), index, len(entries), log.Sum(nil))
	if id.Group == 0 {
		r.Snapshots["meta group"] = r.Snapshots["meta group"] || index > 0
		r.Logs["meta group"] = r.Logs["meta group"] || len(entries) > 0
		return nil
	}
	return r.replay(id.Group, index, snapshot, entries)
}

func (r *reading) replay(group, index uint64, snapshot []byte, entries []*raft.Log) error {
	fsm := raftfsm.New(raftfsm.Config{})
	if err := cmp.Or(r.Snapshots.AddSnapshot(snapshot), fsm.Restore(io.NopCloser(bytes.NewReader(snapshot)))); err != nil {
		return err
	}
	r.hash = hashOf(snapshot)
	first, err := recordsOf(fsm)
	if err != nil {
		return err
	}
	r.state("in the snapshot", fsm, nil, first)
	r.Snapshots.noteFull(fsm)
	r.Digests[group] = map[uint64]uint64{index: fsm.Mark().Digest}
	records := first
	for _, e := range entries {
		isCommand := e.Type == raft.LogCommand
		if isCommand {
			halted, _ := fsm.Apply(e).(error)
			err = cmp.Or(halted, r.Logs.addEntry(e.Data))
		}
		if err == nil && isCommand && len(snapshot) <= smallState {
			records, err = r.noteChanges(fsm, records)
		}
		if err != nil {
			return fmt.Errorf("entry %d: %w", e.Index, err)
		}
		r.Digests[group][e.Index] = fsm.Mark().Digest
	}
	records, err = r.noteChanges(fsm, records)
	r.state("after the log", fsm, first, records)
	r.Logs.noteFull(fsm)
	return err
}

// noteFull adds the kind "full group" if a tenth of the group's limit is free at most.
func (k Kinds) noteFull(fsm *raftfsm.FSM) {
	stats := fsm.Stats()
	limit := stats.Settings.MaxBytes
	if limit > 0 && stats.Bytes >= limit-limit/10 {
		k["full group"] = true
	}
}

// smallState is the size in bytes up to which a state is compared after each entry. That finds the records that last for moments.
const smallState = 16 << 20

// noteChanges adds the kinds of the records that differ from before, and returns all records.
func (r *reading) noteChanges(fsm *raftfsm.FSM, before map[string]op.Adopted) (map[string]op.Adopted, error) {
	after, err := recordsOf(fsm)
	for key, record := range after {
		if old, found := before[key]; !found || old.Version != record.Version || !bytes.Equal(old.Value, record.Value) {
			r.Logs.addRecord(record)
		}
	}
	return after, err
}

// mostListed is the number of records beyond which only the digest covers the pages.
const mostListed = 2000

// state lists the records that differ from before.
func (r *reading) state(when string, fsm *raftfsm.FSM, before, records map[string]op.Adopted) {
	s := fsm.Stats()
	r.say("  %s: digest %016x, %d records, %d sessions, %d locked keys, max-bytes %d", when, fsm.Mark().Digest, len(records), s.Sessions, s.Locks, s.Settings.MaxBytes)
	for _, key := range slices.Sorted(maps.Keys(records)) {
		if len(records) > mostListed && op.KindOf(records[key].Key) == op.PageKind {
			continue
		}
		if old, found := before[key]; !found || describe(old, r.hash) != describe(records[key], r.hash) {
			r.say("    %s", describe(records[key], r.hash))
		}
	}
}

func describe(r op.Adopted, hash op.Hash) string {
	name := r.Key
	if op.KindOf(r.Key) != op.ValueKind {
		name = r.Key[len(op.AttachedKey(0, op.MediaKind, nil)):]
	}
	text := fmt.Sprintf("%s = %s, slot %d, version %d, %s", short(name), short(r.Value), hash.SlotOf(r.Key), r.Version, strings.Join(kindsOf(r), " "))
	if r.Deadline != 0 {
		text += fmt.Sprint(" ", r.Deadline)
	}
	return text
}

// short returns short text in quotes, and the size and a hash of anything else.
func short(b []byte) string {
	if len(b) <= 60 && !slices.ContainsFunc(b, func(c byte) bool { return c < ' ' || c > '~' }) {
		return fmt.Sprintf("%q", b)
	}
	return fmt.Sprintf("<%d bytes %.6x>", len(b), sha256.Sum256(b))
}

func newestSnapshot(store raft.SnapshotStore) (index uint64, snapshot []byte, err error) {
	all, err := store.List()
	if err != nil || len(all) == 0 {
		return 0, nil, err
	}
	_, file, err := store.Open(all[0].ID)
	if err != nil {
		return 0, nil, err
	}
	defer file.Close()
	snapshot, err = io.ReadAll(file)
	return all[0].Index, snapshot, err
}

func entriesOf(logs raft.LogStore) (entries []*raft.Log, err error) {
	first, firstErr := logs.FirstIndex()
	last, err := logs.LastIndex()
	for i := max(first, 1); i <= last && err == nil; i++ {
		entries = append(entries, new(raft.Log))
		err = logs.GetLog(i, entries[len(entries)-1])
	}
	return entries, cmp.Or(firstErr, err)
}

// recordsOf returns all records of a state, by key.
func recordsOf(fsm *raftfsm.FSM) (map[string]op.Adopted, error) {
	state, err := fsm.Snapshots().Capture()
	if err != nil {
		return nil, err
	}
	defer state.Release()
	var sink memorySink
	if err := state.Persist(&sink); err != nil {
		return nil, err
	}
	all := map[string]op.Adopted{}
	_, err = raftfsm.Read(&sink, func(_ uint16, records []op.Adopted) error {
		for _, r := range records {
			r.Key, r.Value = bytes.Clone(r.Key), bytes.Clone(r.Value)
			all[string(r.Key)] = r
		}
		return nil
	})
	return all, err
}

type memorySink struct{ bytes.Buffer }

func (*memorySink) ID() string    { return "" }
func (*memorySink) Cancel() error { return nil }
func (*memorySink) Close() error  { return nil }
