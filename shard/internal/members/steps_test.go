package members

import (
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard/internal/consensus"
	"github.com/ringraft/ringraft/shard/internal/meta"
)

// TestStepsKeepAMajority walks at random through what nextStep says, from any configuration. Nodes die and return, steps fail,
// leaders change, changes are given up, and leaders may be wrong about who is alive. No step takes the majority away, and no
// node has two voters. Once nothing fails any more, the group gets the members that the map names.
func TestStepsKeepAMajority(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		w := anyStart(t)
		for range rapid.IntRange(0, 30).Draw(t, "steps") {
			w.trouble()
			w.step(rapid.Bool().Draw(t, "the leader knows who is alive"), rapid.IntRange(0, 3).Draw(t, "fails") == 0)
		}
		clear(w.dead)
		for n := 1; w.step(true, false) || w.repair(); n++ {
			if n%patience == 0 {
				w.group.Change = nil // see timing.ChangeTimeout
			}
			if n%patience == patience/2 {
				w.repair()
			}
			if n == 10*patience {
				t.Fatalf("no end: %+v", w)
			}
		}
		if len(w.members) != len(w.group.Replicas) || slices.ContainsFunc(w.members, func(m consensus.Member) bool { return !m.Votes || !slices.Contains(w.group.Replicas, m.Replica) }) {
			t.Fatalf("the members are %+v, the map has %+v", w.members, w.group.Replicas)
		}
	})
}

// walk is a group in a small model of Raft: a configuration, of which most voters must live.
type walk struct {
	t       *rapid.T
	epoch   uint64
	group   placement.Group // as the map has it
	members []consensus.Member
	leader  string
	dead    map[string]bool // nodes
	broken  map[placement.Replica]bool
}

// patience is after how many steps a change is given up. No change needs so many.
const patience = 20

var walkNodes = []string{"a", "b", "c", "d", "e"}

// anyStart returns a group whose members have little to do with what the map names, but for one that leads.
func anyStart(t *rapid.T) *walk {
	w := &walk{t: t, epoch: 2, group: placement.Group{ID: 1}, dead: map[string]bool{}, broken: map[placement.Replica]bool{}}
	nodes := rapid.Permutation(walkNodes).Draw(t, "nodes")
	for i, node := range nodes {
		wanted, has := i < 3, i == 0 || rapid.Bool().Draw(t, "is a member")
		r := placement.Replica{Node: node, Generation: 1}
		if has {
			w.members = append(w.members, consensus.Member{Replica: r, Votes: i == 0 || rapid.Bool().Draw(t, "votes")})
		}
		if wanted {
			if i > 0 && rapid.IntRange(0, 3).Draw(t, "another replica") == 0 {
				r.Generation = 2
			}
			w.group.Replicas = append(w.group.Replicas, r)
		}
	}
	return w
}

// trouble lets a node die or return, or the meta group begin or give up a change.
func (w *walk) trouble() {
	node := rapid.SampledFrom(walkNodes).Draw(w.t, "node")
	switch rapid.IntRange(0, 5).Draw(w.t, "trouble") {
	case 0:
		w.dead[node] = true
	case 1:
		delete(w.dead, node)
	case 2:
		w.group.Change = nil
	case 3:
		w.begin(node)
	}
}

// begin begins a change: a replica on a node comes instead of another one. If the node has one, that is broken.
func (w *walk) begin(node string) {
	if w.group.Change != nil {
		return
	}
	drop := rapid.SampledFrom(w.group.Replicas).Draw(w.t, "drop")
	if i := slices.Index(meta.NodesOf(w.group), node); i >= 0 {
		drop = w.group.Replicas[i]
		if !w.breakOne(drop) {
			return
		}
	}
	w.epoch++
	w.group.Change = &placement.Change{ID: w.epoch, Add: placement.Replica{Node: node, Generation: w.epoch}, Drop: &drop, Why: "test"}
}

