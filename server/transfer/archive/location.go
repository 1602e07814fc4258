package archive

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"github.com/ringraft/ringraft/server/transfer/objectstore"
)

// A location has one archive for each cluster that has used it. The first one is at its top. Each later one has the folder cluster-ID,
// and an empty object clusters/ID by which readers find it. No cluster changes the archive of another one.

func folderOf(store objectstore.Store, cluster string) objectstore.Store {
	return objectstore.Within(store, "cluster-"+cluster+"/")
}

// OpenOwn opens the archive of a cluster. The error matches ErrNoArchive if the cluster may create it.
func OpenOwn(ctx context.Context, store objectstore.Store, cluster string) (*Archive, error) {
	top, topErr := Open(ctx, store, Keys{})
	if topErr == nil && top.Cluster == cluster {
		return top, nil
	}
	own, err := Open(ctx, folderOf(store, cluster), Keys{})
	switch {
	case err != nil:
		return nil, cmp.Or(topErr, err)
	case own.Cluster != cluster:
		return nil, fmt.Errorf("%s is the archive of cluster %.64q; move it away", own, own.Cluster)
	}
	return own, nil
}

// Create begins the archive of a cluster that has none. now is in ms since the Unix epoch.
func Create(ctx context.Context, store objectstore.Store, cluster string, now int64) (*Archive, error) {
	a, err := createOnce(ctx, store, cluster, now)
	if errors.Is(err, ErrNoArchive) { // another cluster has just taken the top
		return createOnce(ctx, store, cluster, now)
	}
	return a, err
}

// createOnce reads the descriptor back. Another node may have won, and a store may ignore the condition of the write.
func createOnce(ctx context.Context, store objectstore.Store, cluster string, now int64) (*Archive, error) {
	others, err := OpenAll(ctx, store, Keys{})
	if err != nil && !errors.Is(err, ErrNoArchive) {
		return nil, err
	}
	if own := others.Index(cluster); own >= 0 {
		return others[own], nil
	}
	for _, other := range others {
		now = max(now, other.Began+1)
	}
	a := &Archive{Descriptor: newDescriptor(cluster, rand.Text(), now), store: store}
	taken, err := a.isTaken(ctx)
	if err == nil && taken {
		a.store = folderOf(store, cluster)
		err = store.Put(ctx, clustersFolder+cluster, nil)
	}
	if err != nil {
		return nil, err
	}
	text, _ := json.Marshal(a.Descriptor) // never fails
	err = a.store.Create(ctx, descriptorName, append(text, '\n'))
	if err != nil && !errors.Is(err, fs.ErrExist) {
		return nil, err
	}
	return OpenOwn(ctx, store, cluster)
}

// isTaken reports whether the store has the descriptor or the points of another cluster.
func (a *Archive) isTaken(ctx context.Context) (bool, error) {
	top, err := Open(ctx, a.store, Keys{})
	if err == nil {
		return top.Cluster != a.Cluster, nil
	}
	if !errors.Is(err, ErrNoArchive) {
		return true, err
	}
	for name, err := range a.points(ctx) {
		if err == nil {
			_, err = a.readPoint(ctx, name)
		}
		if isDamage(err) {
			return true, nil
		}
		return false, err
	}
	return false, nil
}

// Location has the archives at one location, the oldest first.
type Location []*Archive

// OpenAll returns at least one archive, or an error.
func OpenAll(ctx context.Context, store objectstore.Store, keys Keys) (all Location, _ error) {
	top, missing := Open(ctx, store, keys)
	switch {
	case missing == nil:
		all = append(all, top)
	case !errors.Is(missing, ErrNoArchive):
		return nil, missing
	}
	for pointer, err := range store.List(ctx, clustersFolder, "") {
		if err != nil && missing != nil { // perhaps the location is an object, and its reader may not list
			return nil, errors.Join(missing, err)
		}
		var later *Archive
		if err == nil {
			later, err = Open(ctx, folderOf(store, strings.TrimPrefix(pointer.Name, clustersFolder)), keys)
		}
		switch {
		case err == nil:
			all = append(all, later)
		case !errors.Is(err, ErrNoArchive):
			return nil, err
		}
	}
	if len(all) == 0 {
		return nil, missing
	}
	slices.SortStableFunc(all, func(a, b *Archive) int { return cmp.Compare(a.Began, b.Began) })
	return all, nil
}

// Index returns the place of a cluster's archive, or -1.
func (l Location) Index(cluster string) int {
	return slices.IndexFunc(l, func(a *Archive) bool { return a.Cluster == cluster })
}

// At returns the archives that had begun at a wall time, but at least one.
func (l Location) At(time int64) Location {
	for len(l) > 1 && l[len(l)-1].Began > time {
		l = l[:len(l)-1]
	}
	return l
}

// overlapSlack is how far the clocks of two clusters may differ, in ms.
const overlapSlack = 60_000

// CheckSuccession returns an error if an older cluster still ran when the newest one began. Then that may be a copy for tests.
func (l Location) CheckSuccession(ctx context.Context) error {
	newest := l[len(l)-1]
	for _, older := range l[:len(l)-1] {
		last, err := older.newestPoint(ctx)
		if err != nil {
			return err
		}
		if last.Time > newest.Began+overlapSlack {
			return l.ambiguity("clusters have archived there at the same time")
		}
	}
	return nil
}

// HasKeys reports whether the newest restore point of any archive has keys.
func (l Location) HasKeys(ctx context.Context) (bool, error) {
	for _, a := range l {
		last, err := a.newestPoint(ctx)
		if err != nil || last.Time != 0 && !last.Blank {
			return err == nil, err
		}
	}
	return false, nil
}

// ErrNoRecords means that no archive at a location has a restore point with keys.
var ErrNoRecords = errors.New("no cluster has archived keys there")

// Latest returns the archive with the latest state of the data. A rebuilt cluster has that only after a restore. If it has taken
// writes without one, somebody must choose.
func (l Location) Latest(ctx context.Context) (*Archive, error) {
	var best *Archive
	for i, a := range slices.Backward(l) {
		last, err := a.newestPoint(ctx)
		switch {
		case err != nil:
			return nil, err
		case last.Time == 0 || i > 0 && last.Blank:
			continue
		case best != nil && last.Blank:
			continue
		case best != nil:
			return nil, l.ambiguity(fmt.Sprintf("cluster %.64q has keys, but was not restored from an earlier one", best.Cluster))
		}
		best = a
		if last.Restored {
			return best, l[:i+1].CheckSuccession(ctx)
		}
	}
	if best == nil {
		return nil, ErrNoRecords
	}
	return best, nil
}

func (l Location) ambiguity(why string) error {
	var clusters []string
	for _, a := range l {
		clusters = append(clusters, fmt.Sprintf("%.64q", a.Cluster))
	}
	return fmt.Errorf("%s has several archives, and %s; choose one with --from-cluster. From the oldest: %s", l[0], why, strings.Join(clusters, ", "))
}

// newestPoint returns it with its wall time, or the zero value.
func (a *Archive) newestPoint(ctx context.Context) (Point, error) {
	r := NewReader(a)
	points, err := r.listPoints(ctx)
	if err != nil {
		return Point{}, err
	}
	for _, name := range slices.Backward(points) {
		if name.groups == 0 {
			continue
		}
		p, err := a.readPoint(ctx, name)
		if !isDamage(err) {
			p.Time = r.calendar.wallTime(p.Time)
			return p, err
		}
	}
	return Point{}, nil
}
