package migrate

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/ringraft/ringraft/internal/redis/rdb"
)

// Each key of the cluster belongs to at most one shard, and only that shard's stream changes it. So streams need no common order, and a
// flush or a second copy of one shard leaves the others alone. See docs/decisions/0094-migration.md.

// scope is the part of the cluster that belongs to a shard. The zero value is the whole cluster, with its functions.
type scope struct {
	databases map[int]int // from the source's number to the cluster's; nil: the same
	slots     *slotSet    // of Redis Cluster; nil: all
}

func (s scope) isWhole() bool { return s.databases == nil && s.slots == nil }

// owns reports whether a key of the cluster is in the scope.
func (s scope) owns(key Key) bool { return s.sourceDB(key.DB) >= 0 && s.slots.hasKey([]byte(key.Name)) }

// ownsIn is owns for one database of the cluster, or for allDatabases.
func (s scope) ownsIn(db int, key Key) bool {
	return (db == allDatabases || key.DB == db) && s.owns(key)
}

// sourceDB returns the source's number for a database of the cluster, or -1.
func (s scope) sourceDB(db int) int {
	if s.databases == nil {
		return db
	}
	for from, to := range s.databases {
		if to == db {
			return from
		}
	}
	return -1
}

// clusterDB returns the cluster's number for a database of the source.
func (s scope) clusterDB(db int) (int, error) {
	if s.databases == nil {
		return db, nil
	}
	to, mapped := s.databases[db]
	if !mapped {
		return 0, fmt.Errorf("database %d of Redis is in use, and has no place in the cluster; add the argument N=URL/%d, with a free database N", db, db)
	}
	return to, nil
}

// checkDatabases fails if a server has keys in a database that is not mapped.
func (s scope) checkDatabases(server info) error {
	for _, db := range slices.Sorted(maps.Keys(server.databases())) {
		if _, err := s.clusterDB(db); err != nil {
			return err
		}
	}
	return nil
}

func (s scope) checkSlot(name []byte) error {
	if s.slots.hasKey(name) {
		return nil
	}
	return fmt.Errorf("%w: key %.200q is at a master that did not have its slot %d", errResharded, name, slotOf(name))
}

// mapParts gives a source's parts the cluster's database numbers.
func (s scope) mapParts(parts dataset) dataset {
	return func(visit rdb.Visitor) error {
		return parts(func(p *rdb.Part) error {
			if p.Type == rdb.Library {
				return visit(p)
			}
			db, unmapped := s.clusterDB(p.DB)
			if err := cmp.Or(unmapped, s.checkSlot(p.Key)); err != nil {
				return err
			}
			mapped := *p // the reader uses p for the key's next part
			mapped.DB = db
			return visit(&mapped)
		})
	}
}

// skips reports whether a source's command changes nothing in the scope. See libraries.go for functions.
func (s scope) skips(c command) bool {
	switch c.name() {
	case "FUNCTION", "SCRIPT":
		return !s.isWhole()
	case "FLUSHDB":
		_, err := s.clusterDB(c.db)
		return err != nil
	}
	return false
}

// mapCommand gives a source's command the cluster's database numbers. It fails for a command that would leave the scope.
func (s scope) mapCommand(c *command) (err error) {
	if s.isWhole() || c.name() == "FLUSHALL" {
		return nil
	}
	switch c.name() {
	case "SWAPDB":
		err = errors.New("the cluster cannot swap databases; begin again with --replace")
	case "EVAL", "EVALSHA":
		err = errors.New("a script could change the keys of another source; set lua-replicate-commands yes at Redis, and begin again with --replace")
	case "TRIMSLOTS", "SFLUSH", "CLUSTER": // these replicate an atomic slot migration
		err = errResharded
	case "MOVE":
		err = s.mapArgument(c, 2)
	case "COPY":
		for i := 3; i < len(c.args) && err == nil; i++ {
			if c.has(i, "db") {
				err = s.mapArgument(c, i+1)
			}
		}
	}
	db, unmapped := s.clusterDB(c.db)
	if err := cmp.Or(err, unmapped, s.checkFirstKey(*c, db)); err != nil {
		return err
	}
	c.db = db
	return nil
}

// mapArgument maps the database number at args[i]. It leaves a malformed command for the cluster to refuse.
func (s scope) mapArgument(c *command, i int) error {
	if i >= len(c.args) {
		return nil
	}
	from, err := strconv.Atoi(string(c.args[i]))
	if err != nil {
		return nil
	}
	to, err := s.clusterDB(from)
	c.args[i] = strconv.AppendInt(nil, int64(to), 10)
	return err
}

// checkFirstKey checks a command that will run in database db. In a Redis Cluster, all of its keys have the same slot.
func (s scope) checkFirstKey(c command, db int) error {
	at := 1
	switch c.name() {
	case "BITOP", "XGROUP", "MSETEX", "LMPOP", "ZMPOP", "PFDEBUG":
		at = 2
	}
	if c.flushes() || at >= len(c.args) {
		return nil
	}
	if db == 0 && keyOf(string(c.args[at])).DB != 0 {
		return errors.New("the cluster uses the key's prefix for another database; rename it at the source, and begin again with --replace")
	}
	return s.checkSlot(c.args[at])
}
