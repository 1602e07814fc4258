package migrate

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/ringraft/ringraft/internal/rdb"
)

// This file stores keys by RESTORE. Each group gets its own batches, so they need no two-phase commit.

const (
	// A batch is full with batchCommands or batchBytes.
	batchCommands = 2000
	batchBytes    = 1 << 20
	// loaderBytes is how many bytes may wait or be on their way, unless one part has more.
	loaderBytes = 24 << 20
)

// loader stores parts. Only one goroutine may use it.
type loader struct {
	cluster *Cluster
	lanes   map[laneID]*lane
	link    link // for functions
	bytes   int  // in all lanes
}

// lane has the batches for some keys of a group: one that grows, and at most one on its way.
type lane struct {
	*journal
	batch       []command
	bytes, sent int
	outcome     chan error // nil: nothing is on its way
}

// newLoader shuts out the batches of the journal's earlier loader.
func (j *journal) newLoader(ctx context.Context) (*loader, error) {
	c := j.cluster
	l := &loader{cluster: c, lanes: map[laneID]*lane{}, link: link{dial: c.dial}}
	for id, key := range c.laneKeys(j.name) {
		l.lanes[id] = &lane{journal: c.journal(key.Name)}
		if err := l.lanes[id].claim(ctx, func() error { return nil }); err != nil {
			l.close()
			return nil, err
		}
	}
	return l, nil
}

func (l *loader) close() {
	for _, lane := range l.lanes {
		_ = l.await(lane) // flush reports it
		lane.close()
	}
	l.link.close()
}

func (l *loader) store(ctx context.Context, p *rdb.Part) error {
	switch err := checkPart(p, l.cluster.placed.Limits()); {
	case err != nil:
		return err
	case p.Type == rdb.Library:
		if _, err := l.link.do(ctx, 0, "FUNCTION", "LOAD", "REPLACE", p.Value); err != nil {
			return fmt.Errorf("the library %.60q: %w", p.Value, err)
		}
		return nil
	case p.Type != rdb.String && p.Len() == 0 && p.State == nil: // Redis drops an empty collection, too
		return nil
	}
	mode, deadline := "APPEND", p.Deadline
	if p.From == 0 {
		mode = "REPLACE"
	}
	if p.More {
		deadline = 0
	}
	return l.add(ctx, newCommand(p.DB, "RESTORE", string(p.Key), deadline, rdb.Redis.Payload(p), "ABSTTL", mode))
}

// add queues a command on one key.
func (l *loader) add(ctx context.Context, c command) error {
	lane, size := l.lanes[l.cluster.laneOf(Key{c.db, string(c.args[1])})], c.size()
	lane.batch, lane.bytes, l.bytes = append(lane.batch, c), lane.bytes+size, l.bytes+size
	switch {
	case l.bytes > loaderBytes:
		return l.flush(ctx)
	case len(lane.batch) < batchCommands && lane.bytes < batchBytes:
		return nil
	}
	return cmp.Or(l.send(ctx, lane), l.cluster.checkEvictions(ctx, time.Second))
}

func (l *loader) await(lane *lane) (err error) {
	if lane.outcome != nil {
		err, lane.outcome, l.bytes = <-lane.outcome, nil, l.bytes-lane.sent
	}
	return err
}

func (l *loader) send(ctx context.Context, lane *lane) error {
	if err := l.await(lane); err != nil || len(lane.batch) == 0 {
		return err
	}
	batch, outcome := lane.batch, make(chan error, 1)
	lane.batch, lane.bytes, lane.sent, lane.outcome = nil, 0, lane.bytes, outcome
	go func() { outcome <- lane.commitDivisible(ctx, batch) }()
	return nil
}

// flush returns when all is stored.
func (l *loader) flush(ctx context.Context) error {
	for range 2 { // the second round only waits
		for _, lane := range l.lanes {
			if err := l.send(ctx, lane); err != nil {
				return err
			}
		}
	}
	return l.cluster.checkEvictions(ctx, 0)
}

// loadDataset stores a dataset.
func (j *journal) loadDataset(ctx context.Context, parts dataset) error {
	l, err := j.newLoader(ctx)
	if err != nil {
		return err
	}
	defer l.close()
	if err := parts(func(p *rdb.Part) error { return l.store(ctx, p) }); err != nil {
		return err
	}
	return l.flush(ctx)
}
