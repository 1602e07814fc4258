package raftfsm

import (
	"bytes"

	"github.com/ringraft/ringraft/lru"
	"github.com/ringraft/ringraft/op"
)

// databases counts the keys with the prefixes @db1: to @db15:, see docs/decisions/0066-databases.md. The counts follow from the
// records, so neither snapshots nor digests have them.
type databases op.DatabaseCounts

// add counts a record. The sign is 1 for a new record and -1 for a removed one.
func (d *databases) add(key []byte, it *lru.Item, sign int64) {
	if db := databaseOf(key); db != 0 {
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

func databaseOf(key []byte) int {
	rest, found := bytes.CutPrefix(key, []byte("@db"))
	switch {
	case !found:
	case len(rest) > 1 && rest[1] == ':' && '1' <= rest[0] && rest[0] <= '9':
		return int(rest[0] - '0')
	case len(rest) > 2 && rest[2] == ':' && rest[0] == '1' && '0' <= rest[1] && rest[1] <= '5':
		return 10 + int(rest[1]-'0')
	}
	return 0
}
