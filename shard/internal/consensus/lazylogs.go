package consensus

import (
	"fmt"

	"github.com/hashicorp/raft"
)

// Raft limits what it reads from the log by entries, not by bytes: 64 for a follower that is behind, and 8,192 for a state machine that is.
// So a replay would have the whole log in memory. Therefore Raft gets long commands without their data: those from before
// the start, and on a node with a memory limit all of them. The state machine and the transport read the data when they need it.

const (
	// longCommand is the length from which the data of a command is left out.
	longCommand = 2 << 10
	// loadBytes is how much data is read at once, unless one command has more.
	loadBytes = 4 << 20
	// leftOut is in the Extensions of a command without its data. It never reaches the disk or the network.
	leftOut = "left out"
)

// lazyLogs is a log whose long commands have no data. See loadEntries.
type lazyLogs struct {
	raft.LogStore
	end       uint64                                    // the last index at the start
	recovered func(index uint64) (term uint64, ok bool) // see storage.Replica.RecoveredCommand
	// recent is storage.Replica.RecentCommand. If it is not nil, commands after end have no data either.
	recent func(index uint64) (term uint64, ok bool)
}

func (l lazyLogs) GetLog(index uint64, entry *raft.Log) error {
	known := l.recent
	if index <= l.end {
		known = l.recovered
	}
	if known == nil {
		return l.LogStore.GetLog(index, entry)
	}
	if term, ok := known(index); ok {
		*entry = raft.Log{Index: index, Term: term, Type: raft.LogCommand, Extensions: []byte(leftOut)}
		return nil
	}
	err := l.LogStore.GetLog(index, entry)
	if err == nil && entry.Type == raft.LogCommand && len(entry.Data) >= longCommand {
		entry.Data, entry.Extensions = nil, []byte(leftOut)
	}
	return err
}

// loadEntries returns the first entries with their data, at least one if there are any. It does not change its argument, which Raft keeps.
func loadEntries(logs raft.LogStore, entries []*raft.Log) ([]*raft.Log, error) {
	loaded, bytes := entries, 0
	for i, e := range entries {
		if e.Data != nil || string(e.Extensions) != leftOut {
			continue
		}
		if bytes >= loadBytes {
			return loaded[:i], nil
		}
		if bytes == 0 {
			loaded = append([]*raft.Log(nil), entries...)
		}
		loaded[i] = new(raft.Log)
		if err := logs.GetLog(e.Index, loaded[i]); err != nil {
			return nil, fmt.Errorf("read entry %d: %w", e.Index, err)
		}
		if loaded[i].Term != e.Term {
			return nil, errDeposed
		}
		bytes += len(loaded[i].Data)
	}
	return loaded, nil
}
