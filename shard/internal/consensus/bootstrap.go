package consensus

import (
	"errors"
	"fmt"

	"github.com/hashicorp/raft"

	"github.com/ringraft/ringraft/shard/storage"
)

// bootstrap writes the first configuration of a new replica. A replica that existed before has a
// term, and a log or a snapshot. If one of them is lost, the replica is refused: it could vote
// twice in a term, or vote for a log that lacks entries it has acknowledged.
func bootstrap(conf *raft.Config, c Config, store Store, st *storage.Replica, transport raft.Transport) error {
	term, history, err := stateOf(st)
	if err != nil {
		return fmt.Errorf("read the state of group %d: %w", c.Group, err)
	}
	born := store.Born(c.Group, c.Generation)
	switch {
	case (born || c.Generation > 1 && !c.Joining) && (term == 0 || !history):
		return fmt.Errorf("group %d: %w: the replica's term or log is gone from the data directory; "+
			"it must not vote again", c.Group, storage.ErrDamaged)
	case born:
		return nil
	case !history && c.Joining:
		return nil // it is born when it has caught up, see Settle
	case !history:
		if err := writeFirst(conf, c, st, transport); err != nil {
			return fmt.Errorf("bootstrap group %d: %w", c.Group, err)
		}
	}
	return store.MarkBorn(c.Group, c.Generation)
}

// writeFirst bootstraps an empty replica. An earlier bootstrap may have been interrupted. Raft
// writes the term before the configuration, and refuses a second bootstrap if there is a term. A
// replica that was never born has never run, so its term can be removed.
func writeFirst(conf *raft.Config, c Config, st *storage.Replica, transport raft.Transport) error {
	if err := st.Stable.SetUint64([]byte(keyTerm), 0); err != nil {
		return err
	}
	return raft.BootstrapCluster(conf, st.Logs, st.Stable, st.Snapshots, transport, c.Members.configuration(c.Group))
}

// storedTerm returns 0 if there is none.
func storedTerm(st *storage.Replica) (uint64, error) {
	term, err := st.Stable.GetUint64([]byte(keyTerm))
	if err != nil && err.Error() == "not found" { // Raft itself tests for this text
		return 0, nil
	}
	return term, err
}

// stateOf returns the stored term of a replica, or 0, and whether it has a log or a snapshot.
func stateOf(st *storage.Replica) (term uint64, history bool, err error) {
	term, err = storedTerm(st)
	if err != nil {
		return 0, false, err
	}
	last, logErr := st.Logs.LastIndex()
	snapshots, snapshotErr := st.Snapshots.List()
	return term, last > 0 || len(snapshots) > 0, errors.Join(logErr, snapshotErr)
}

// newRaft is raft.NewRaft, but returns an error for a damaged entry instead of panicking.
func newRaft(conf *raft.Config, fsm raft.FSM, logs raft.LogStore, stable raft.StableStore, snapshots raft.SnapshotStore, t raft.Transport) (r *raft.Raft, err error) {
	defer func() {
		if p := recover(); p != nil {
			damage, ok := p.(error)
			if ok && errors.Is(damage, raft.ErrLogNotFound) {
				damage = fmt.Errorf("%w: the log has a gap", storage.ErrDamaged)
			}
			if !ok || !errors.Is(damage, storage.ErrDamaged) {
				panic(p)
			}
			err = damage
		}
	}()
	return raft.NewRaft(conf, fsm, logs, stable, snapshots, t)
}