// breakOne breaks a replica, unless another one of the group is broken, or the group could have no leader then.
func (w *walk) breakOne(r placement.Replica) bool {
	if w.broken[r] {
		return true
	}
	if slices.ContainsFunc(w.group.Replicas, func(r placement.Replica) bool { return w.broken[r] }) {
		return false
	}
	if w.broken[r] = true; !w.leads() {
		delete(w.broken, r)
	}
	return w.broken[r]
}

// repair replaces a broken replica, as the meta group does.
func (w *walk) repair() bool {
	i := slices.IndexFunc(w.group.Replicas, func(r placement.Replica) bool { return w.broken[r] })
	if i < 0 || w.group.Change != nil {
		return false
	}
	w.begin(w.group.Replicas[i].Node)
	return true
}

func (w *walk) lives(r placement.Replica) bool { return !w.dead[r.Node] && !w.broken[r] }

// living counts the voters that live, and all.
func (w *walk) living() (living, all int) {
	for _, m := range w.members {
		if m.Votes {
			all++
			if w.lives(m.Replica) {
				living++
			}
		}
	}
	return living, all
}

// leads reports whether the group can have a leader.
func (w *walk) leads() bool {
	living, all := w.living()
	return living > all/2
}

// step lets a leader take its next step, if there is one. It returns false if the group has nothing to do.
func (w *walk) step(knows, fails bool) bool {
	if !w.leads() {
		return true
	}
	leads := func(m consensus.Member) bool { return m.Votes && w.lives(m.Replica) }
	if i := slices.IndexFunc(w.members, func(m consensus.Member) bool { return leads(m) && m.Node == w.leader }); i < 0 || fails {
		w.leader = rapid.SampledFrom(w.members).Filter(leads).Draw(w.t, "leader").Node
	}
	add, drop := difference(w.group, w.members)
	caughtUp := add != nil && w.lives(*add)
	alive := drop == nil || w.lives(*drop)
	if !knows {
		caughtUp, alive = caughtUp && rapid.Bool().Draw(w.t, "caught up"), rapid.Bool().Draw(w.t, "alive")
	}
	s := nextStep(w.group, w.members, w.leader, caughtUp, alive)
	spare := knows && s.do == stepVote && w.oneMayDie(drop)
	if !fails {
		w.take(s)
		w.check(s, spare)
	}
	return s.do != stepNone
}

// oneMayDie reports whether the group has several voters, and all but one of them live for sure.
func (w *walk) oneMayDie(but *placement.Replica) bool {
	living, all := w.living()
	return all > 1 && (living == all || living == all-1 && but != nil && !w.lives(*but))
}

// check looks at the voters after a step. If spare is true, the new one must not be needed at once.
func (w *walk) check(s step, spare bool) {
	living, all := w.living()
	if !w.leads() || spare && living-1 <= all/2 {
		w.t.Fatalf("%d of %d voters live after %+v: %+v", living, all, s, w)
	}
	seen := map[string]bool{}
	for _, m := range w.members {
		if m.Votes && seen[m.Node] {
			w.t.Fatalf("%s votes twice after %+v: %+v", m.Node, s, w)
		}
		seen[m.Node] = seen[m.Node] || m.Votes
	}
}

// take does what Raft does in a step.
func (w *walk) take(s step) {
	at := slices.IndexFunc(w.members, func(m consensus.Member) bool { return m.Replica == s.replica })
	switch s.do {
	case stepAdmit:
		w.members = append(w.members, consensus.Member{Replica: s.replica})
	case stepVote:
		w.members[at].Votes = true
	case stepLeave:
		for _, m := range w.members {
			if m.Votes && w.lives(m.Replica) && m.Replica != s.replica {
				w.leader = m.Node
			}
		}
	case stepExpel:
		before := w.members
		w.members = slices.Delete(slices.Clone(w.members), at, at+1)
		if !w.leads() {
			w.members = before // see consensus.Replica.Expel
		}
	case stepEnd:
		m := placement.Map{Epoch: w.epoch, Groups: []placement.Group{w.group}}
		w.group = m.WithoutChange(1, w.group.Change.ID, true).Groups[0]
	}
}
