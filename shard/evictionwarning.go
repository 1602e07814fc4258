package shard

// Redis's default policy evicts nothing, so a program may keep data in keys that our default evicts. Until somebody chooses a policy, each
// replica logs such evictions. See docs/decisions/0095-eviction-rules.md.

// evictionWarningPause is the least time between two warnings of a replica, in ms.
const evictionWarningPause = 10 * 60_000

// evictionWarning is the last such warning of a replica.
type evictionWarning struct {
	evicted    uint64 // keys without a TTL until then
	quietUntil int64  // by the clock of the node
}

// warnOfEvictions logs that keys without a TTL were evicted since the last warning.
func (d *leaderDuties) warnOfEvictions() {
	settings := d.group.current().Settings
	now := d.group.clock()
	if settings.PolicyChosen() || now < d.warned.quietUntil {
		return
	}
	evicted := d.group.fsm.Stats().EvictedPersistent
	if evicted <= d.warned.evicted {
		return
	}
	d.group.log.Warn("keys without a TTL were evicted, and nobody has chosen a maxmemory-policy: "+
		"set it to noeviction or volatile-lru to keep such keys, or to the current policy to accept this",
		"keys", evicted-d.warned.evicted, "policy", settings.Policy().String())
	d.warned = evictionWarning{evicted: evicted, quietUntil: now + evictionWarningPause}
}
