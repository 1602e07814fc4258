package clusterop

import "github.com/ringraft/ringraft/internal/op"

// Status asks what a node knows of its replicas or, with All, what every node
// answers to that. Detail: a []NodeStatus.
type Status struct{ All bool }

// NodeStatus is what a node reports about itself.
type NodeStatus struct {
	Node     string          `codec:"node"`
	State    string          `codec:"state"` // up, draining, full, slow or down
	Redis    string          `codec:"redis"` // host:port for Redis clients, "" if it serves none
	Time     int64           `codec:"time"`  // by the node's system clock, in ms since the Unix epoch
	Replicas []ReplicaStatus `codec:"replicas"`
	Version  string          `codec:"version"`          // of the program
	Features uint64          `codec:"features"`         // the newest feature level that the node knows; 0 is FirstFeatures
	Silent   []Silence       `codec:"silent,omitempty"` // from the leader of the meta group
	// Requests are those of clients that the node has answered, by their duration: at most 1, 2, 4 … µs.
	Requests []int64 `codec:"requests,omitempty"`
	Memory   int64   `codec:"memory,omitempty"` // bytes that it has for records; 0 if that is not known

	// Answered is the exact number of Requests, of which only some are measured. Durations divides them into four classes for each
	// power of two.
	Answered  int64   `codec:"answered,omitempty"`
	Durations []int64 `codec:"durations,omitempty"`

	// What the clients of the node use, and may use: connections, and bytes of memory besides the records.
	Clients      Usage `codec:"clients,omitempty"`
	ClientMemory Usage `codec:"client_memory,omitempty"`
	// HotSlots have a key that gets most requests of the node's clients.
	HotSlots []uint16 `codec:"hot_slots,omitempty"`
	// BadCertificate says that the node's certificate has ended or ends soon.
	BadCertificate bool          `codec:"bad_certificate,omitempty"`
	Slow           []SlowRequest `codec:"slow,omitempty"` // the last ones, the newest first

	Sentinel   string `codec:"sentinel,omitempty"`   // host:port where it answers as a Redis Sentinel, or ""
	Standalone bool   `codec:"standalone,omitempty"` // as the master, it leads all groups that it holds
	// CountsDatabases is always true. Without it, a node of release 1.5 scans all keys of a database to answer DBSIZE.
	CountsDatabases bool `codec:"counts_databases,omitempty"`
	// DiskWrite is how long its recent writes to disk took, in µs. It is 0 if there were none.
	DiskWrite int64 `codec:"disk_write,omitempty"`
	// ProcessorLoad is how many percent of its processors were taken in the last seconds. It is nil if that is not known.
	ProcessorLoad *int `codec:"processor_load,omitempty"`
	// Archive is nil if the node has none.
	Archive *ArchiveStatus `codec:"archive,omitempty"`
	// ToldToStop says that it will stop as soon as its groups allow.
	ToldToStop bool `codec:"told_to_stop,omitempty"`
	// RSS is the bytes of its process in memory, and Disk those of the file system with its data. They are 0 if they are not known.
	RSS  int64 `codec:"rss,omitempty"`
	Disk Usage `codec:"disk,omitempty"`
	// RedisCluster is host:port of its port for Redis Cluster clients, or "".
	RedisCluster string `codec:"redis_cluster,omitempty"`
	// Forwarded counts the requests that it has passed to other nodes, and CrossGroupTxns the two-phase commits that it has coordinated.
	Forwarded      int64 `codec:"forwarded,omitempty"`
	CrossGroupTxns int64 `codec:"cross_group_txns,omitempty"`
	// OrderedCommands counts the Redis commands that have taken further commits to keep the order of their pipeline over several groups.
	OrderedCommands int64 `codec:"ordered_commands,omitempty"`
	// Snapshots are those that its leaders send, and those that its cold replicas fetch.
	Snapshots []SnapshotTransfer `codec:"snapshots,omitempty"`
	// LostWrites says that it keeps committed entries which their group has lost.
	LostWrites bool `codec:"lost_writes,omitempty"`
	// Clock compares its system clock with the cluster's.
	Clock ClockStatus `codec:"clock,omitempty"`
	// ProcessMemory is how many bytes its whole process may use. It is 0 if that is not known.
	ProcessMemory int64 `codec:"process_memory,omitempty"`
	// Witness says that it runs with --witness, and holds no records in memory.
	Witness bool `codec:"witness,omitempty"`
	// MissingPorts says by how many ports its range for Redis Cluster clients is too small.
	MissingPorts int `codec:"missing_ports,omitempty"`
	// DataInMemory says that its data directory is in memory, as in a tmpfs. Disk is then a part of ProcessMemory.
	DataInMemory bool `codec:"data_in_memory,omitempty"`
	// Polled says that, since its start, a client has sent a pop that does not block, and that is final from feature level 61 on.
	Polled bool `codec:"polled,omitempty"`

	// Links has the [Link.Notable] ones. A node that is asked for its own status alone adds all others.
	Links   []Link  `codec:"links,omitempty"`
	Fitness Fitness `codec:"fitness,omitempty"`
}

