package undo

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/client/direct"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/redis/database"
	"github.com/ringraft/ringraft/internal/sys/tempfile"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/server/transfer"
)

const (
	// scansInFlight is how many scans run at once. Each covers slotsPerScan slots.
	scansInFlight = 8
	slotsPerScan  = op.Slots / scansInFlight
)

// ask sends one read, which shows all acknowledged writes.
func ask(ctx context.Context, c *client.Client, o op.Op) (op.Result, error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	return direct.Of(c).Ask(ctx, o, client.Fresh)
}

// survey has the summaries of the live keys in a scope. It names them as the past does, and sorts them by the slots of these names.
type survey struct {
	client   *client.Client
	scope    Scope
	progress func(keys int)

	mu    sync.Mutex // guards the rest during run
	spool *tempfile.Spool
	slots [op.Slots][]tempfile.Extent // of encoded results
}

func (s *survey) run(ctx context.Context, placed placement.Map) error {
	scans, ctx := errgroup.WithContext(ctx)
	scans.SetLimit(scansInFlight)
	for _, part := range s.scope.liveParts(placed.Settings.NumDatabases()) {
		if part.Exact {
			slot := placed.SlotOf(database.Key(part.Database, part.Prefix))
			scans.Go(func() error { return s.scan(ctx, part, placed, slot, slot) })
			continue
		}
		for first := uint16(0); first < op.Slots; first += slotsPerScan {
			scans.Go(func() error { return s.scan(ctx, part, placed, first, first+slotsPerScan-1) })
		}
	}
	if err := scans.Wait(); err != nil {
		return fmt.Errorf("reading the keys of the cluster: %w", err)
	}
	return s.spool.Flush()
}

// scan reads the slots from first to last.
func (s *survey) scan(ctx context.Context, part Scope, placed placement.Map, first, last uint16) error {
	o := op.Scan{Prefix: part.scanPrefix(), Cursor: op.ScanCursor(first, nil), Limit: op.MaxKeys, Summaries: true}
	for {
		o.Last = min(last, placed.Slots.Run(o.Slot(0)))
		res, err := ask(ctx, s.client, o)
		if err != nil {
			newer, mapErr := s.client.Map(ctx)
			if mapErr != nil || newer.Slots.Run(o.Slot(0)) >= o.Last {
				return err
			}
			placed = newer // a split has divided the slots
			continue
		}
		s.add(slices.DeleteFunc(res.Items, func(it op.Item) bool { return !part.covers(it.Key) }))
		switch {
		case len(res.Next) > 0:
			o.Cursor = res.Next
		case o.Last < last:
			o.Cursor = op.ScanCursor(o.Last+1, nil)
		default:
			return nil
		}
	}
}

// add stores a page. Neighbours of one slot share an extent.
func (s *survey) add(items []op.Item) {
	for i := range items {
		items[i].Key = s.scope.source(items[i].Key)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.progress(len(items))
	for len(items) > 0 {
		slot := direct.Of(s.client).SlotHash().SlotOf(items[0].Key)
		n := 1
		for n < len(items) && direct.Of(s.client).SlotHash().SlotOf(items[n].Key) == slot {
			n++
		}
		page := op.Result{Items: items[:n]}
		s.slots[slot] = append(s.slots[slot], s.spool.Append(page.AppendTo(nil)))
		items = items[n:]
	}
}

// memoryFor returns about how many bytes take needs.
func (s *survey) memoryFor(slot uint16) int64 {
	const decodedPerByte = 8
	return decodedPerByte * batch{parts: s.slots[slot]}.size()
}

// take returns the summaries of a slot by key, and forgets them.
func (s *survey) take(slot uint16) (map[string]op.Summary, error) {
	summaries := map[string]op.Summary{}
	for _, at := range s.slots[slot] {
		encoded, err := s.spool.Read(at)
		if err != nil {
			return nil, err
		}
		page, err := op.DecodeResult(encoded)
		if err != nil {
			return nil, fmt.Errorf("reading the plan: %w", err)
		}
		for _, it := range page.Items {
			summaries[string(it.Key)], err = op.DecodeSummary(it.Value)
			if err != nil {
				return nil, fmt.Errorf("the summary of %s: %w", transfer.Describe(it.Key), err)
			}
		}
	}
	s.slots[slot] = nil
	return summaries, nil
}
