package consensus

// A log's index takes memory for each entry. This file bounds that memory for the whole node. The usual snapshots keep it near 1 % of the
// state. But a node may have many groups, and a log keeps older entries for the archive and for replicas that catch up. At the limit, the
// longest logs take a snapshot, and keep no older entries.

// indexEntryBytes is the most memory for one entry. The shared log needs 12 bytes in a slice, which exists twice while it grows. A bolt
// log has its index on disk.
const indexEntryBytes = 32

// exceedsLogMemory reports whether the node's logs exceed HostConfig.LogMemory, and logs has more than an even share.
func (h *Host) exceedsLogMemory(logs *aheadLogs) bool {
	limit := h.cfg.LogMemory / indexEntryBytes
	if limit == 0 {
		return false
	}
	replicas := h.replicas.all()
	if logs.length()*int64(len(replicas)) <= limit {
		return false
	}
	var entries int64
	for _, replica := range replicas {
		entries += replica.logs.length()
	}
	return entries > limit
}

// length returns the number of entries in the log. A log that is closed has none.
func (l *aheadLogs) length() int64 {
	first, err := l.FirstIndex()
	if err != nil || first == 0 {
		return 0
	}
	last, err := l.LastIndex()
	if err != nil || last < first {
		return 0
	}
	return int64(last - first + 1)
}
