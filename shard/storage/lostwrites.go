package storage

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"io"
	"os"
	"path/filepath"

	"github.com/hashicorp/raft"

	"github.com/ringraft/ringraft/internal/op/opcodec"
)

// This file keeps committed entries that their group has lost. Only an operator deletes them. See docs/decisions/0109-rejoin.md.

// Conflict is why a replica is in quarantine whose committed entries differ from its leader's. Data directories store this text.
const Conflict = "its leader lacks committed entries: a node has voted with an old copy of its disk"

const (
	lostWritesDir = "lost-writes"
	entriesFile   = "entries.jsonl"
)

// HasLostWrites reports whether the node has set a replica aside for a [Conflict], and still has it.
func (d *Dir) HasLostWrites() bool {
	kept, _ := os.ReadDir(filepath.Join(d.path, lostWritesDir)) // it rarely exists
	return len(kept) > 0
}

// HasLostWrites is as for [Dir].
func (m *Memory) HasLostWrites() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.lostWrites
}

func (d *Dir) inConflict(id ReplicaID) bool {
	reason, _ := d.Quarantined(id.Group)
	return reason == Conflict
}

// exportedEntry is a line of the file. Data is the whole entry, and Time and Commands are its readable form.
type exportedEntry struct {
	Index    uint64            `json:"index"`
	Term     uint64            `json:"term"`
	Time     int64             `json:"time"`
	Commands []exportedCommand `json:"commands,omitempty"`
	Data     []byte            `json:"data"`
}

type exportedCommand struct {
	Op     string          `json:"op"`
	Fields json.RawMessage `json:"fields,omitempty"`
}

// exportAll is exportEntries for a node that keeps its whole log anyway, so a failure loses nothing.
func (d *Dir) exportAll(stored []ReplicaID) {
	err := d.readLogs(context.Background())
	for _, id := range stored {
		if err == nil {
			err = d.exportEntries(id, filepath.Join(d.path, groupsDir, id.String()))
		}
	}
	if err != nil {
		d.cfg.Logger.Warn("the lost writes are kept only in the old log; check the disk", "err", err)
	}
}

// exportEntries copies the log of a closed replica into its folder.
func (d *Dir) exportEntries(id ReplicaID, dir string) error {
	replica, err := d.OpenReplica(id.Group, id.Generation)
	if err != nil {
		return err
	}
	defer replica.Close()
	f, err := os.OpenFile(filepath.Join(dir, entriesFile), os.O_CREATE|os.O_WRONLY|os.O_TRUNC, fileMode)
	if err != nil {
		return err
	}
	buffered := bufio.NewWriter(f)
	if err := errors.Join(writeEntries(buffered, replica.Logs), buffered.Flush(), f.Sync(), f.Close()); err != nil {
		return errors.Join(err, os.Remove(f.Name())) // it may have filled the disk
	}
	return syncDir(dir)
}

func writeEntries(out io.Writer, logs raft.LogStore) error {
	first, firstErr := logs.FirstIndex()
	last, lastErr := logs.LastIndex()
	if err := errors.Join(firstErr, lastErr); err != nil {
		return err
	}
	lines := json.NewEncoder(out)
	for index := max(first, 1); index <= last; index++ {
		var entry raft.Log
		if err := logs.GetLog(index, &entry); err != nil {
			return err
		}
		if entry.Type != raft.LogCommand {
			continue
		}
		if err := lines.Encode(newExportedEntry(entry)); err != nil {
			return err
		}
	}
	return nil
}

// newExportedEntry leaves out of the readable form what it cannot decode, or JSON cannot express.
func newExportedEntry(entry raft.Log) exportedEntry {
	decoded, _ := opcodec.DecodeEntry(entry.Data)
	line := exportedEntry{Index: entry.Index, Term: entry.Term, Time: decoded.Time, Data: entry.Data}
	for range decoded.Len() {
		command, err := decoded.Next()
		if err != nil {
			break
		}
		fields, _ := json.Marshal(command.Op)
		line.Commands = append(line.Commands, exportedCommand{Op: command.Op.Code().String(), Fields: fields})
	}
	return line
}
