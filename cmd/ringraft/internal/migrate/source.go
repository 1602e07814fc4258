package migrate

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/ringraft/ringraft/internal/redis/database"
)

// This file turns the sources that a user names into shards: the servers that hold the keys.

// Source is a Redis, or any node of a Redis Cluster.
type Source struct {
	Server
	// Databases maps the source's databases to the cluster's. With nil, all keep their numbers.
	Databases map[int]int
}

// Sources are the sources of one move. [Sources.Add] keeps their databases apart.
type Sources []Source

// Add returns the sources with one more. It joins the databases of sources with the same address.
func (sources Sources) Add(added Source) (Sources, error) {
	if len(sources) > 0 && (added.Databases == nil || sources[0].Databases == nil) {
		return nil, errors.New("each of several sources needs its own database, as in 0=URL 1=URL; for a Redis Cluster, name only one node")
	}
	for _, db := range added.Databases {
		if err := sources.checkFree(db, added.Address); err != nil {
			return nil, err
		}
	}
	i := slices.IndexFunc(sources, func(s Source) bool { return s.Address == added.Address })
	if i < 0 {
		return append(sources, added), nil
	}
	for db := range added.Databases {
		if _, mapped := sources[i].Databases[db]; mapped {
			return nil, fmt.Errorf("database %d of %s is named twice", db, added.Address)
		}
	}
	maps.Copy(sources[i].Databases, added.Databases)
	return sources, nil
}

func (sources Sources) checkFree(db int, address string) error {
	if db < 0 || db >= database.Count {
		return fmt.Errorf("%s cannot move into database %d: Ringraft has databases 0 to %d", address, db, database.Count-1)
	}
	for _, s := range sources {
		if slices.Contains(slices.Collect(maps.Values(s.Databases)), db) {
			return fmt.Errorf("both %s and %s would move into database %d, and overwrite each other's keys; give each its own", s.Address, address, db)
		}
	}
	return nil
}

// String returns the addresses, without credentials.
func (sources Sources) String() string {
	addresses := make([]string, len(sources))
	for i, s := range sources {
		addresses[i] = s.Address
	}
	return strings.Join(addresses, ", ")
}

// shard is a standalone Redis, or a master of a Redis Cluster.
type shard struct {
	Server
	scope scope
	node  string // its id in the Redis Cluster
}

// openScoped returns the shard's keys, under the cluster's database numbers.
func (s shard) openScoped(ctx context.Context) (*keyspace, error) {
	k, err := s.open(ctx)
	k.scope = s.scope
	return k, err
}

// layout is a source with its shards.
type layout struct {
	Source
	shards []shard           // in the order of their first slots
	nodes  map[string]Server // all nodes of a Redis Cluster, by id
}

func (l layout) isCluster() bool { return l.nodes != nil }

// slots returns the slot ranges of each shard. Those of a standalone Redis are "".
func (l layout) slots() []string {
	ranges := make([]string, len(l.shards))
	for i, s := range l.shards {
		ranges[i] = s.scope.slots.String()
	}
	return ranges
}

// discover finds the shards. It fails for a Redis Cluster that is being resharded.
func (s Source) discover(ctx context.Context) (layout, error) {
	k, err := s.open(ctx)
	if err != nil {
		return layout{}, err
	}
	k.close()
	if !k.info.isCluster() {
		return layout{Source: s, shards: []shard{{Server: s.Server, scope: scope{databases: s.Databases}}}}, nil
	}
	l, _, err := s.askNode(ctx, s.Server)
	if err != nil {
		return layout{}, err
	}
	return l, l.confirm(ctx)
}

func (sources Sources) discover(ctx context.Context) ([]layout, error) {
	var layouts []layout
	for _, s := range sources {
		l, err := s.discover(ctx)
		if err != nil {
			return nil, err
		}
		layouts = append(layouts, l)
	}
	return layouts, nil
}
