package migrate

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/client/direct"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/redis/rdb"
	"github.com/ringraft/ringraft/server/transfer"
)

// lookEvery is after how many parts a loader may look for evictions.
const lookEvery = 256

// loader stores the parts of a dataset under a journal. Only one goroutine may use it.
type loader struct {
	keys    *transfer.Loader
	cluster *Cluster
	limits  op.Limits
	link    link // for functions
	parts   int
}

// newLoader shuts out the batches of the journal's earlier loader.
func (j *journal) newLoader(ctx context.Context) (*loader, error) {
	c := j.cluster
	cfg := transfer.LoaderConfig{Cluster: direct.Of(c.client), Map: c.placed, Patience: patience, WallNow: c.now, Images: transfer.TakesImages(ctx, direct.Of(c.client))}
	cfg.Status = c.status
	if c.evicts { // a fence could be evicted
		cfg.Evictions = c.evictions
	} else if !j.alone {
		var err error
		cfg.Fences, err = c.claimLanes(ctx, j.name)
		if err != nil {
			return nil, err
		}
	}
	return &loader{keys: transfer.NewLoader(cfg), cluster: c, limits: c.placed.Limits(), link: link{dial: c.dial}}, nil
}

// claimLanes writes a journal's key in each lane, and returns for each group the condition that nobody else has written it since.
func (c *Cluster) claimLanes(ctx context.Context, journal string) (map[uint64]op.Compare, error) {
	fences := map[uint64]op.Compare{}
	for lane, key := range c.laneKeys(journal) {
		name := []byte(key.native())
		err := retry(ctx, func() error {
			text, _ := json.Marshal(progress{Owner: rand.Text()}) // strings and numbers
			claim := op.Element{Key: name, Name: []byte("hset"), Args: [][]byte{[]byte("progress"), text}}
			res, err := direct.Of(c.client).Ask(ctx, claim, client.Local)
			fences[lane.Group] = op.Compare{Key: name, Cond: op.Cond{Kind: op.CondVersion, Version: res.Version}}
			return err
		})
		if err != nil {
			return nil, c.explain(fmt.Errorf("storing the progress: %w", err))
		}
	}
	return fences, nil
}

// explain turns the error of a load into one of a migration.
func (c *Cluster) explain(err error) error {
	switch {
	case errors.Is(err, transfer.ErrFenced):
		return errTakenOver
	case errors.Is(err, op.ErrOutOfMemory):
		return fmt.Errorf("%w: %w; %s", transfer.ErrTooSmall, err, transfer.RoomAdvice(c.placed))
	}
	return err
}

func (l *loader) close() {
	_ = l.keys.Close() // flush reports it
	l.link.close()
}

func (l *loader) store(ctx context.Context, p *rdb.Part) error {
	switch {
	case p.Type == rdb.Library:
		if _, err := l.link.do(ctx, 0, "FUNCTION", "LOAD", "REPLACE", p.Value); err != nil {
			return fmt.Errorf("the library %.60q: %w", p.Value, err)
		}
		return nil
	case p.Type != rdb.String && p.From == 0 && p.Len() == 0 && p.State == nil: // Redis drops an empty collection, too
		return nil
	}
	k := transfer.Key{Part: p}
	if err := transfer.Check(k, l.limits); err != nil {
		return err
	}
	if err := l.keys.Add(ctx, k, 0); err != nil {
		return l.cluster.explain(err)
	}
	l.parts++
	if l.parts%lookEvery != 0 {
		return nil
	}
	return l.cluster.checkEvictions(ctx, time.Second)
}

func (l *loader) delete(ctx context.Context, key Key) error {
	return l.cluster.explain(l.keys.Delete(ctx, []byte(key.native())))
}

// flush returns when all is stored.
func (l *loader) flush(ctx context.Context) error {
	if err := l.keys.Flush(ctx); err != nil {
		return l.cluster.explain(err)
	}
	placed, err := l.cluster.currentMap(ctx)
	if err == nil {
		l.keys.SetWallOffset(placed.WallOffset)
	}
	return cmp.Or(err, l.cluster.checkEvictions(ctx, 0))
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
