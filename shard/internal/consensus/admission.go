package consensus

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard/storage"
)

const (
	// maxTermJump is how far another node's term may be ahead of this replica's. With an election
	// every second, a cluster needs 34 years for so many terms. Terms only grow, so after the
	// highest possible one there could be no election.
	maxTermJump = 1 << 30
	// maxIndex is the highest index of a log. So the next ones cannot overflow.
	maxIndex = 1 << 62
	// maxMembers is the maximum size of an encoded configuration, in bytes.
	maxMembers = 1 << 20
)

// admission refuses messages that no correct replica sends, before Raft gets them. Raft trusts
// other nodes. It stores terms, entries and snapshots before it looks at them. If it cannot read
// one, it panics, and again at each start. admission does not notice forged messages that look like
// correct ones: see decision 0029.
type admission struct {
	group    uint64
	floor    uint64                     // the highest term at which the group can have begun again, see firstTerm
	readable func(command []byte) error // nil: the state machine can read any bytes
	store    *storage.Replica
	log      *slog.Logger
	running  atomic.Pointer[raft.Raft] // nil until it runs

	mu       sync.Mutex
	reported time.Time
}

// reportEvery is the minimum time between two log lines about refused messages.
const reportEvery = time.Minute

// check returns an error if Raft must not get a message from another node. It checks requests and
// answers.
func (a *admission) check(from string, message any) error {
	err := a.judge(from, message)
	if err != nil {
		a.report(from, err)
	}
	return err
}

func (a *admission) report(from string, err error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if now := time.Now(); now.Sub(a.reported) >= reportEvery {
		a.reported = now
		a.log.Warn("message from another node refused; if that node runs a newer version, update this one", "peer", from, "err", err)
	}
}

func (a *admission) judge(from string, message any) error {
	switch m := message.(type) {
	case *raft.AppendEntriesRequest:
		return errors.Join(a.checkSender(from, m.RPCHeader), a.checkTerm(m.Term), a.checkAppend(m))
	case *raft.InstallSnapshotRequest:
		return errors.Join(a.checkSender(from, m.RPCHeader), a.checkTerm(m.Term), a.checkInstall(m))
	case *raft.RequestVoteRequest:
		return errors.Join(a.checkSender(from, m.RPCHeader), a.checkTerm(m.Term))
	case *raft.RequestPreVoteRequest:
		return errors.Join(a.checkSender(from, m.RPCHeader), a.checkTerm(m.Term))
	case *raft.TimeoutNowRequest:
		return a.checkSender(from, m.RPCHeader)
	case *raft.AppendEntriesResponse:
		return a.checkTerm(m.Term)
	case *raft.RequestVoteResponse:
		return a.checkTerm(m.Term)
	case *raft.RequestPreVoteResponse:
		return a.checkTerm(m.Term)
	case *raft.InstallSnapshotResponse:
		return a.checkTerm(m.Term)
	}
	return nil
}

// checkSender checks that a message comes from a replica of this group on the node that sent it. If
// a request has no id, Raft takes it for one of an older version, and does not check it.
func (a *admission) checkSender(from string, h raft.RPCHeader) error {
	node, group, _, err := placement.ParseServerID(string(h.ID))
	if err != nil {
		return err
	}
	if node != from || group != a.group || !bytes.Equal(h.Addr, h.ID) {
		return fmt.Errorf("node %q sent a message of replica %q at %q to group %d", from, h.ID, h.Addr, a.group)
	}
	return nil
}

func (a *admission) checkTerm(term uint64) error {
	if now := max(a.term(), a.floor); term > now && term-now > maxTermJump {
		return fmt.Errorf("term %d is too far ahead of %d", term, now)
	}
	return nil
}

// term returns the replica's term. Until Raft runs, it is the stored one.
func (a *admission) term() uint64 {
	if r := a.running.Load(); r != nil {
		return r.CurrentTerm()
	}
	term, _ := a.store.Stable.GetUint64([]byte(keyTerm)) // after an error it is 0: terms far ahead wait until Raft runs
	return term
}

