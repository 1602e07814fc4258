package health

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/archivehealth"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard/internal/meta"
)

// The states of a cluster.
const (
	Healthy     = "healthy"     // nothing needs attention, and any one node may stop
	Degraded    = "degraded"    // all requests are served, but something needs attention
	Unavailable = "unavailable" // a group takes no writes
)

// Health is the state of a cluster, from [Diagnose].
type Health struct {
	Problems      []Problem // the worst first
	Notices       []string  // sentences that do not change the state
	nodes, groups int
	witnesses     int
	single        bool                         // see unreplicated
	silent        map[string]clusterop.Silence // by node
	machines      map[string]string            // by node
	clocks        string                       // the sentence of ClocksDiffer, with the difference
	archive       string                       // the sentences of ArchiveTrouble
}

// State returns Healthy, Degraded or Unavailable. A hot key or a migration is worth knowing, but the cluster is healthy: scripts need not
// wait for its end.
func (h Health) State() string {
	switch {
	case len(h.Problems) == 0 || h.Problems[0].Cause == HotKey || h.Problems[0].Cause == Migrating:
		return Healthy
	case h.Problems[0].Cause.stopsWrites():
		return Unavailable
	}
	return Degraded
}

// String returns the state and, in one sentence, the worst problem.
func (h Health) String() string {
	if len(h.Problems) > 0 {
		return h.State() + ": " + h.Now(h.Problems[0])
	}
	nodes := count(h.nodes, "node")
	if h.witnesses > 0 {
		nodes += fmt.Sprintf(" (%d %s)", h.witnesses, plural(h.witnesses, "witness", "witnesses"))
	}
	text := fmt.Sprintf("%s: %s, %s", Healthy, nodes, count(h.groups, "group"))
	if h.single {
		text += "; one replica per group, so stopping a node causes an outage"
	}
	return text
}

// diagnosis collects the problems of a cluster.
type diagnosis struct {
	groups map[uint64][]string // the nodes that vote in each group
	nodes  map[string]clusterop.NodeStatus
	most   int64 // bytes that a group may hold
	sized  bool  // the limits follow the memory of the nodes
	found  []Problem

	emptied []string // nodes whose lost replicas are not replaced yet
}

func newDiagnosis(m placement.Map, answers []clusterop.NodeStatus) *diagnosis {
	d := &diagnosis{groups: map[uint64][]string{meta.Group: m.Voters()}, nodes: map[string]clusterop.NodeStatus{}, most: m.Settings.MaxBytes}
	d.emptied = m.Lost()
	d.sized = m.Settings.Automatic && slices.ContainsFunc(m.Nodes, func(n placement.Node) bool { return n.Room > 0 })
	for _, g := range m.Groups {
		d.groups[g.ID] = meta.NodesOf(g)
	}
	for _, a := range answers {
		d.nodes[a.Node] = a
	}
	return d
}

// Diagnose finds out what is wrong with a cluster, from the status of its nodes. If a node is
// missing in answers, it was not asked. Then Diagnose does not judge it, nor the groups in which it
// votes. A node is down if nobody has got its answer.
func Diagnose(m placement.Map, answers []clusterop.NodeStatus) Health {
	d := newDiagnosis(m, answers)
	silent := map[string]clusterop.Silence{}
	for _, a := range answers {
		for _, s := range a.Silent {
			silent[s.Node] = s
		}
	}
	for _, id := range sortedKeys(d.groups) {
		d.checkGroup(id, d.groups[id])
	}
	for _, g := range m.Groups {
		d.checkMemoryCopies(g)
	}
	for _, id := range sortedKeys(d.nodes) {
		if n, _ := m.Node(id); n.State != placement.Lost {
			d.checkNode(d.nodes[id])
		}
	}
	hot := map[uint64][]string{} // nodes by group
	for _, a := range answers {
		for _, slot := range a.HotSlots {
			group := m.GroupOf(slot % op.Slots)
			hot[group] = append(hot[group], a.Node)
		}
	}
	for _, group := range sortedKeys(hot) {
		d.add(HotKey, group, hot[group]...)
	}
	for _, id := range m.Lost() {
		d.add(DataLost, noGroup, id)
	}
	for _, id := range sortedKeys(d.groups) {
		if d.voters(id) < wantedVoters(m, id) && len(m.Lost()) == 0 { // otherwise DataLost says it
			d.add(FewCopies, id)
		}
	}
	if m.Archive.AwaitsRestore {
		d.found = append(d.found, Problem{Cause: AwaitsRestore})
	}
	machines := d.checkMachines(m)
	clocks := d.checkClocks(m, answers)
	archive := d.checkArchive(answers)
	d.checkLinks(m)
	for i, p := range d.found {
		if p.Cause == Silent || p.Cause == NoMajority {
			d.explainSilence(&d.found[i])
		}
	}
	slices.SortStableFunc(d.found, func(a, b Problem) int { return cmp.Compare(a.Cause.rank(), b.Cause.rank()) })
	h := Health{Problems: d.found, Notices: d.notices(m), nodes: len(m.Nodes), groups: len(m.Groups), single: unreplicated(m), silent: silent, machines: machines, clocks: clocks, archive: archive}
	for _, n := range m.Nodes {
		if n.Witness {
			h.witnesses++
		}
	}
	return h
}

