package formation

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/ringraft/ringraft/internal/op"
)

// Facts are everything that a decision depends on.
type Facts struct {
	Flags   Flags
	Disk    Disk
	Answers []Answer // one for each contact, all from the same round

	// The process remembers these between rounds.
	Running    bool   // its replicas are open
	SawCluster bool   // an earlier decision had ClusterExists
	Applied    bool   // it has applied to join, so the cluster may list its incarnation
	Claimant   string // a node outside Init that has just called it as a member, or ""
}

// Flags are the parts of shard.Config that matter for the start.
type Flags struct {
	Node, Peer    string
	Zone, Machine string
	Init          map[string]string // the founders' addresses, by id; it has Node unless it is empty
	Join          []string
	Hash          op.Hash
	RequireHash   bool
	Password      string // see JoinRequest
	Replicas      int
	Witness       bool
	Restore       bool // this or another founder wants the new cluster to wait for a restore
}

func (f Flags) founders() []string { return sortedKeys(f.Init) }

// Answer is what a contact has said. It has a Greeting, a Refusal, or neither: then the contact is silent.
type Answer struct {
	Contact
	Greeting  Greeting
	Refusal   Refusal
	Failure   string // why the contact is silent
	Rejection string // why its cluster can never admit this node, if the node has applied there
}

// Refusal is a node's reason to refuse the connection.
type Refusal struct {
	Node, Words string
	For         time.Duration // how long it has given this reason
}

func (a Answer) silent() bool { return a.Greeting.Node == "" }

// firstSilent describes the first contact without a greeting, or returns "".
func (f Facts) firstSilent() string {
	i := slices.IndexFunc(f.Answers, Answer.silent)
	if i < 0 {
		return ""
	}
	return strings.TrimSuffix(f.Answers[i].Address+" does not answer: "+f.Answers[i].Failure, ": ")
}

func (f Facts) anyGreeting(matches func(Greeting) bool) bool {
	return slices.ContainsFunc(f.Answers, func(a Answer) bool { return matches(a.Greeting) })
}

// refusers returns the nodes that have refused this one with some words, for at least a time.
func (f Facts) refusers(words string, atLeast time.Duration) []string {
	nodes := map[string]bool{}
	for _, a := range f.Answers {
		if strings.Contains(a.Refusal.Words, words) && a.Refusal.For >= atLeast {
			nodes[a.Refusal.Node] = true
		}
	}
	return sortedKeys(nodes)
}

// votersAmong counts the voters of the meta group.
func (f Facts) votersAmong(nodes []string) (count int) {
	for _, voter := range f.Disk.Map.Voters() {
		if slices.Contains(nodes, voter) {
			count++
		}
	}
	return count
}

func (f Facts) mostVotersRefuse(words string, atLeast time.Duration) bool {
	return f.votersAmong(f.refusers(words, atLeast)) > len(f.Disk.Map.Voters())/2
}

func sortedKeys[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }
