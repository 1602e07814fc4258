package raftfsm

import (
	"github.com/ringraft/ringraft/internal/redis/database"
	"github.com/ringraft/ringraft/lru"
	"github.com/ringraft/ringraft/op"
)

// databases counts the keys with the prefixes @db1: to @db15:, see docs/decisions/0089-executor.md. The counts follow from the
// records, so neither snapshots nor digests have them.
type databases op.DatabaseCounts

// add counts a record. The sign is 1 for a new record and -1 for a removed one.
func (d *databases) add(key []byte, it *lru.Item, sign int64) {
	if db, _ := database.Split(key); db != 0 {
		d[db].Keys += sign
		if it.Deadline != 0 {
			d[db].Expiring += sign
		}
	}
}

// divide returns the counts of all databases. Database 0 has the rest of the total.
func (d *databases) divide(total op.KeyCount) op.DatabaseCounts {
	all := op.DatabaseCounts(*d)
	for _, n := range d {
		total.Keys -= n.Keys
		total.Expiring -= n.Expiring
	}
	all[0] = total
	return all
}
