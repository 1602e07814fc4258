package keycount

import (
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/internal/redis/database"
	"github.com/ringraft/ringraft/lru"
	"github.com/ringraft/ringraft/raftfsm/internal/ownership"
)

// databases counts keys by database and slot. A database takes memory only once it has had a key.
type databases struct {
	all      keyCounts
	byNumber []*keyCounts
}

// add counts a client's record. The sign is 1 for a new record and -1 for a removed one.
func (d *databases) add(slot uint16, key []byte, it *lru.Item, sign int64) {
	db, _ := database.Split(key)
	change := clusterop.KeyCount{Keys: sign}
	if it.Deadline != 0 {
		change.Expiring = sign
	}
	d.addTo(db, slot, change)
	d.byNumber[db].deadlines.add(sign * it.Deadline)
}

func (d *databases) addTo(db int, slot uint16, change clusterop.KeyCount) {
	if db >= len(d.byNumber) {
		d.byNumber = append(d.byNumber, make([]*keyCounts, db+1-len(d.byNumber))...)
	}
	if d.byNumber[db] == nil {
		d.byNumber[db] = new(keyCounts)
	}
	d.byNumber[db].add(slot, change)
	d.all.add(slot, change)
}

// AnyDatabase stands for the keys of all databases.
const AnyDatabase = -1

// of returns nil for a database that has had no key.
func (d *databases) of(db int) *keyCounts {
	switch {
	case db == AnyDatabase:
		return &d.all
	case db < len(d.byNumber):
		return d.byNumber[db]
	}
	return nil
}

// keyCounts counts keys by slot. nil has none.
type keyCounts struct {
	total          clusterop.KeyCount
	keys, expiring slotCounts
	deadlines      deadlineSum // of all slots; only for a single database
}

func (c *keyCounts) add(slot uint16, change clusterop.KeyCount) {
	c.total.Keys += change.Keys
	c.total.Expiring += change.Expiring
	c.keys.add(slot, change.Keys)
	c.expiring.add(slot, change.Expiring)
}

func (c *keyCounts) inSlot(slot uint16) clusterop.KeyCount {
	if c == nil {
		return clusterop.KeyCount{}
	}
	return clusterop.KeyCount{Keys: c.keys.of(slot), Expiring: c.expiring.of(slot)}
}

// outside adds up the slots that are not omitted. nil omits none.
func (c *keyCounts) outside(omitted *ownership.Set) clusterop.KeyCount {
	switch {
	case c == nil:
		return clusterop.KeyCount{}
	case omitted == nil:
		return c.total
	}
	return minus(c.total, clusterop.KeyCount{Keys: c.keys.in(omitted), Expiring: c.expiring.in(omitted)})
}

func minus(a, b clusterop.KeyCount) clusterop.KeyCount {
	return clusterop.KeyCount{Keys: a.Keys - b.Keys, Expiring: a.Expiring - b.Expiring}
}
