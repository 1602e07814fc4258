package redis

import (
	"fmt"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/testhash"
)

// promptly is how long a follower with readers takes to learn of a commit, at most.
const promptly = 5*time.Millisecond + 2*machineTrip

// lags reports whether a follower has applied less than the master, in the group of the key k.
func (m *machines) lags(follower string) bool {
	group := m.Nodes[m.master].Node.Map().GroupOf(testhash.Hash().SlotOf([]byte("k")))
	return m.Nodes[follower].Node.Replicas().Applied(group) < m.Nodes[m.master].Node.Replicas().Applied(group)
}

func TestSimOnlyFollowersWithReadersLearnOfCommitsAtOnce(t *testing.T) {
	onMachines(t, func(t *testing.T, m *machines) {
		read := m.followers[0]
		writer := m.fronts[m.master].Dial()
		reader := m.fronts[read].Dial()
		write := func(value string, wantLag bool) {
			t.Helper()
			m.timed(writer, "SET k "+value)
			time.Sleep(promptly)
			if m.lags(read) != wantLag || !m.lags(m.followers[1]) {
				t.Errorf("%s: the followers lag: %v and %v, want %v and true", value, m.lags(read), m.lags(m.followers[1]), wantLag)
			}
		}
		forgetReaders := func() {
			m.timed(writer, "SET k old")
			time.Sleep(15 * time.Second)
		}
		for _, level := range []string{"local", "session", "fresh"} {
			m.timed(reader, "READMODE "+level)
			forgetReaders()
			write("first-"+level, true)
			m.wantRounds(reader, "GET k", "first-"+level, 1)
			write("second-"+level, false)
		}

		m.timed(reader, "SUBSCRIBE __keyspace@0__:k")
		for i := range 3 {
			forgetReaders()
			write(fmt.Sprint("watched-", i), false)
		}
		time.Sleep(100 * time.Millisecond)
		if m.lags(m.followers[1]) {
			t.Error("the follower without readers has not learnt of the commit")
		}
	})
}
