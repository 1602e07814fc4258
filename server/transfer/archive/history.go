package archive

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterid"
)

// feedBytes is enough for the events of nearly every entry.
const feedBytes = 8 << 20

// History calls visit with the state of a key at a time, and then with each of its changes. It replays the groups that have had the key.
func (r *Reader) History(ctx context.Context, key []byte, since When, visit func(Change) error) error {
	points, err := r.listPoints(ctx)
	if err != nil {
		return err
	}
	from, err := r.timeOf(since, points)
	if err != nil {
		return err
	}
	if since.Before != "" {
		from-- // a flush can have the time of its point
	}
	r.catalog, err = r.newCatalog(ctx, points, from, r.damage)
	if err != nil {
		return err
	}
	if len(r.catalog.points) == 0 {
		return r.refuse(from, nil)
	}
	w := &keyWatch{key: key, since: max(from, points[0].Time), calendar: r.calendar, visit: visit}
	w.slot = clusterid.Hash(r.Cluster).SlotOf(key)
	w.guard = r.Guard
	w.stringBytes = cmp.Or(r.StringBytes, math.MaxInt)
	err = r.watchOwners(ctx, w)
	damaged := r.damage.noteError(err)
	if !damaged {
		return err
	}
	if err := r.listAll(ctx); err != nil {
		return err
	}
	return r.refuse(max(w.since, w.time+1), err)
}

func (r *Reader) watchOwners(ctx context.Context, w *keyWatch) error {
	newest, err := r.readPoint(ctx, r.catalog.points[len(r.catalog.points)-1])
	if err != nil {
		return err
	}
	config, err := r.readConfig(ctx, newest)
	if err != nil {
		return err
	}
	for _, group := range config.owners(w.slot) {
		if err := r.watchGroup(ctx, group, w); err != nil {
			return err
		}
	}
	return w.begin()
}

func (r *Reader) watchGroup(ctx context.Context, group uint64, w *keyWatch) error {
	chains := slices.DeleteFunc(slices.Clone(r.catalog.chains), func(ch *chain) bool { return ch.end.Group != group })
	for len(chains) > 1 && chains[1].start().Time <= w.since {
		chains = chains[1:]
	}
	for i, ch := range chains {
		err := r.watchChain(ctx, ch, w)
		if errors.Is(err, errMoved) {
			return nil
		}
		interrupted := ch.broken || i+1 < len(chains) && chains[i+1].start().Time > ch.end.Time
		if err == nil && interrupted {
			err = w.report(Change{Time: max(ch.end.Time, w.since+1), Event: EventGap})
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (r *Reader) watchChain(ctx context.Context, ch *chain, w *keyWatch) error {
	base, _ := ch.route(untilTime(w.since))
	end := untilIndex(ch.end.Index)
	segments := ch.between(base.Index, end)
	r.plan(base, segments)
	w.cursor = op.Cursor{}
	w.before = lastLook{}
	p, err := r.newWatchedReplay(ctx, base, int(r.Guard.Buffer(feedBytes)), w.before.notePage)
	if err != nil {
		return err
	}
	defer p.close()
	err = p.advance(ctx, segments, end, func(_ uint64, next int64) error {
		if max(next, logTimeOf(p.state)) <= w.since {
			return nil
		}
		return w.look(p.state)
	})
	if err != nil {
		return err
	}
	return w.look(p.state)
}
