package raftfsm

import (
	"fmt"

	"github.com/hashicorp/raft"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/opcodec"
	"github.com/ringraft/ringraft/internal/sys/reuse"
)

// decoder decodes a whole entry before any of it is applied. The next entry reuses its memory.
type decoder struct {
	commands []op.Command
	sets     []op.Set // the Sets among commands
}

// read decodes the log that follows an applied index. If it is no command, the entry is empty.
func (d *decoder) read(l *raft.Log, applied uint64) (op.Entry, error) {
	if l.Index <= applied {
		return op.Entry{}, fmt.Errorf("it comes after index %d", applied)
	}
	if l.Type != raft.LogCommand {
		d.commands = reuse.Empty(d.commands)
		return op.Entry{}, nil
	}
	return d.decode(l.Data)
}

// decode decodes an entry, and stores its commands in d.commands.
func (d *decoder) decode(data []byte) (op.Entry, error) {
	d.commands = reuse.Empty(d.commands)
	d.sets = reuse.Empty(d.sets)
	entry, err := opcodec.DecodeEntry(data)
	if err != nil {
		return op.Entry{}, err
	}
	entry.Sets = &d.sets
	entry.SeriesSets = &d.sets
	for entry.Len() > 0 {
		c, err := entry.Next()
		if err != nil {
			return op.Entry{}, fmt.Errorf("command %d: %w", len(d.commands), err)
		}
		d.commands = append(d.commands, c)
	}
	return entry, nil
}

// forget drops the commands, which alias the log's data.
func (d *decoder) forget() {
	clear(d.commands)
	clear(d.sets)
}