// state returns the replica's role, and the end of its log. Until Raft runs, no other log counts as up to date.
func (a *admission) state() (raft.RaftState, position) {
	r := a.running.Load()
	if r == nil {
		return raft.Follower, position{term: math.MaxUint64}
	}
	return r.State(), positionOf(r)
}

// checkAppend checks that entries follow each other, in index and term, and can be read.
func (a *admission) checkAppend(m *raft.AppendEntriesRequest) error {
	last := entryID{m.PrevLogEntry, m.PrevLogTerm}
	if last.index > maxIndex {
		return fmt.Errorf("index %d is beyond the last one, %d", last.index, uint64(maxIndex))
	}
	for _, e := range m.Entries {
		if e.Index != last.index+1 || e.Term < max(last.term, 1) || e.Term > m.Term {
			return fmt.Errorf("entry %d of term %d follows entry %d of term %d, in an append of term %d", e.Index, e.Term, last.index, last.term, m.Term)
		}
		if err := a.checkEntry(e); err != nil {
			return fmt.Errorf("entry %d: %w", e.Index, err)
		}
		last = entryID{e.Index, e.Term}
	}
	if m.LeaderCommitIndex > last.index {
		return fmt.Errorf("entry %d cannot be committed: the last known entry is %d", m.LeaderCommitIndex, last.index)
	}
	return nil
}

func (a *admission) checkEntry(e *raft.Log) error {
	switch e.Type {
	case raft.LogCommand:
		if a.readable != nil {
			return a.readable(e.Data)
		}
		return nil
	case raft.LogConfiguration:
		return a.checkMembers(e.Data)
	case raft.LogNoop, raft.LogBarrier:
		return nil
	}
	return fmt.Errorf("type %d is unknown", e.Type)
}

// checkInstall checks that this replica's log can continue after the snapshot. Otherwise Raft would
// look for the entries between the two, and panic.
func (a *admission) checkInstall(m *raft.InstallSnapshotRequest) error {
	first, err := a.store.Logs.FirstIndex()
	switch {
	case err != nil:
		return err
	case m.SnapshotVersion != raft.SnapshotVersionMax:
		return fmt.Errorf("snapshot of version %d, want %d", m.SnapshotVersion, raft.SnapshotVersionMax)
	case m.LastLogIndex < 1 || m.LastLogIndex > maxIndex || m.ConfigurationIndex > m.LastLogIndex || m.LastLogTerm < 1 || m.LastLogTerm > m.Term:
		return fmt.Errorf("snapshot of entry %d of term %d with members of entry %d, in term %d", m.LastLogIndex, m.LastLogTerm, m.ConfigurationIndex, m.Term)
	case first > m.LastLogIndex+1:
		return fmt.Errorf("snapshot of entry %d is too old: the log here begins at %d", m.LastLogIndex, first)
	}
	return a.checkMembers(m.Configuration)
}

// checkMembers checks that Raft can read a configuration, that its replicas are different ones of
// this group, and that one of them votes.
func (a *admission) checkMembers(encoded []byte) error {
	members, err := decodeMembers(encoded)
	if err != nil {
		return err
	}
	seen, votes := map[raft.ServerID]bool{}, false
	for _, s := range members.Servers {
		_, group, _, err := placement.ParseServerID(string(s.ID))
		if err != nil {
			return fmt.Errorf("configuration: %w", err)
		}
		if group != a.group || string(s.Address) != string(s.ID) || seen[s.ID] || s.Suffrage < raft.Voter || s.Suffrage > raft.Staging {
			return fmt.Errorf("configuration of group %d with an impossible member: %+v", a.group, s)
		}
		seen[s.ID], votes = true, votes || s.Suffrage == raft.Voter
	}
	if !votes {
		return errors.New("configuration without a voter")
	}
	return nil
}

// decodeMembers is raft.DecodeConfiguration, but returns an error instead of panicking.
func decodeMembers(encoded []byte) (members raft.Configuration, err error) {
	if len(encoded) > maxMembers {
		return members, fmt.Errorf("the configuration has %d bytes; the limit is %d", len(encoded), maxMembers)
	}
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("configuration: %v", p)
		}
	}()
	return raft.DecodeConfiguration(encoded), nil
}
