package health

import (
	"cmp"
	"fmt"
	"log/slog"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/shard/internal/meta"
)

// Cause is the kind of a problem.
type Cause int

// The causes. From the first to NoSpace, a group takes no writes. [Causes] has their order.
const (
	Unformed Cause = iota // the first node of a new cluster waits for the others
	NoMajority
	NoLeader
	NoSpace // the disk of a node is full, and the group takes no writes
	Quarantine
	DataLost // and not yet copied to other nodes
	DiskFails
	DiskFull // on some nodes
	DiskSlow
	BadCertificate // it has ended, or ends soon
	Silent
	ClocksDiffer
	RecordMemory // the records of a node nearly fill its memory
	ClientMemory // so do its clients
	ManyClients
	MuchProtected
	ManySessions
	Behind
	HotKey    // gets most requests of a node; see [Health.State]
	FewCopies // a group has fewer replicas than it should have
	Stopping
	Migrating  // an import or a move from Redis is unfinished
	LostWrites // a node keeps committed entries that their group has lost
	SnapshotDamaged
	ArchiveTrouble // the archive fails, is behind, has a new gap, or is not the same on all nodes
	AwaitsRestore  // a new cluster takes no requests until it is restored
	NoneInMemory   // only cold replicas have a group's newest entries, so it takes no writes
	OneInMemory    // a group with cold replicas has a single warm one
	NotWoken       // a replica should be warm, and is cold or waking
	WritesFail     // a majority of a group runs, but does not store its entries
	SharedMachine  // a group would have no majority without one machine
	BrokenLink     // nodes that run do not reach each other
	LossyLink
	LossyNode   // its links lose far more packets than those of other nodes
	BlockedPort // other nodes no longer reach a port for clients
)

var causeNames = [...]string{
	Unformed: "unformed", NoMajority: "no_majority", NoLeader: "no_leader", NoSpace: "no_space", Quarantine: "quarantine", DataLost: "data_lost",
	DiskFails: "disk_fails", DiskFull: "disk_full", DiskSlow: "disk_slow", BadCertificate: "bad_certificate", Silent: "silent", ClocksDiffer: "clocks_differ",
	RecordMemory: "record_memory", ClientMemory: "client_memory", ManyClients: "many_clients", HotKey: "hot_key",
	MuchProtected: "much_protected", ManySessions: "many_sessions", Behind: "behind", FewCopies: "few_copies", Stopping: "stopping",
	Migrating: "migrating", LostWrites: "lost_writes", SnapshotDamaged: "snapshot_damaged", ArchiveTrouble: "archive", AwaitsRestore: "awaits_restore",
	NoneInMemory: "none_in_memory", OneInMemory: "one_in_memory", NotWoken: "not_woken", WritesFail: "writes_fail", SharedMachine: "shared_machine",
	BrokenLink: "broken_link", LossyLink: "lossy_link", LossyNode: "lossy_node", BlockedPort: "blocked_port",
}

var worstFirst = [len(causeNames)]Cause{
	Unformed, NoMajority, NoLeader, NoneInMemory, NoSpace, WritesFail, AwaitsRestore, Quarantine, DataLost, FewCopies, SnapshotDamaged, DiskFails, DiskFull, LostWrites, DiskSlow, BadCertificate, Silent, Stopping,
	BrokenLink, BlockedPort, LossyNode, OneInMemory, LossyLink, ClocksDiffer, RecordMemory, ClientMemory, ManyClients, MuchProtected, ManySessions, Behind, NotWoken, ArchiveTrouble, SharedMachine, Migrating, HotKey,
}

// Causes returns all causes, the worst first.
func Causes() []Cause { return slices.Clone(worstFirst[:]) }

// rank is lower for worse causes.
func (c Cause) rank() int { return slices.Index(worstFirst[:], c) }

// Name returns the name of the cause in metrics.
func (c Cause) Name() string { return causeNames[c] }

func (c Cause) stopsWrites() bool {
	return c <= NoSpace || c == AwaitsRestore || c == NoneInMemory || c == WritesFail
}

// costsCopies reports whether a group has fewer working replicas while the problem lasts.
func (c Cause) costsCopies() bool {
	return c.rank() <= DiskFull.rank() && c != AwaitsRestore || c == Silent || c == Stopping || c == BrokenLink || c == Behind || c == OneInMemory
}

// level is the level of the problem in the log.
func (c Cause) level() slog.Level {
	if c.stopsWrites() || c == LostWrites {
		return slog.LevelError
	}
	return slog.LevelWarn
}

// patience is how long a problem must last before it is logged. Restarts and elections are shorter.
func (c Cause) patience() time.Duration {
	switch c {
	case NoMajority, NoSpace, WritesFail, DiskFull, BlockedPort:
		return 2 * time.Second
	case Behind, Stopping, NotWoken, SharedMachine:
		return time.Minute
	}
	return 10 * time.Second
}

// noGroup is the group of a problem that concerns a whole node.
const noGroup = math.MaxUint64

