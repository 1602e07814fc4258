package consensus

import (
	"errors"
	"fmt"
	"io"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
)

// tapped shows a test what a replica sends. An error of the test's function is that of the request.
type tapped struct {
	raft.Transport
	append  func(to raft.ServerID, request *raft.AppendEntriesRequest) error
	install func() error
}

func (t tapped) AppendEntries(id raft.ServerID, addr raft.ServerAddress, request *raft.AppendEntriesRequest, answer *raft.AppendEntriesResponse) error {
	if err := t.append(id, request); err != nil {
		return err
	}
	return t.Transport.AppendEntries(id, addr, request, answer)
}

func (t tapped) InstallSnapshot(id raft.ServerID, addr raft.ServerAddress, request *raft.InstallSnapshotRequest, answer *raft.InstallSnapshotResponse, state io.Reader) error {
	if t.install != nil {
		if err := t.install(); err != nil {
			return err
		}
	}
	return t.Transport.InstallSnapshot(id, addr, request, answer, state)
}

var errTapped = errors.New("the test has dropped the request")

func writeFor(t *testing.T, leader *Replica, long time.Duration) {
	t.Helper()
	for end := time.Now().Add(long); time.Now().Before(end); time.Sleep(100 * time.Millisecond) {
		if res := leader.Do(t.Context(), nil); res.Err != nil {
			t.Fatal(res.Err)
		}
	}
}

func TestAFollowerCatchesUpWithinASecondAfterAnyOutage(t *testing.T) {
	for _, outage := range []time.Duration{time.Second, 18 * time.Second, 25 * time.Second, 61 * time.Second} {
		t.Run(fmt.Sprint(outage), func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				g := newTrio(t, nil)
				defer g.close()
				leader, followers := g.leader()
				away := followers[0].node
				g.stop(away)
				writeFor(t, leader, outage)
				want := leader.Applied()
				g.start(away)
				time.Sleep(time.Second)
				if got := g.replicas[away].Applied(); got < want {
					t.Errorf("the follower has applied entry %d, want %d", got, want)
				}
			})
		})
	}
}

// TestAFollowerCatchesUpAfterAnOutageDuringASnapshot: Raft counts failed snapshots as it counts failed appends.
func TestAFollowerCatchesUpAfterAnOutageDuringASnapshot(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		var armed, cut atomic.Bool
		var away atomic.Value
		g := newTrio(t, func(inner raft.Transport) raft.Transport {
			return tapped{inner, func(to raft.ServerID, _ *raft.AppendEntriesRequest) error {
				if cut.Load() && nodeOf(to) == away.Load() {
					return errTapped
				}
				return nil
			}, func() error {
				if armed.Swap(false) || cut.Load() {
					cut.Store(true)
					return errTapped
				}
				return nil
			}}
		})
		defer g.close()
		leader, followers := g.leader()
		node := followers[0].node
		away.Store(node)
		g.stop(node)
		for range mostTrailing + 100 {
			leader.Do(t.Context(), nil)
		}
		leader.Snapshot()
		time.Sleep(time.Second)
		armed.Store(true)
		g.start(node)
		writeFor(t, leader, 25*time.Second)
		if !cut.Swap(false) {
			t.Fatal("the follower needs no snapshot")
		}
		want := leader.Applied()
		time.Sleep(time.Second)
		if got := g.replicas[node].Applied(); got < want {
			t.Errorf("the follower has applied entry %d, want %d", got, want)
		}
	})
}

// TestADeposedLeaderSendsNothingOfItsSuccessorsLog: its replication sleeps in Raft's backoff while the next leader overwrites the log.
func TestADeposedLeaderSendsNothingOfItsSuccessorsLog(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		var failing atomic.Uint64 // the term in which no entries get through
		g := newTrio(t, func(inner raft.Transport) raft.Transport {
			return tapped{Transport: inner, append: func(_ raft.ServerID, request *raft.AppendEntriesRequest) error {
				for _, e := range request.Entries {
					if e.Term > request.Term {
						t.Errorf("entry %d of term %d is sent in an append of term %d", e.Index, e.Term, request.Term)
					}
				}
				if len(request.Entries) > 0 && request.Term == failing.Load() {
					return errTapped
				}
				return nil
			}}
		})
		defer g.close()
		old, followers := g.leader()
		failing.Store(old.Term())
		for range 250 { // until the backoff is at its longest
			old.Propose(nil, func(Result) {})
			time.Sleep(100 * time.Millisecond)
		}
		if err := g.networks[followers[0].node].StartElection(followers[0].id); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		next, _ := g.leader()
		if next == old {
			t.Fatal("the leader has not changed")
		}
		for range 300 {
			next.Do(t.Context(), nil)
		}
		time.Sleep(15 * time.Second)
	})
}

// TestAFollowerHoldsOnlyTheEntriesThatWereSent: the leader acknowledges a write when all holders of leases have it.
func TestAFollowerHoldsOnlyTheEntriesThatWereSent(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		g := newTrio(t, func(inner raft.Transport) raft.Transport {
			return tapped{Transport: inner, append: func(_ raft.ServerID, request *raft.AppendEntriesRequest) error {
				request.Entries = request.Entries[:min(len(request.Entries), 1)] // as if each were large
				time.Sleep(time.Millisecond)
				return nil
			}}
		})
		defer g.close()
		leader, followers := g.leader()
		for range 50 {
			leader.Propose(nil, func(Result) {})
		}
		for range 100 {
			time.Sleep(time.Millisecond)
			leader.holders.mu.Lock()
			believed := leader.holders.ofLocked(followers[0].id).has
			leader.holders.mu.Unlock()
			if has := followers[0].raft.LastIndex(); believed > has {
				t.Fatalf("the leader believes that the follower has entry %d; it has %d", believed, has)
			}
		}
	})
}

// TestAFollowerWhoseLogFailsIsSentNothingOlder: stepping back would lead to a snapshot, and to the next one after that.
func TestAFollowerWhoseLogFailsIsSentNothingOlder(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		var stored, older atomic.Uint64
		g := newTrio(t, func(inner raft.Transport) raft.Transport {
			return tapped{Transport: inner, append: func(_ raft.ServerID, request *raft.AppendEntriesRequest) error {
				if len(request.Entries) > 0 && request.PrevLogEntry < stored.Load() {
					older.Add(1)
				}
				return nil
			}}
		})
		defer g.close()
		leader, followers := g.leader()
		writeFor(t, leader, time.Second)
		stored.Store(leader.Applied())
		disk := g.disks[followers[0].node]
		disk.onLog(func() error { return errors.New("input/output error") })
		writeFor(t, leader, 25*time.Second)
		disk.onLog(func() error { return nil })
		want := leader.Applied()
		writeFor(t, leader, time.Second)
		if got := followers[0].Applied(); got < want || older.Load() > 0 {
			t.Errorf("the follower has applied entry %d, want %d; %d appends had older entries", got, want, older.Load())
		}
	})
}
