package archive

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"slices"

	"filippo.io/age"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterid"
	"github.com/ringraft/ringraft/server/transfer/objectstore"
)

const (
	// format is that of the names and the contents of all objects.
	format = 1
	// formatRedisSlots is format for a cluster with op.RedisHash. Programs that would take it for op.XXHash refuse it.
	formatRedisSlots = 2
)

// maxDescriptor is how many bytes of a descriptor are read.
const maxDescriptor = 64 << 10

// Descriptor says whose archive a store has.
type Descriptor struct {
	Format  int    `json:"format"`
	Cluster string `json:"cluster"`
	ID      string `json:"id"`   // differs after the archive was emptied
	Hash    string `json:"hash"` // of the cluster's slots
	// Began is when the archive was created, in ms since the Unix epoch. It is 0 up to release 1.2.
	Began int64 `json:"began,omitempty"`
}

func newDescriptor(cluster, id string, began int64) Descriptor {
	hash := clusterid.Hash(cluster)
	d := Descriptor{Format: format, Cluster: cluster, ID: id, Hash: hash.String(), Began: began}
	if hash == op.RedisHash {
		d.Format = formatRedisSlots
	}
	return d
}

// Keys encrypt records and users. Without recipients, nothing is encrypted.
type Keys struct {
	Recipients []age.Recipient // for writing
	Identities []age.Identity  // for reading
}

// Archive is the archive of one cluster, see location.go. Any goroutine may call its methods.
type Archive struct {
	Descriptor
	store objectstore.Store
	keys  Keys
}

// ErrNoArchive means that a store has no descriptor.
var ErrNoArchive = errors.New("there is no archive: " + descriptorName + " is missing")

// Open reads the descriptor of an archive.
func Open(ctx context.Context, store objectstore.Store, keys Keys) (*Archive, error) {
	object, err := store.Get(ctx, descriptorName)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%s: %w", store, ErrNoArchive)
	}
	if err != nil {
		return nil, err
	}
	defer object.Close()
	text, err := io.ReadAll(io.LimitReader(object, maxDescriptor))
	if err != nil {
		return nil, err
	}
	a := &Archive{store: store, keys: keys}
	a.Hash = op.XXHash.String() // release 1.2.0 names none
	err = json.Unmarshal(text, &a.Descriptor)
	switch {
	case a.Format > formatRedisSlots:
		return nil, fmt.Errorf("%s has a newer format; use the version that wrote it, or a later one", store)
	case err != nil || a.Descriptor != newDescriptor(a.Cluster, a.ID, a.Began) || a.Cluster == "":
		return nil, fmt.Errorf("%s: %s is damaged; delete it, and the running cluster writes it again", store, descriptorName)
	}
	return a, nil
}

// WithKeys returns the same archive for other keys.
func (a *Archive) WithKeys(keys Keys) *Archive {
	return &Archive{Descriptor: a.Descriptor, store: a.store, keys: keys}
}

// Encryption reports whether the newest configuration is encrypted. known is false if there is none.
func (a *Archive) Encryption(ctx context.Context) (encrypted, known bool, err error) {
	configs, err := collect(list(a.store.List(ctx, configsFolder, ""), parseConfig))
	if err != nil {
		return false, false, err
	}
	for _, c := range slices.Backward(configs) {
		err := a.WithKeys(Keys{}).read(ctx, c.name(), nil, func(*bufio.Reader) error { return nil })
		switch {
		case errors.Is(err, errKey):
			return true, true, nil
		case !isDamage(err):
			return false, err == nil, err
		}
	}
	return false, false, nil
}

// HasPointFrom reports whether the archive has a point of a log time, or a later one.
func (a *Archive) HasPointFrom(ctx context.Context, time int64) (bool, error) {
	for _, err := range list(a.store.List(ctx, pointsFolder, fmt.Sprintf(pointsFolder+"%013d", time)), parsePoint) {
		return err == nil, err
	}
	return false, nil
}

// String returns the location.
func (a *Archive) String() string { return a.store.String() }

// list yields the objects of one kind. It skips other names, so other people's files are never read or deleted.
func list[T any](objects iter.Seq2[objectstore.Object, error], parse func(name string, size int64) (T, bool)) iter.Seq2[T, error] {
	return func(yield func(T, error) bool) {
		for object, err := range objects {
			parsed, ok := parse(object.Name, object.Size)
			if !ok && err == nil {
				continue
			}
			if !yield(parsed, err) {
				return
			}
		}
	}
}

func collect[T any](listing iter.Seq2[T, error]) ([]T, error) {
	return collectWhile(listing, func(T) bool { return true })
}

// collectWhile ends a listing at the first object that is not wanted.
func collectWhile[T any](listing iter.Seq2[T, error], wanted func(T) bool) (all []T, _ error) {
	for object, err := range listing {
		if err != nil {
			return nil, err
		}
		if !wanted(object) {
			break
		}
		all = append(all, object)
	}
	return all, nil
}

func (a *Archive) points(ctx context.Context) iter.Seq2[PointName, error] {
	return list(a.store.List(ctx, pointsFolder, ""), parsePoint)
}

func (a *Archive) basesOf(ctx context.Context, group uint64) ([]Base, error) {
	return collect(list(a.store.List(ctx, fmt.Sprintf(basesFolder+"%04d/", group), ""), parseBase))
}

func (a *Archive) segmentsAfter(ctx context.Context, b Base) ([]Segment, error) {
	return collect(list(a.store.List(ctx, b.logFolder(), b.logAfter(b.Index)), parseSegment))
}

// Tail is the end of a group's newest timeline.
type Tail struct {
	First    uint64 // the index of its oldest base
	Base     Base   // its newest
	Segments []Segment
	End      Position // up to which the segments continue that base
	AfterGap bool     // it does not continue the timeline before it
}

// Tail returns nil if the archive has no base of the group.
func (a *Archive) Tail(ctx context.Context, group uint64) (*Tail, error) {
	bases, err := a.basesOf(ctx, group)
	if err != nil || len(bases) == 0 {
		return nil, err
	}
	timelines := byTimeline(bases)
	bases = timelines[len(timelines)-1]
	newest := bases[len(bases)-1]
	segments, err := a.segmentsAfter(ctx, newest)
	if err != nil {
		return nil, err
	}
	c := newChain(newest, segments)
	afterGap := len(timelines) > 1 && bases[0].Index > 0 // two first leaders may both have begun one
	return &Tail{First: bases[0].Index, Base: newest, Segments: c.segments, End: c.end, AfterGap: afterGap}, nil
}

// byTimeline divides a listing.
func byTimeline(bases []Base) (timelines [][]Base) {
	for i, b := range bases {
		if i == 0 || b.Timeline != bases[i-1].Timeline {
			timelines = append(timelines, nil)
		}
		last := len(timelines) - 1
		timelines[last] = append(timelines[last], b)
	}
	return timelines
}
