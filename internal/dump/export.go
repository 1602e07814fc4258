package dump

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"math"
	"sync"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/collection"
	"github.com/ringraft/ringraft/internal/backup"
	"github.com/ringraft/ringraft/internal/database"
	"github.com/ringraft/ringraft/internal/rdb"
	"github.com/ringraft/ringraft/internal/timeshift"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/raftfsm"
)

// This file turns a backup into an RDB file. It holds one slot in memory at a time.

// Exported counts what [Export] has found.
type Exported struct {
	Keys     int64
	Expiring int64 // hashes whose fields have deadlines
	Disputed int64 // streams, see [rdb.Part.Disputed]
	Native   int64 // locks, queues and parts of outboxes: Redis has no such types, so they are left out
}

// Export writes the keys of a backup that begin with prefix. Without a prefix, it also writes the functions.
func Export(ctx context.Context, c *client.Client, saved op.Saved, prefix string, to *rdb.Writer) (Exported, error) {
	e := &exporter{to: to, prefix: []byte(prefix), now: saved.Time - saved.WallOffset, wallOffset: saved.WallOffset}
	for _, g := range saved.Groups {
		if err := e.group(ctx, c, g); err != nil {
			return e.Exported, fmt.Errorf("exporting group %d from %s: %w", g.Group, g.Node, err)
		}
	}
	return e.Exported, to.Close()
}

type exporter struct {
	Exported
	to         *rdb.Writer
	prefix     []byte
	now        int64 // cluster time
	wallOffset int64
}

func (e *exporter) group(ctx context.Context, c *client.Client, g op.SavedGroup) error {
	r, w := io.Pipe()
	var download sync.WaitGroup
	defer download.Wait()
	defer r.Close()
	download.Go(func() {
		w.CloseWithError(backup.Download(ctx, c, g, 0, func(b []byte) error {
			_, err := w.Write(b)
			return err
		}))
	})
	_, err := raftfsm.Read(r, func(_ uint16, records []op.Adopted) error {
		view := slotView{hash: c.SlotHash(), now: e.now, wallOffset: e.wallOffset, records: map[string]*op.Record{}}
		for i := range records {
			if rec := &records[i]; rec.Tree || op.KindOf(rec.Key) == op.PageKind {
				view.records[string(rec.Key)] = &rec.Record
			}
		}
		for _, rec := range records {
			if err := e.record(view, rec); err != nil {
				return err
			}
		}
		return nil
	})
	return err
}

func (e *exporter) record(view slotView, rec op.Adopted) error {
	if rec.Deadline != 0 && rec.Deadline <= e.now || !bytes.HasPrefix(rec.Key, e.prefix) {
		return nil
	}
	switch op.KindOf(rec.Key) {
	case op.ValueKind:
		return e.key(view, rec)
	case op.FunctionKind:
		var texts []string
		err := op.DecodeDetail(rec.Value, &texts)
		for _, text := range texts {
			err = cmp.Or(err, e.to.Write(&rdb.Part{Type: rdb.Library, Value: []byte(text)}))
		}
		return err
	case op.LockKind, op.QueueKind, op.OutboxKind:
		e.Native++
	}
	return nil
}

func (e *exporter) key(view slotView, rec op.Adopted) error {
	if rec.IsPagedString() {
		value := make([]byte, rec.Length())
		op.ReadString(view, rec.Key, rec.Record, 0, value)
		rec.Record = op.Record{Value: value, Deadline: rec.Deadline}
	}
	wallNow := func() int64 { return e.now + e.wallOffset }
	p, err := Whole(rec.Record, e.wallOffset, Collection{Now: wallNow, Do: func(name string, args ...[]byte) (collection.Answer, error) {
		res := op.Elements{Key: rec.Key, Name: []byte(name), Args: args}.Read(view)
		a, err := res.Elements()
		if err != nil {
			return a, fmt.Errorf("key %.200q: %w", rec.Key, err)
		}
		return a, nil
	}})
	if p == nil {
		return err
	}
	if e.Keys++; p.HasFieldDeadlines() {
		e.Expiring++
	}
	if p.Disputed() {
		e.Disputed++
	}
	p.DB, p.Key = database.Split(rec.Key)
	return e.to.Write(p)
}

// Whole returns a record as one part without a key, or nil if it has no elements. c reads it if it is a collection.
func Whole(rec op.Record, wallOffset int64, c Collection) (*rdb.Part, error) {
	if !rec.Tree {
		return &rdb.Part{Type: rdb.String, Value: rec.Value, Deadline: timeshift.Add(rec.Deadline, wallOffset)}, nil
	}
	p := new(rdb.Part)
	if err := c.Read(rdb.Part{Deadline: timeshift.Add(rec.OwnDeadline(), wallOffset)}, p.Join); err != nil || p.Type == "" {
		return nil, err
	}
	if !rec.EndsWithFields() {
		DropImpliedDeadline(p, 0)
	}
	return p, nil
}

// DropImpliedDeadline removes the deadline of a whole hash if that is the one of its last field, give or take slack ms. Ringraft shows
// such a deadline below the feature level op.Routine. In Redis it would end fields that are added later.
func DropImpliedDeadline(p *rdb.Part, slack int64) {
	last := int64(0)
	for i := 0; p.Type == rdb.Hash && i < len(p.Elements); i++ {
		last = max(last, cmp.Or(p.Elements[i].Deadline, math.MaxInt64))
	}
	if last != 0 && max(last-p.Deadline, p.Deadline-last) <= slack {
		p.Deadline = 0
	}
}

// slotView has the roots and pages of a slot, and nothing else.
type slotView struct {
	hash       op.Hash
	now        int64
	wallOffset int64
	records    map[string]*op.Record
}

func (v slotView) SlotHash() op.Hash                   { return v.hash }
func (v slotView) Clock() op.GroupClock                { return op.GroupClock{WallOffset: v.wallOffset} }
func (v slotView) Now() int64                          { return v.now }
func (v slotView) Decision([]byte) (op.Decision, bool) { return op.Decision{}, false }
func (v slotView) Events(op.Follow) op.Events          { return op.Events{} }

func (v slotView) Page(uint16, bool, []byte, []byte, int, int) ([]op.Keyed, []byte, int) {
	return nil, nil, 0
}

func (v slotView) Lookup(key []byte) (op.Record, bool) {
	if rec := v.records[string(key)]; rec != nil {
		return *rec, true
	}
	return op.Record{}, false
}
