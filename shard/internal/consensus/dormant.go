package consensus

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/ringraft/ringraft/shard/storage"
)

// A dormant replica stores the log and votes, but has not loaded the state that it was seeded with, because its node has no room for that.
// It applies nothing and serves nobody. It can win an election, since its log may be the longest, and must then hand over.
//
// It wakes when it installs a snapshot of the leader. Raft then applies the entries behind that snapshot again. The replica is dormant as
// long as its newest snapshot is the seed, so a crash needs no repair. See docs/decisions/0048-splits.md.
//
// A cold replica is dormant too, but as a lasting role: see cold.go.

// keyDormant is the key in Raft's stable store for the index of the seed and a Dormancy, eight bytes each.
const keyDormant = "Dormant"

// Dormancy describes the state that a dormant replica has not loaded.
type Dormancy struct {
	Copy  uint64 // tells seeds apart
	Bytes int64  // of the state
}

var errDormant = errors.New("the node has no room for the state of the group yet")

func storeDormancy(st *storage.Replica, seed uint64, d Dormancy) error {
	var value []byte
	for _, field := range []uint64{seed, d.Copy, uint64(d.Bytes)} {
		value = binary.BigEndian.AppendUint64(value, field)
	}
	return st.Stable.Set([]byte(keyDormant), value)
}

// loadDormancy returns nil unless the replica is dormant.
func loadDormancy(st *storage.Replica) (*Dormancy, error) {
	value, err := st.Stable.Get([]byte(keyDormant))
	if err != nil && err.Error() != "not found" { // Raft's interface has no sentinel
		return nil, err
	}
	if len(value) < 24 {
		return nil, nil
	}
	metas, err := st.Snapshots.List()
	if err != nil || len(metas) == 0 || metas[0].Index != binary.BigEndian.Uint64(value) {
		return nil, err
	}
	return &Dormancy{Copy: binary.BigEndian.Uint64(value[8:]), Bytes: int64(binary.BigEndian.Uint64(value[16:]))}, nil
}

// Dormant returns nil unless the replica is dormant.
func (r *Replica) Dormant() *Dormancy { return r.dormant.Load() }

// LeadsDormant reports whether the replica is dormant and has won an election.
func (r *Replica) LeadsDormant() bool { return r.Dormant() != nil && r.leadership.actingTerm() != 0 }

// AcceptSnapshots lets a dormant replica install the leader's snapshots from now on.
func (r *Replica) AcceptSnapshots() { r.mayWake.Store(true) }

func (r *Replica) refusesSnapshots() bool {
	return r.Dormant() != nil && !r.Cold() && !r.mayWake.Load()
}

// LoadSeedAtNextStart ends the dormancy without a leader. The replica must be opened again.
func (r *Replica) LoadSeedAtNextStart() error { return storeDormancy(r.store, 0, Dormancy{}) }

// StayDormantAtNextStart makes the present snapshot a seed without an id. The replica must be opened again.
func (r *Replica) StayDormantAtNextStart() error {
	metas, err := r.store.Snapshots.List()
	if err != nil {
		return err
	}
	if len(metas) == 0 {
		return errors.New("the replica has no snapshot")
	}
	return storeDormancy(r.store, metas[0].Index, Dormancy{Bytes: r.compactor.stateSize()})
}

// wakeups sends the leader's snapshot to dormant replicas. It serves one at a time, because a replica stores no entries meanwhile.
type wakeups struct {
	*instance

	mu      sync.Mutex
	to      raft.ServerID // the last one that has asked
	term    uint64
	pending bool      // Raft has not been made to send yet
	sending bool      // the snapshot is on its way
	active  time.Time // of the last change
}

// wakeupPause is the time after a wakeup in which no other begins. The replica catches up in it, and may repeat its request.
const wakeupPause = 2 * time.Second

// Wake sends the dormant replica on a node a snapshot, in the background. Ask again if that fails.
func (r *Replica) Wake(node string) error {
	term := r.leadership.readyTerm()
	voters := r.voters()
	i := slices.IndexFunc(voters, func(s raft.Server) bool { return nodeOf(s.ID) == node })
	switch {
	case term == 0:
		return ErrNotLeader
	case i < 0:
		return fmt.Errorf("node %s has no vote in group %d", node, r.group)
	case !r.wakeups.snapshotWakes():
		r.Snapshot()
		return errors.New("the leader has no current snapshot yet")
	case !r.wakeups.begin(voters[i].ID, term):
		return errors.New("another replica is getting a snapshot")
	}
	r.nudge()
	return nil
}

// snapshotWakes reports whether the newest snapshot suits a dormant replica. It must have the present members: Raft takes these from a
// snapshot, and does not look again at the entries that it has.
func (w *wakeups) snapshotWakes() bool {
	if !w.large.MaySnapshot() || w.large.SnapshotOutdated() {
		return false
	}
	metas, err := w.store.Snapshots.List()
	members := w.raft.GetConfiguration()
	if err != nil || len(metas) == 0 || members.Error() != nil {
		return false
	}
	return slices.Equal(metas[0].Configuration.Servers, members.Configuration().Servers)
}

func (w *wakeups) begin(to raft.ServerID, term uint64) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.sending || time.Since(w.active) < wakeupPause {
		return false
	}
	w.to = to
	w.term = term
	w.pending = true
	w.active = time.Now()
	return true
}

// take reports once that a follower waits for a snapshot.
func (w *wakeups) take(id raft.ServerID, term uint64) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.pending || w.to != id || w.term != term {
		return false
	}
	w.pending = false
	w.active = time.Now()
	return true
}

// note notes that a snapshot for a follower begins or has ended. It reports whether that follower had asked for one.
func (w *wakeups) note(id raft.ServerID, sending bool) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.to != id {
		return false
	}
	w.sending = sending
	w.active = time.Now()
	return true
}

// answerForDormant answers an append in place of a follower that waits for a snapshot. The answer says that its log is empty. A seeded
// group's log does not begin at 1, so Raft sends its snapshot.
func (w *wakeups) answerForDormant(id raft.ServerID, request *raft.AppendEntriesRequest, answer *raft.AppendEntriesResponse) bool {
	waits := w.take(id, request.Term)
	if !waits || !w.snapshotWakes() {
		return false
	}
	*answer = raft.AppendEntriesResponse{Term: request.Term, NoRetryBackoff: true}
	return true
}
