package migrate

import (
	"context"
	"slices"

	"github.com/ringraft/ringraft/internal/redis/rdb"
	"github.com/ringraft/ringraft/server/transfer"
)

// inventory decides whether a cluster can load a dataset, before anything is stored or deleted. It adds the libraries to the check of
// package transfer.
type inventory struct {
	*transfer.Inventory
	cluster   *Cluster
	libraries []string
}

func (c *Cluster) newInventory() *inventory {
	return &inventory{Inventory: transfer.NewInventory(c.placed), cluster: c}
}

// addAll finishes the inventory. It stops at the first part that the cluster would refuse.
func (inv *inventory) addAll(ctx context.Context, parts dataset) error {
	limits := inv.cluster.placed.Limits()
	defer inv.Finish()
	return parts(func(p *rdb.Part) error {
		if p.Type == rdb.Library {
			inv.libraries = append(inv.libraries, string(p.Value))
			return nil
		}
		k := transfer.Key{Part: p}
		if err := transfer.Check(k, limits); err != nil {
			return err
		}
		inv.AddKey(k)
		return ctx.Err()
	})
}

// addStoredLibraries adds those of the cluster, which other databases may use. It fails if the dataset would replace one.
func (inv *inventory) addStoredLibraries(ctx context.Context) error {
	if len(inv.libraries) == 0 {
		return nil
	}
	stored := inv.cluster.keyspace()
	defer stored.close()
	texts, err := stored.libraries(ctx)
	if err != nil {
		return err
	}
	all := librarySet{}
	all.add("the cluster", texts)
	all.add("the input", inv.libraries)
	inv.libraries = all.texts()
	return all.checkConflicts(ctx)
}

// merge adds another dataset. A library that both have counts once.
func (inv *inventory) merge(other *inventory) {
	inv.AddAll(other.Demand)
	inv.libraries = append(inv.libraries, other.libraries...)
	slices.Sort(inv.libraries)
	inv.libraries = slices.Compact(inv.libraries)
}

// check returns the first reason why the dataset would not load into an empty cluster, or nil.
func (inv *inventory) check(ctx context.Context, mayEvict bool) error {
	if problems := checkLibraries(ctx, inv.libraries, inv.cluster.maxValue()); len(problems) > 0 {
		return problems[0]
	}
	return inv.Check(nil, mayEvict)
}