// Problem is a state that needs attention.
type Problem struct {
	Cause  Cause
	Groups []uint64 // the groups concerned; 0 is the meta group
	Nodes  []string // the nodes at fault

	// The links of a problem lie between its one node and its Peers.
	Peers     []string
	Direction Direction
	// MayRun says that a silent node is not known to have stopped. It may serve behind a broken link.
	MayRun bool
	// Detail is the last error or a figure, or "". It changes while the problem lasts.
	Detail string
}

// String says in one sentence what is wrong and what to do. The sentence does not change while the
// problem lasts.
func (p Problem) String() string {
	groups, nodes := groupNames(p.Groups), names(p.Nodes)
	groupsHave := GroupsHave(p.Groups)
	switch p.Cause {
	case Unformed:
		return p.Nodes[0] + " waits for " + names(p.Nodes[1:]) + " to form the cluster: " +
			plural(len(p.Nodes)-1, "start it", "start them") + ", and check --init"
	case NoMajority:
		if len(p.Nodes) == 0 {
			return groupsHave + " no majority: too many replicas are in quarantine"
		}
		return groupsHave + " no majority: " + p.silence("")
	case NoLeader:
		return groupsHave + " no leader: an election takes a second; if it lasts, read the logs of " + nodes
	case NoneInMemory:
		return groupsHave + " no current copy in memory: writes pause until " + nodes + plural(len(p.Nodes), " has", " have") + " loaded the data; keep all nodes running"
	case WritesFail:
		return groupsHave + " no majority that stores writes: check the disk and the log of " + nodes + ", and start the nodes that are down"
	case OneInMemory:
		return groupsHave + " only one copy in memory, on " + nodes + ": stop no node until another copy has loaded; start the data nodes that are down, or add one"
	case SharedMachine:
		return p.sharing("one machine")
	case NotWoken:
		return nodes + plural(len(p.Nodes), " has", " have") + " not loaded " + groups + " into memory yet: wait while the replica is waking; if it stays cold, read the node's log, and check its --memory"
	case NoSpace, DiskFull:
		return "disk full on " + nodes + ": free space there, or lower --min-free"
	case Quarantine:
		return groupsHave + " a replica in quarantine on " + nodes + ": keep the other nodes running"
	case DataLost:
		return "the data of " + nodes + " is lost: other nodes copy it from the remaining replicas; if there are too few nodes, add one"
	case LostWrites:
		return "acknowledged writes were lost through an old copy of a disk: their entries are in the folder lost-writes on " + nodes + "; review them, then remove the folder"
	case FewCopies:
		return groupsHave + " too few replicas: stop no node until they are copied; if there are too few nodes, add some, or lower the setting replicas"
	case Stopping:
		return nodes + plural(len(p.Nodes), " is", " are") + " stopping: stop no other node until " + plural(len(p.Nodes), "it is", "they are") + " back"
	case DiskFails:
		return "the last write to disk failed on " + nodes + ": check the disk"
	case SnapshotDamaged:
		return groupsHave + " a damaged snapshot on " + nodes + ": it is being written anew; stop no node, and check the disk"
	case DiskSlow:
		return "disk slow on " + nodes + ": other nodes lead until it has been healthy for a minute; check the disk"
	case BadCertificate:
		return "the certificate of " + nodes + " has expired or expires soon: issue a new one with ringraft cert node, and copy it there"
	case Silent:
		return p.silence("")
	case BrokenLink, LossyLink:
		return p.linkSentence("")
	case LossyNode:
		return nodes + " loses packets: other nodes lead until that has ended; check its network"
	case BlockedPort:
		return "a port for clients is blocked on " + nodes + ": clients are sent to other nodes; check its firewall"
	case ClocksDiffer:
		if len(p.Nodes) == 1 {
			return "the clock of " + nodes + " and the cluster's time differ by seconds: check NTP"
		}
		return "the clocks of " + nodes + " differ by seconds: synchronize them with NTP"
	case RecordMemory:
		return "records nearly fill the memory of " + nodes + ": add nodes, lower max-bytes, or raise --memory if the machine has more"
	case ClientMemory:
		return "client memory nearly full on " + nodes + ": look for clients that do not read their replies, or raise --client-memory"
	case ManyClients:
		return "connection limit nearly reached on " + nodes + ": look for connection leaks, or raise ulimit -n and --memory"
	case ArchiveTrouble:
		return "the archive needs attention: ringraft cluster status says why"
	case AwaitsRestore:
		return "the cluster waits for a restore: run ringraft snapshot restore, or read the log of a node with --archive-restore; to start empty, run ringraft cluster config set await-restore off"
	case Migrating:
		return "a migration from Redis is unfinished, so keys may be missing and do not expire: wait while an import or a first load runs; otherwise repeat the import, or run ringraft migrate follow and finish"
	case HotKey:
		return "one key of " + groups + " gets most requests to " + nodes + ": cache its value in the clients, or spread it over several keys; ringraft hotkeys names it"
	case MuchProtected:
		return "protected records nearly fill " + groups + ": delete some, or raise max-bytes or --memory"
	case ManySessions:
		return groupsHave + " nearly reached the session limit: let programs share a client, and end its sessions"
	}
	return nodes + plural(len(p.Nodes), " has", " have") + " not caught up with " + groups + " yet: stop no other node"
}