// ClockStatus compares the clocks, in ms. Differences under 2 s count as 0. See docs/decisions/0108-cluster-time.md.
type ClockStatus struct {
	Cluster  int64 `codec:"cluster"`            // the cluster time, by which stored deadlines end
	Wall     int64 `codec:"wall"`               // the time that clients see
	Skew     int64 `codec:"skew,omitempty"`     // how far the node's system clock is ahead of the majority's
	Step     int64 `codec:"step,omitempty"`     // how far the majority's are ahead of the time that clients see
	Disputed bool  `codec:"disputed,omitempty"` // no majority of the system clocks agrees
}

// Usage is how much is used of something, and may be.
type Usage struct {
	Used  int64 `codec:"used"`
	Limit int64 `codec:"limit"` // 0 if it is not known
}

// Nearly reports whether most of it is used.
func (u Usage) Nearly() bool { return u.Limit > 0 && u.Used > u.Limit/10*8 }

// SlowRequest is a request that a node has answered slowly. It has no keys, so that everybody may see it. The durations are in µs.
type SlowRequest struct {
	Time      int64  `codec:"time" json:"time"`           // of the answer, in ms since the Unix epoch
	Front     string `codec:"front" json:"front"`         // native, redis or http
	Operation string `codec:"operation" json:"operation"` // as the front calls it
	Total     int64  `codec:"total" json:"total_us"`
	Waiting   int64  `codec:"waiting" json:"waiting_us"` // the rest of the total: in queues, and for other requests and nodes
	Log       int64  `codec:"log" json:"log_us"`         // on the network and the disks of a majority
	Applying  int64  `codec:"applying" json:"applying_us"`
	ID        int64  `codec:"id,omitempty" json:"id"` // in the node's slow log, see SlowKeys
}

// Silence says since when a node has been silent, and what happens next.
type Silence struct {
	Node string `codec:"node"`
	For  int64  `codec:"for"`            // ms
	Left int64  `codec:"left"`           // ms until others get its replicas
	Kept string `codec:"kept,omitempty"` // why they do not, or ""
}

