package witness

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
)

// This is a model of the votes in a group of three. One disk at a time is wiped, or replaced by an old copy. Elections and appends reach
// any subset of the machines.

type disk struct {
	generation int
	term       uint64
	log        []uint64 // the term of each entry
	history    History
}

func (d disk) last() Entry {
	if len(d.log) == 0 {
		return Entry{}
	}
	return Entry{Index: uint64(len(d.log)), Term: d.log[len(d.log)-1]}
}

type machine struct {
	disk
	backup disk
	leads  bool
	seen   *Register
}

type rules struct {
	wipedVotes     bool // a wiped machine keeps its generation
	oldCopies      bool
	skipsWitnesses bool
	trustsLeaders  bool
}

type model struct {
	rules
	random       *rand.Rand
	machines     [3]machine
	voters       [3]int // generations
	acknowledged []uint64
	outcome      string // "" while nothing is lost
}

func (m *model) votes(i int) bool { return m.machines[i].generation == m.voters[i] }

func (m *model) name(i int) string { return fmt.Sprint(i, "/", m.machines[i].generation) }

// elect lets a candidate ask one voter. A winner appends its no-op and a command, and its first heartbeat reaches that voter.
func (m *model) elect(c, v int) {
	candidate := &m.machines[c]
	voter := &m.machines[v]
	own, other := candidate.last(), voter.last()
	if !m.votes(c) || !m.votes(v) || own.Term < other.Term || own.Term == other.Term && own.Index < other.Index {
		return
	}
	term := max(candidate.term, voter.term) + 1
	candidate.term = term
	voter.term = term
	candidate.leads = true
	voter.leads = false
	candidate.log = append(slices.Clip(candidate.log), term, term)
	candidate.seen.Note(fmt.Sprint(v), Progress{Replica: m.name(v), Term: term})
	voter.seen.Note(fmt.Sprint(c), Progress{Replica: m.name(c), Term: term})
}

// replicate commits a new entry with one follower, and reports whether that worked.
func (m *model) replicate(l, f int) bool {
	leader := &m.machines[l]
	follower := &m.machines[f]
	if !leader.leads || !m.votes(f) || follower.term > leader.term {
		return false
	}
	leader.log = append(slices.Clip(leader.log), leader.term)
	for i, term := range leader.log {
		if !m.trustsLeaders && follower.history.MissingIn(Entry{Index: uint64(i + 1), Term: term}) {
			m.outcome = "an alarm"
			return false
		}
	}
	if !hasPrefix(leader.log, m.acknowledged) {
		m.outcome = "a lost write"
	}
	m.acknowledged = leader.log
	end := leader.last()
	follower.log = leader.log
	follower.term = leader.term
	follower.leads = false
	leader.history.Commit(end)
	follower.history.Commit(end)
	leader.seen.Note(fmt.Sprint(f), Progress{Replica: m.name(f), Term: end.Term, Stored: end.Index, Committed: end.Index})
	follower.seen.Note(fmt.Sprint(l), Progress{Replica: m.name(l), Term: end.Term, Committed: end.Index})
	return true
}

func hasPrefix(log, prefix []uint64) bool {
	return len(log) >= len(prefix) && slices.Equal(log[:len(prefix)], prefix)
}

// restart starts a machine with a disk. It forgets what it has witnessed.
func (m *model) restart(i int, d disk) {
	self := &m.machines[i]
	self.disk = d
	self.leads = false
	self.seen = new(Register)
	for _, other := range m.machines {
		progress, _ := other.seen.Of(fmt.Sprint(i))
		if !m.skipsWitnesses && progress.Replica == m.name(i) && progress.Check(d.term, d.last().Index) != nil {
			self.disk = disk{generation: m.voters[i] + 1}
		}
	}
}

func (m *model) step() {
	order := m.random.Perm(3)
	a, b, c := order[0], order[1], order[2]
	whole := m.votes(a) && m.votes(b) && m.votes(c)
	switch act := m.random.IntN(10); {
	case act < 2:
		m.elect(a, b)
	case act < 8:
		committed := m.replicate(a, b)
		if committed && !m.votes(c) { // the majority replaces the third replica
			m.voters[c]++
			m.machines[c].disk = m.machines[a].disk
			m.machines[c].generation = m.voters[c]
		}
	case !whole:
	case act == 8:
		m.machines[a].backup = m.machines[a].disk
	case m.oldCopies:
		m.restart(0, m.machines[0].backup) // the other two keep running
	case m.wipedVotes:
		m.restart(a, disk{generation: m.voters[a]})
	default:
		m.restart(a, disk{generation: m.voters[a] + 1})
	}
}

func outcomes(r rules) map[string]int {
	found := map[string]int{}
	for seed := range uint64(2000) {
		m := model{rules: r, random: rand.New(rand.NewPCG(seed, 0))}
		for i := range m.machines {
			m.machines[i].seen = new(Register)
		}
		for step := 0; step < 80 && m.outcome == ""; step++ {
			m.step()
		}
		found[m.outcome]++
	}
	delete(found, "")
	return found
}

func TestOneBadDiskLosesNoWrite(t *testing.T) {
	for name, r := range map[string]rules{"wiped, without witnesses": {skipsWitnesses: true}, "an old copy": {oldCopies: true}} {
		if found := outcomes(r); len(found) > 0 {
			t.Errorf("%s: %v", name, found)
		}
	}
}

func TestModelFindsPlantedFaults(t *testing.T) {
	for name, r := range map[string]rules{
		"a wiped node votes": {wipedVotes: true, skipsWitnesses: true, trustsLeaders: true},
		"an old copy votes":  {oldCopies: true, skipsWitnesses: true, trustsLeaders: true},
	} {
		if outcomes(r)["a lost write"] == 0 {
			t.Errorf("%s, and no write is lost", name)
		}
	}
}

func TestHistoryIsBoundedAndFindsASingleLostEntry(t *testing.T) {
	var leader History
	for term := uint64(1); term <= 100; term++ {
		leader.Commit(Entry{Index: 10*term + 1, Term: term}) // its no-op is at 10*term
	}
	if len(leader.Starts) != maxTerms {
		t.Errorf("it has %d terms, want %d", len(leader.Starts), maxTerms)
	}
	for index, want := range map[uint64]bool{899: false, 900: true} {
		follower := History{Last: Entry{Index: index, Term: 89}}
		if got := follower.MissingIn(leader.Starts...); got != want {
			t.Errorf("entry %d of term 89 is missing: %v, want %v", index, got, want)
		}
	}
}
