package archive

import (
	"bufio"
	"context"
	"encoding/json"
	"io"
	"slices"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/placement"
)

// Points and configurations are JSON. A point is never encrypted: it has no records, and nodes read it to prune the archive.

// maxDocument is how many bytes of JSON are read.
const maxDocument = 8 * clusterop.MaxConfig

// Point is one instant of the whole cluster.
type Point struct {
	Time   int64  `json:"time"` // not before the time of any group
	Reason string `json:"reason"`
	Config int64  `json:"config"` // the time under which its configuration is stored
	Marks  []Mark `json:"groups"`
	// These tell a cluster that has the data of its predecessor from one that has not. Both are false up to release 1.2.
	Restored bool `json:"restored,omitempty"` // the cluster has had a restore
	Blank    bool `json:"blank,omitempty"`    // it has had none, and has no keys
}

// Mark is the state of a group at a point.
type Mark struct {
	Timeline
	Index  uint64 `json:"index"`
	Digest uint64 `json:"digest,string"`
}

func (p Point) name() string {
	return PointName{Time: p.Time, Reason: p.Reason, groups: len(p.Marks)}.name()
}

// PutPoint returns the size of the object.
func (a *Archive) PutPoint(ctx context.Context, p Point) (int64, error) {
	text, _ := json.Marshal(p) // never fails
	return a.put(ctx, p.name(), text, nil)
}

func (a *Archive) readPoint(ctx context.Context, name PointName) (p Point, err error) {
	err = a.readDocument(ctx, name.name(), &p)
	if err == nil && p.name() != name.name() {
		err = &DamageError{name.name(), errMisnamed}
	}
	return p, err
}

func (a *Archive) readDocument(ctx context.Context, name string, document any) error {
	return a.read(ctx, name, nil, func(content *bufio.Reader) error {
		return json.NewDecoder(io.LimitReader(content, maxDocument)).Decode(document)
	})
}

// config is what an archive has of the cluster map.
type config struct {
	Configuration []byte            `json:"configuration"` // as in clusterop.Saved
	Slots         []uint64          `json:"slots"`
	Parents       map[uint64]uint64 `json:"parents"`
}

// EncodeConfig returns the content for [Archive.PutConfig].
func EncodeConfig(m placement.Map) []byte {
	c := config{Configuration: op.EncodeDetail(m.Configuration()), Slots: m.Slots, Parents: map[uint64]uint64{}}
	for _, g := range m.Groups {
		c.Parents[g.ID] = g.Parent
	}
	text, _ := json.Marshal(c) // never fails
	return text
}

// ConfigLife is how long later points may name a stored configuration, in ms. So a damaged one affects only some.
const ConfigLife = 60 * 60 * 1000

// PutConfig returns the size of the object.
func (a *Archive) PutConfig(ctx context.Context, time int64, encoded []byte) (int64, error) {
	return a.put(ctx, configName(time).name(), encoded, a.keys.Recipients)
}

func (a *Archive) readConfig(ctx context.Context, p Point) (c config, err error) {
	name := configName(p.Config).name()
	err = a.readDocument(ctx, name, &c)
	if err == nil && len(c.Slots) != op.Slots {
		err = &DamageError{name, errMisnamed}
	}
	return c, err
}

// owners returns the groups that have had a slot, the earliest first.
func (c config) owners(slot uint16) (groups []uint64) {
	for group := c.Slots[slot]; group != 0 && !slices.Contains(groups, group); group = c.Parents[group] {
		groups = slices.Insert(groups, 0, group)
	}
	return groups
}