// ReplicaStatus is what a node tells of its replica of a group.
type ReplicaStatus struct {
	Group   uint64 `codec:"group"` // 0 is the meta group
	Role    string `codec:"role"`  // leader, follower, reader, candidate, starting, quarantined
	Term    uint64 `codec:"term"`
	Commit  uint64 `codec:"commit"`  // log index known to be committed
	Applied uint64 `codec:"applied"` // log index that the state machine has reached
	Keys    int64  `codec:"keys"`
	Bytes   int64  `codec:"bytes"`  // logical, of records, sessions and transactions
	Digest  uint64 `codec:"digest"` // of the state at Applied
	Reason  string `codec:"reason"` // why it is quarantined, or should not lead

	Expiring int64 `codec:"expiring,omitempty"` // the part of Keys with a time to live
	// Databases divides Keys and Expiring. It is nil if all keys are in database 0, and have no time to live.
	Databases *DatabaseCounts `codec:"databases,omitempty"`
	// HighDatabases continues it from database 16 on. It is nil if these have no keys.
	HighDatabases *[]DatabaseCount `codec:"high_databases,omitempty"`

	Protected    int64 `codec:"protected"`     // the part of Bytes that is never evicted
	Sessions     int64 `codec:"sessions"`      // with those that have ended but are not yet removed
	SessionBytes int64 `codec:"session_bytes"` // the part of Bytes that is sessions and their answers
	Locks        int64 `codec:"locks"`         // keys that transactions over several groups have locked

	NamedLocks int64 `codec:"named_locks,omitempty"` // locks of clients
	Waits      int64 `codec:"waits,omitempty"`       // reads that wait for a change: watches, and clients that wait for a lock

	Fallbacks uint64 `codec:"fallbacks,omitempty"` // reads at level [op.Fallback] since the replica started

	Time    int64  `codec:"time"`    // of the state, in ms since the Unix epoch
	Limit   int64  `codec:"limit"`   // of Bytes
	Evicted uint64 `codec:"evicted"` // records that this replica has evicted since its node's start
	Expired uint64 `codec:"expired"` // records that it has removed past their deadline

	// Loan is the part of Limit that the group has borrowed. It is negative while others cannot return what they have borrowed.
	Loan int64 `codec:"loan,omitempty"`
	// Kept is Protected without what is about to go: prepared transactions, and the pages of removed collections.
	Kept int64 `codec:"kept,omitempty"`
	// Lasting says that it has data of clients that is never evicted: locks, queues, outboxes or protected keys.
	Lasting bool `codec:"lasting,omitempty"`
	// Replaying says that it was elected, but may not have applied the entries of earlier terms yet.
	Replaying bool `codec:"replaying,omitempty"`
	// Staged is the logical bytes that a restore has brought so far.
	Staged int64 `codec:"staged,omitempty"`
	// LargestSlot is the part of Bytes in the slot that has most.
	LargestSlot int64 `codec:"largest_slot,omitempty"`
	// Shedding says that the sizes, or the replica's snapshot, include records which a split gives to another group.
	Shedding bool `codec:"shedding,omitempty"`
	// Dormant says that the replica stores its log, but holds no records until a split is over.
	Dormant bool `codec:"dormant,omitempty"`
	// Cold says that the replica has its records only on disk, and Waking that it is loading them. Applied and the sizes are 0 then.
	// Stored is the index that it would have applied, and SnapshotBytes the size of its snapshot.
	Cold          bool   `codec:"cold,omitempty"`
	Waking        bool   `codec:"waking,omitempty"`
	Stored        uint64 `codec:"stored,omitempty"`
	SnapshotBytes int64  `codec:"snapshot_bytes,omitempty"`
	// CloseFrom is the index that a follower needs to be close behind in bytes. Only a leader tells it.
	CloseFrom uint64 `codec:"close_from,omitempty"`
	// Stalled says that it leads, and that its entries have waited for a commit for seconds.
	Stalled bool `codec:"stalled,omitempty"`
	// SnapshotDamaged says that it could not restart, or fill another replica, until it has written a new snapshot.
	SnapshotDamaged bool `codec:"snapshot_damaged,omitempty"`

	// EvictedPersistent is the part of Evicted that had no time to live, and no rule with a policy of its own.
	EvictedPersistent uint64 `codec:"evicted_persistent,omitempty"`
	// Changes counts the changes of keys and functions that this replica has applied since its start.
	Changes uint64 `codec:"changes,omitempty"`
	// Migrating says that the group has the progress of an unfinished import or move from Redis.
	Migrating bool `codec:"migrating,omitempty"`
	// Rules may be nil. See [RuleStatuses].
	Rules *RuleReport `codec:"rules,omitempty"`

	MemoryUsed int64 `codec:"memory_used"` // bytes that the records take in memory
	MemoryHeld int64 `codec:"memory_held"` // bytes of the memory that they lie in, with what is free there

	Progress *Progress `codec:"progress,omitempty"` // from a leader whose group changes its replicas
	Voters   int       `codec:"voters,omitempty"`   // from a leader: how many replicas vote
	Last     LastEntry `codec:"last,omitempty"`     // from a replica that knows no leader
}

// DatabaseCounts has the number of keys in each of the first 16 databases of Redis clients.
type DatabaseCounts [16]KeyCount

// DatabaseCount is the number of keys in one database. Lists of them ascend by DB, and leave out empty databases.
type DatabaseCount struct {
	DB int `codec:"db"`
	KeyCount
}

// KeyCount is a number of keys.
type KeyCount struct {
	Keys     int64 `codec:"keys,omitempty"`
	Expiring int64 `codec:"expiring,omitempty"` // the part of Keys with a time to live
	// MeanDeadline is the average of their deadlines, in ms since the Unix epoch. It is 0 if that is not known.
	MeanDeadline int64 `codec:"mean_deadline,omitempty"`
}

// LastEntry is the newest entry that a replica has on disk, applied or not. A recovery would go on from there.
type LastEntry struct {
	Term  uint64 `codec:"term"`
	Index uint64 `codec:"index"`
	Time  int64  `codec:"time"` // in ms since the Unix epoch; 0 if it is not known
}

// Progress says how far the new replica of a group is.
type Progress struct {
	Step string `codec:"step" json:"step"` // starting, copying, catching up or finishing
	// Sent and Size are bytes of the snapshot that is on its way to the replica. Size is 0 if there is none.
	Sent int64 `codec:"sent" json:"sent_bytes"`
	Size int64 `codec:"size" json:"total_bytes"`
	Left int64 `codec:"left" json:"left_ms"` // until the snapshot has arrived, at its speed so far; 0 if that is not known
}

func (Status) Code() op.Code              { return op.CodeStatus }
func (Status) Check(op.Limits) *op.Error  { return nil }
func (o Status) AppendTo(b []byte) []byte { return op.AppendBool(b, o.All) }
func decodeStatus(r *op.Decoder) op.Op    { return Status{All: r.Bool("all")} }
