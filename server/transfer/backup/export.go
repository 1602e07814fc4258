package backup

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"strings"
	"sync"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/client/direct"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/internal/redis/database"
	"github.com/ringraft/ringraft/internal/redis/rdb"
	"github.com/ringraft/ringraft/raftfsm"
	"github.com/ringraft/ringraft/server/transfer"
)

// This file turns the copies of a backup into keys, for an export. It holds one slot in memory at a time.

// Export has the keys of a backup that begin with Prefix.
type Export struct {
	Client *client.Client
	Saved  clusterop.Saved
	Prefix string
	// DB is the only database to export, or nil. It becomes database 0 of a dump, and Prefix is one of its names.
	DB *int
}

// Exported counts and names what an export has found.
type Exported struct {
	Keys      int64
	Libraries transfer.Names
	Native    transfer.Names // locks, queues and parts of outboxes, which are left out

	// Only in a dump:
	Expiring transfer.Names // hashes whose fields have deadlines
	Disputed transfer.Names // streams, see [rdb.Part.Disputed]
}

// NativeNote names the records that are left out, or is "".
func (e Exported) NativeNote() string {
	if e.Native.Count == 0 {
		return ""
	}
	return fmt.Sprintf("%d records of Ringraft's own locks, limits, queues and outboxes are left out; ringraft snapshot save has them: %v", e.Native.Count, e.Native)
}

// ClusterField is the field of a dump that has the id of its cluster.
const ClusterField = "ringraft-cluster"

// WriteDump writes the keys, and closes to. Without a prefix, it also writes the functions.
func (e Export) WriteDump(ctx context.Context, to *rdb.Writer) (Exported, error) {
	to.Annotate(ClusterField, e.Saved.Cluster)
	var expiring, disputed transfer.Names
	found, err := e.run(ctx, func(parts transfer.Source) error {
		var key transfer.Key
		outline, err := to.WriteParts(func(visit rdb.Visitor) error {
			return parts(func(k transfer.Key) error {
				key = k
				part := *k.Part
				if e.DB != nil {
					part.DB = 0
				}
				return visit(&part)
			})
		})
		if outline.HasFieldDeadlines() {
			expiring.Add(key.Name())
		}
		if outline.Disputed() {
			disputed.Add(key.Name())
		}
		return err
	})
	found.Expiring = expiring
	found.Disputed = disputed
	if err != nil {
		return found, err
	}
	return found, to.Close()
}

// Each visits the parts of all keys. Without a prefix, it also visits the libraries.
func (e Export) Each(ctx context.Context, visit func(transfer.Key) error) (Exported, error) {
	return e.run(ctx, func(parts transfer.Source) error { return parts(visit) })
}

// run calls take for each key and library.
func (e Export) run(ctx context.Context, take func(parts transfer.Source) error) (Exported, error) {
	run := &exporter{Export: e, take: take}
	run.at = transfer.Instant{Hash: direct.Of(e.Client).SlotHash(), Time: e.Saved.Time - e.Saved.WallOffset, WallOffset: e.Saved.WallOffset}
	for _, g := range e.Saved.Groups {
		if err := run.group(ctx, g); err != nil {
			return run.found, fmt.Errorf("exporting group %d from %s: %w", g.Group, g.Node, err)
		}
	}
	return run.found, nil
}

type exporter struct {
	Export
	at    transfer.Instant
	take  func(parts transfer.Source) error
	found Exported
}

func (e *exporter) group(ctx context.Context, g clusterop.SavedGroup) error {
	r, w := io.Pipe()
	var download sync.WaitGroup
	defer download.Wait()
	defer r.Close()
	download.Go(func() {
		w.CloseWithError(Download(ctx, e.Client, g, 0, func(b []byte) error {
			_, err := w.Write(b)
			return err
		}))
	})
	_, err := raftfsm.Read(r, func(_ uint16, records []op.Adopted) error { return e.slot(records) })
	return err
}

func (e *exporter) covers(key []byte) bool {
	if e.DB == nil {
		return bytes.HasPrefix(key, []byte(e.Prefix))
	}
	db, name := database.Split(key)
	return db == *e.DB && bytes.HasPrefix(name, []byte(e.Prefix)) && !database.IsMigrationKey(key)
}

func (e *exporter) slot(records []op.Adopted) error {
	slot, err := transfer.NewSlot(e.at, records, e.covers)
	if err != nil {
		return err
	}
	for _, name := range slot.Keys {
		if err := e.key(slot, name); err != nil {
			return err
		}
	}
	for i := range records {
		if err := e.attached(&records[i]); err != nil {
			return err
		}
	}
	return nil
}

func (e *exporter) key(slot *transfer.Slot, name []byte) error {
	exists := false // all its fields may have expired
	err := e.take(func(visit func(transfer.Key) error) error {
		return slot.Read(name, func(k transfer.Key) error {
			exists = true
			return visit(k)
		})
	})
	if exists {
		e.found.Keys++
	}
	return err
}

// attached handles the records that are no keys of Redis.
func (e *exporter) attached(rec *op.Adopted) error {
	if rec.Deadline != 0 && rec.Deadline <= e.at.Time {
		return nil
	}
	switch kind := op.KindOf(rec.Key); kind {
	case op.FunctionKind:
		if e.Prefix == "" {
			return e.libraries(rec.Value)
		}
	case op.LockKind, op.LimitKind, op.QueueKind, op.OutboxKind:
		if name := rec.Key[len(op.AttachedKey(0, kind, nil)):]; e.covers(name) {
			e.found.Native.Add(name)
		}
	}
	return nil
}

func (e *exporter) libraries(encoded []byte) error {
	var texts []string
	if err := op.DecodeDetail(encoded, &texts); err != nil {
		return err
	}
	for _, text := range texts {
		e.found.Libraries.Add([]byte(libraryName(text)))
		library := transfer.Key{Part: &rdb.Part{Type: rdb.Library, Value: []byte(text)}}
		if err := e.take(func(visit func(transfer.Key) error) error { return visit(library) }); err != nil {
			return err
		}
	}
	return nil
}

// libraryName reads the first line of a stored library, such as #!lua name=math.
func libraryName(text string) string {
	line, _, _ := strings.Cut(text, "\n")
	_, name, _ := strings.Cut(line, "name=")
	return strings.TrimSpace(name)
}