// silence returns the sentence of Silent, with a detail unless that is "".
func (p Problem) silence(detail string) string {
	fact := names(p.Nodes) + plural(len(p.Nodes), " does not answer", " do not answer")
	return withDetail(fact, detail) + "; " + p.silenceAdvice()
}

func (p Problem) silenceAdvice() string {
	if p.MayRun {
		return "check the network, and whether " + plural(len(p.Nodes), "it runs", "they run")
	}
	return "start " + plural(len(p.Nodes), "it", "them") + " again"
}

func plural(n int, one, many string) string {
	if n == 1 {
		return one
	}
	return many
}

// groupNames returns "group 1", "groups 1, 2 and meta" or "the meta group".
func groupNames(groups []uint64) string {
	var all []string
	for _, id := range groups {
		if id != meta.Group {
			all = append(all, fmt.Sprint(id))
		}
	}
	if len(all) < len(groups) {
		all = append(all, "meta")
	}
	switch {
	case len(all) > 1:
		return "groups " + names(all)
	case len(all) == 1 && all[0] == "meta":
		return "the meta group"
	}
	return "group " + names(all)
}

// GroupsHave returns "group 1 has" or "groups 1 and 2 have".
func GroupsHave(groups []uint64) string {
	return groupNames(groups) + plural(len(groups), " has", " have")
}

// maxNames is the maximum number of names in a sentence.
const maxNames = 8

// names returns "a, b and c".
func names(all []string) string {
	if len(all) > maxNames {
		return fmt.Sprintf("%s and %d more", strings.Join(all[:maxNames], ", "), len(all)-maxNames)
	}
	if len(all) < 2 {
		return strings.Join(all, "")
	}
	last := len(all) - 1
	return strings.Join(all[:last], ", ") + " and " + all[last]
}

// count returns "1 node" or "3 nodes".
func count(n int, what string) string { return fmt.Sprint(n, plural(n, " "+what, " "+what+"s")) }

// shortSilence is how long a node may be silent before it matters when it is replaced, in ms.
const shortSilence = 20_000

// Now returns the sentence of a problem, with its detail, and with what happens next and when. Unlike [Problem.String], it changes
// while the problem lasts.
func (h Health) Now(p Problem) string {
	switch {
	case p.Cause == ClocksDiffer && h.clocks != "":
		return h.clocks
	case p.Cause == ArchiveTrouble && h.archive != "":
		return h.archive
	case p.Cause == SharedMachine && h.machines[p.Nodes[0]] != "":
		return p.sharing("machine " + h.machines[p.Nodes[0]])
	case p.Cause == NoMajority && p.MayRun: // they may be a majority that serves, and a recovery would lose its writes
		return GroupsHave(p.Groups) + " no majority: " + p.silence(p.Detail)
	case p.Cause == NoMajority:
		return p.String() + "; " + remedy(p.Groups...)
	case p.Cause == Silent:
		return h.silenceNow(p)
	case p.Cause == BrokenLink || p.Cause == LossyLink:
		return p.linkSentence(p.Detail)
	case p.Detail != "":
		return strings.Replace(p.String(), ": ", " ("+p.Detail+"): ", 1)
	}
	return p.String()
}

// silenceNow says when the nodes are replaced, once that matters.
func (h Health) silenceNow(p Problem) string {
	var all []clusterop.Silence
	for _, node := range p.Nodes {
		if s, known := h.silent[node]; known {
			all = append(all, s)
		}
	}
	if len(all) < len(p.Nodes) {
		return p.silence(p.Detail)
	}
	longest := slices.MaxFunc(all, func(a, b clusterop.Silence) int { return cmp.Compare(a.For, b.For) })
	if longest.For < shortSilence {
		return p.silence(p.Detail)
	}
	next := slices.MinFunc(all, func(a, b clusterop.Silence) int { return cmp.Compare(a.Left, b.Left) })
	text := names(p.Nodes) + plural(len(all), " has", " have") + " been silent for " + Roughly(longest.For)
	text = withDetail(text, p.Detail) + ": " + p.silenceAdvice()
	if next.Kept != "" {
		return text + "; no replacement, because " + next.Kept
	}
	if p.MayRun {
		return text + "; " + plural(len(all), "it", next.Node) + " is replaced in " + Roughly(next.Left)
	}
	return text + ", or " + plural(len(all), "it", next.Node) + " is replaced in " + Roughly(next.Left)
}

// Roughly returns a time in ms for people, such as "40 s", "4 min" or "3 h".
func Roughly(ms int64) string {
	t := time.Duration(ms) * time.Millisecond
	switch {
	case t < 2*time.Minute:
		return fmt.Sprintf("%d s", (t+time.Second-1)/time.Second)
	case t < 2*time.Hour:
		return fmt.Sprintf("%d min", t/time.Minute)
	}
	return fmt.Sprintf("%d h", t/time.Hour)
}
