package consensus

import (
	"fmt"

	"github.com/hashicorp/raft"
)

// After a start, a replica shows its newest snapshot. Only a leader can tell it which later entries
// of its log are committed. Until it has applied these, it must not answer: a reader would see
// older values than this node showed before. So it waits until it has applied all that its log held
// at the start. If the leader removes the end of that log, which was never committed, it waits for
// less.

// CaughtUp reports whether the replica shows at least what it showed before its start. Once true,
// it stays true.
func (r *Replica) CaughtUp() bool {
	if r.caughtUp.Load() {
		return true
	}
	if r.Dormant() != nil {
		return false
	}
	logs := lazyLogs{LogStore: r.store.Logs, end: r.end, recovered: r.store.RecoveredCommand}
	mark, err := lastShown(logs, min(r.end, r.raft.LastIndex()))
	if err != nil {
		r.log.Debug("not known to have caught up", "err", err)
		return false
	}
	if r.machine.Applied() < mark {
		return false
	}
	r.caughtUp.Store(true)
	return true
}

// lastShown returns the last index, up to upTo, whose entry reaches the state machine. Raft keeps
// no-ops to itself. The result is 0 if the log has no such entry.
func lastShown(logs raft.LogStore, upTo uint64) (uint64, error) {
	first, err := logs.FirstIndex()
	if err != nil {
		return 0, fmt.Errorf("find the log's beginning: %w", err)
	}
	for i := upTo; first != 0 && i >= first; i-- {
		var l raft.Log
		if err := logs.GetLog(i, &l); err != nil {
			return 0, fmt.Errorf("read entry %d: %w", i, err)
		}
		if l.Type == raft.LogCommand || l.Type == raft.LogConfiguration {
			return i, nil
		}
	}
	return 0, nil
}
