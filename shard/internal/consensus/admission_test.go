package consensus

import (
	"errors"
	"log/slog"
	"math"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/ringraft/ringraft/shard/storage"
)

// TestAdmission: a replica of term 7, whose log begins at 100, hears of n2. What no node does is
// refused; TestSimForgedMessagesBreakNoNode has more of it.
func TestAdmission(t *testing.T) {
	t.Parallel()
	store, err := storage.NewMemory(storage.Config{Node: "n1"}, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	st, err := store.OpenReplica(3, 1)
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(st.Stable.SetUint64([]byte(keyTerm), 7), st.Logs.StoreLog(&raft.Log{Index: 100, Term: 6})); err != nil {
		t.Fatal(err)
	}
	readable := func(command []byte) error {
		if string(command) != "a command" {
			return errors.New("nobody can read it")
		}
		return nil
	}
	a := &admission{group: 3, readable: readable, store: st, log: slog.New(slog.DiscardHandler)}
	sender := func(id string) raft.RPCHeader { return raft.RPCHeader{ID: []byte(id), Addr: []byte(id)} }
	n2 := sender("n2/3/1")
	entry := []byte("a command")
	members := raft.EncodeConfiguration(membersOn("n2").configuration(3))
	appends := func(change func(*raft.AppendEntriesRequest)) any {
		m := &raft.AppendEntriesRequest{RPCHeader: n2, Term: 8, PrevLogEntry: 100, PrevLogTerm: 6, LeaderCommitIndex: 102, Entries: []*raft.Log{
			{Index: 101, Term: 7, Data: entry}, {Index: 102, Term: 8, Type: raft.LogConfiguration, Data: members},
		}}
		change(m)
		return m
	}
	installs := func(index uint64) any {
		return &raft.InstallSnapshotRequest{RPCHeader: n2, SnapshotVersion: 1, Term: 8, LastLogIndex: index, LastLogTerm: 7, Configuration: members, ConfigurationIndex: 1}
	}
	for name, test := range map[string]struct {
		message any
		ok      bool
	}{
		"entries":                           {appends(func(*raft.AppendEntriesRequest) {}), true},
		"a heartbeat":                       {&raft.AppendEntriesRequest{RPCHeader: n2, Term: 8}, true},
		"a command that nobody can read":    {appends(func(m *raft.AppendEntriesRequest) { m.Entries[0].Data = entry[:len(entry)-1] }), false},
		"terms that go back":                {appends(func(m *raft.AppendEntriesRequest) { m.Entries[1].Term = 6 }), false},
		"a commit of what is not sent":      {appends(func(m *raft.AppendEntriesRequest) { m.LeaderCommitIndex = 103 }), false},
		"a sender of another group":         {appends(func(m *raft.AppendEntriesRequest) { m.RPCHeader = sender("n2/4/1") }), false},
		"a sender on another node":          {appends(func(m *raft.AppendEntriesRequest) { m.RPCHeader = sender("n3/3/1") }), false},
		"a snapshot that the log follows":   {installs(99), true},
		"a snapshot with a gap behind":      {installs(98), false},
		"a vote after 34 years":             {&raft.RequestVoteRequest{RPCHeader: n2, Term: 7 + maxTermJump}, true},
		"a vote after more":                 {&raft.RequestVoteRequest{RPCHeader: n2, Term: 8 + maxTermJump}, false},
		"an answer of an earlier term":      {&raft.RequestVoteResponse{Term: 1}, true},
		"an answer of the last term":        {&raft.AppendEntriesResponse{Term: math.MaxUint64}, false},
		"a request to stand":                {&raft.TimeoutNowRequest{RPCHeader: n2}, true},
		"a request to stand, from nowhere":  {&raft.TimeoutNowRequest{}, false},
		"a snapshot's answer, the last one": {&raft.InstallSnapshotResponse{Term: math.MaxUint64}, false},
	} {
		if err := a.check("n2", test.message); (err == nil) != test.ok {
			t.Errorf("%s: %v, want it taken: %v", name, err, test.ok)
		}
	}
}