// checkArchive returns the warnings about the archive, or "".
func (d *diagnosis) checkArchive(answers []clusterop.NodeStatus) string {
	summary := archivehealth.Summarize(answers)
	if summary == nil || len(summary.Warnings) == 0 {
		return ""
	}
	d.found = append(d.found, Problem{Cause: ArchiveTrouble})
	return strings.Join(summary.Warnings, "; and ")
}

// checkGroup checks whether a group takes writes, and whether its replicas are up to date.
func (d *diagnosis) checkGroup(group uint64, voters []string) {
	var silent, serving, storing, failing, full, behind []string
	for _, node := range voters {
		s, asked := d.nodes[node]
		if !asked {
			return
		}
		r := ReplicaIn(s, group)
		switch {
		case s.State == StateDown:
			silent = append(silent, node)
			continue
		case inQuarantine(r.Role):
			continue
		case r.Role == "" && slices.Contains(d.emptied, node) && d.leader(group).Role == "":
			continue
		case s.State == StateFull:
			full = append(full, node)
		}
		serving = append(serving, node)
		if r.Reason == "" {
			storing = append(storing, node)
		} else {
			failing = append(failing, node)
		}
	}
	leader := d.leader(group)
	for _, node := range serving {
		if !follows(ReplicaIn(d.nodes[node], group), leader) {
			behind = append(behind, node)
		}
	}
	unled := leader.Role == "" || onlyOnDisk(leader)
	loading := d.loading(group, serving)
	switch {
	case len(voters) == 0:
	case len(serving) <= len(voters)/2:
		d.add(NoMajority, group, silent...)
	case len(storing) <= len(voters)/2:
		d.add(d.causeOfFailures(failing), group, failing...)
	case unled && len(loading) > 0:
		d.add(NoneInMemory, group, loading...)
	case unled:
		d.add(NoLeader, group, serving...)
	case len(full) > 0 && !d.anyCanLead(group, storing):
		d.add(NoSpace, group, full...)
	case leader.Stalled:
		d.add(WritesFail, group, serving...)
	case len(behind) > 0:
		d.add(Behind, group, behind...)
	}
}

// causeOfFailures says why the writes of some nodes fail.
func (d *diagnosis) causeOfFailures(nodes []string) Cause {
	if slices.ContainsFunc(nodes, func(node string) bool { return d.nodes[node].State != StateFull }) {
		return WritesFail
	}
	return NoSpace
}

// leader returns the status of a group's newest leader. Its role is "" if there is none.
func (d *diagnosis) leader(group uint64) (leader clusterop.ReplicaStatus) {
	for _, node := range d.groups[group] {
		if r := ReplicaIn(d.nodes[node], group); r.Role == RoleLeader && r.Term >= leader.Term {
			leader = r
		}
	}
	return leader
}

// follows reports whether a replica is the leader, or hears from it and is close behind, in entries and in bytes.
func follows(r, leader clusterop.ReplicaStatus) bool {
	return (r.Role == RoleLeader || r.Role == RoleFollower) && !r.Dormant && r.Term >= leader.Term && position(r)+CloseBehind >= leader.Commit &&
		position(r) >= leader.CloseFrom
}

