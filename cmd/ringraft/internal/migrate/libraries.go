package migrate

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/ringraft/ringraft/internal/redis/rdb"
	"github.com/ringraft/ringraft/server/resp/script"
)

// Functions belong to no database or slot. So shards that share a cluster do not replay FUNCTION: one shard's FUNCTION FLUSH would delete
// the libraries of all. Each reports its libraries instead, and the cluster gets their union.

// librarySet maps the text of each library to the address of a server that has it.
type librarySet map[string]string

func (set librarySet) add(address string, texts []string) {
	for _, text := range texts {
		set[text] = address
	}
}

func (set librarySet) texts() []string { return slices.Sorted(maps.Keys(set)) }

// checkConflicts fails if different libraries use the same name, for themselves or for a function.
func (set librarySet) checkConflicts(ctx context.Context) error {
	pool := script.NewPool()
	owners := map[string]string{}
	for _, text := range set.texts() {
		library, err := pool.Load(ctx, text)
		if err != nil {
			continue // see checkLibraries
		}
		names := []string{fmt.Sprintf("library %q", library.Name)}
		for _, function := range library.Functions {
			names = append(names, fmt.Sprintf("function %q", function.Name))
		}
		for _, name := range names {
			if owner, taken := owners[name]; taken {
				return fmt.Errorf("the %s differs between %s and %s, and all databases share their functions; make it equal, or rename one", name, owner, set[text])
			}
			owners[name] = set[text]
		}
	}
	return nil
}

// setLibraries replaces all libraries by sorted texts.
func (k *keyspace) setLibraries(ctx context.Context, texts []string) error {
	present, err := k.libraries(ctx)
	if err != nil || slices.Equal(present, texts) {
		return err
	}
	// One command, so the old libraries stay if a new one does not load.
	_, err = k.do(ctx, 0, "FUNCTION", "RESTORE", rdb.Plain.Payload(libraryParts(texts)...), "FLUSH")
	return err
}

// libraryUnion keeps the cluster's libraries equal to those of all shards.
type libraryUnion struct {
	handled  librarySet // the last one that was stored, or had a conflict
	conflict error      // is normal while a new version is loaded on one master after the other
}

// update does nothing until all shards have reported their libraries.
func (u *libraryUnion) update(ctx context.Context, c *Cluster, states []shardState) error {
	set := librarySet{}
	for _, s := range states {
		if !s.librariesKnown {
			return nil
		}
		set.add(s.master.Address, s.libraries)
	}
	if u.handled != nil && maps.Equal(set, u.handled) {
		return nil
	}
	u.handled = set
	u.conflict = set.checkConflicts(ctx)
	if u.conflict != nil {
		return nil
	}
	stored := c.keyspace()
	defer stored.close()
	return stored.setLibraries(ctx, set.texts())
}
