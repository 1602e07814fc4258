package archive

import (
	"context"
	"fmt"
	"slices"
)

// Names have log time, which never goes back. People give and see wall time. Eras convert between the two.
// See docs/decisions/0108-cluster-time.md.

// Offsets are those of the cluster map, in ms: log time and wall time, each less cluster time.
type Offsets struct{ Log, Wall int64 }

// era is the name of an object without content. It is never pruned.
type era struct {
	from int64 // the time of its first point
	Offsets
}

func (e era) name() string { return fmt.Sprintf(eraPattern, e.from, e.Log, e.Wall) }

func parseEra(name string, _ int64) (e era, ok bool) {
	_, err := fmt.Sscanf(name, eraPattern, &e.from, &e.Log, &e.Wall)
	return e, err == nil && e.name() == name
}

// eras are in the order of their times. The first one is zero, and is not stored.
type eras []era

func (a *Archive) listEras(ctx context.Context) (eras, error) {
	stored, err := collect(list(a.store.List(ctx, erasFolder, ""), parseEra))
	return append(eras{{}}, stored...), err
}

// PutOffsets begins an era at the time of a point, unless the offsets are the same as before.
func (a *Archive) PutOffsets(ctx context.Context, time int64, offsets Offsets) error {
	all, err := a.listEras(ctx)
	if err != nil || all.newest().Offsets == offsets || all.newest().from >= time {
		return err
	}
	_, err = a.put(ctx, era{time, offsets}.name(), nil, nil)
	return err
}

func (all eras) newest() era { return all[len(all)-1] }

// began returns the cluster time at which the era began.
func (e era) began() int64 { return e.from - e.Log }

// clusterTime converts a log time. One that the era before cannot have reached is from a group that was ahead.
func (all eras) clusterTime(log int64) int64 {
	for i := len(all) - 1; i > 0; i-- {
		if log > all[i].began()+all[i-1].Log {
			return log - all[i].Log
		}
	}
	return log
}

// logTime is the inverse of clusterTime. Only points tell since when a group was ahead. Without them, the result may be too early.
func (all eras) logTime(cluster int64, points []PointName) int64 {
	for i := len(all) - 1; i > 0; i-- {
		log := cluster + all[i].Log
		wasAhead := func(p PointName) bool { return p.Time > all[i].began()+all[i-1].Log && p.Time <= log }
		if log >= all[i].from || slices.ContainsFunc(points, wasAhead) {
			return log
		}
	}
	return cluster
}

// shownOffset returns the wall offset for the times of an era. It never falls from one era to the next, so no wall time has two meanings.
func (all eras) shownOffset(i int) (offset int64) {
	for _, e := range all[:i+1] {
		offset = max(offset, e.Wall)
	}
	return min(offset, all.newest().Wall)
}

// indexAt returns the era of a cluster time.
func (all eras) indexAt(cluster int64) int {
	i := len(all) - 1
	for i > 0 && all[i].began() > cluster {
		i--
	}
	return i
}