// voters returns how many replicas of a group vote. The cluster map can be ahead of the leader in that.
func (d *diagnosis) voters(group uint64) int {
	listed := len(d.groups[group])
	return min(listed, cmp.Or(d.leader(group).Voters, listed))
}

// wantedVoters returns how many replicas of a group should vote, at least.
func wantedVoters(m placement.Map, group uint64) int {
	switch {
	case unreplicated(m):
		return 1
	case group == meta.Group:
		return min(m.WantedCopies(), 3)
	}
	return m.WantedCopies()
}

// unreplicated reports whether a cluster is meant to have one replica per group: by --replicas 1, or because it has always had one node.
func unreplicated(m placement.Map) bool {
	return m.WantedCopies() == 1 || len(m.Nodes) == 1 && len(m.Deciders) == 0 // other voters would have left a list
}

// checkNode checks what the status of a single node shows.
func (d *diagnosis) checkNode(s clusterop.NodeStatus) {
	d.checkFitness(s)
	if s.LostWrites {
		d.add(LostWrites, noGroup, s.Node)
	}
	if s.BadCertificate {
		d.add(BadCertificate, noGroup, s.Node)
	}
	if s.Clients.Nearly() {
		d.add(ManyClients, noGroup, s.Node)
	}
	if s.ClientMemory.Nearly() {
		d.add(ClientMemory, noGroup, s.Node)
	}
	if !d.sized && s.Memory > 0 && held(s) > s.Memory/10*9 { // placement fills up to placement.Fullest
		d.add(RecordMemory, noGroup, s.Node)
	}
	switch {
	case s.State == StateDown && s.BadCertificate: // a start would not help
	case s.State == StateDown && !d.blamed(NoMajority, s.Node):
		d.add(Silent, noGroup, s.Node)
	case s.State == StateFull && !d.blamed(NoSpace, s.Node):
		d.add(DiskFull, noGroup, s.Node)
	case s.State == StateSlow:
		d.add(DiskSlow, noGroup, s.Node)
	case s.State == StateDraining:
		d.add(Stopping, noGroup, s.Node)
	}
	for _, r := range s.Replicas {
		switch {
		case inQuarantine(r.Role):
			d.add(Quarantine, r.Group, s.Node)
		case r.Reason != "":
			d.add(DiskFails, noGroup, s.Node)
		case r.SnapshotDamaged:
			d.add(SnapshotDamaged, r.Group, s.Node)
		}
		if r.Role != RoleLeader {
			continue
		}
		if r.Migrating {
			d.add(Migrating, r.Group)
		}
		if r.Sessions > op.MaxSessions/10*9 {
			d.add(ManySessions, r.Group)
		}
		applying := r.Rules != nil && r.Rules.Applying // unclassified records count as protected
		if most := cmp.Or(r.Limit, d.most); !applying && most > 0 && r.Protected > most/10*9 {
			d.add(MuchProtected, r.Group)
		}
	}
}

// held returns the memory that a node has for records.
func held(s clusterop.NodeStatus) (bytes int64) {
	for _, r := range s.Replicas {
		bytes += r.MemoryHeld
	}
	return bytes
}

// blamed reports whether a node is part of a problem of that cause.
func (d *diagnosis) blamed(c Cause, node string) bool {
	return slices.ContainsFunc(d.found, func(p Problem) bool { return p.Cause == c && slices.Contains(p.Nodes, node) })
}

// add adds a problem. It joins problems with the same cause if they have the same nodes, or no
// groups.
func (d *diagnosis) add(c Cause, group uint64, nodes ...string) {
	slices.Sort(nodes)
	for i := range d.found {
		p := &d.found[i]
		switch {
		case p.Cause != c:
		case group == noGroup:
			if !slices.Contains(p.Nodes, nodes[0]) {
				p.Nodes = append(p.Nodes, nodes...)
			}
			return
		case slices.Equal(p.Nodes, nodes):
			p.Groups = append(p.Groups, group)
			return
		}
	}
	p := Problem{Cause: c, Nodes: nodes}
	if group != noGroup {
		p.Groups = []uint64{group}
	}
	d.found = append(d.found, p)
}

func sortedKeys[K cmp.Ordered, V any](m map[K]V) []K { return slices.Sorted(maps.Keys(m)) }
