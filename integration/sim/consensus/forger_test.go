package consensus

import (
	"fmt"
	"io"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/ringraft/ringraft/integration/testkit/simcluster"
	"github.com/ringraft/ringraft/transport/peer"
)

// forge lets somebody take the place of a node that is halted, who speaks the protocol between
// nodes and knows all that proves it to be that member.
func forge(c *simcluster.Cluster, node string) *peer.Network {
	c.T.Helper()
	id := c.Nodes[node].Store.Identity()
	net, err := c.Fabric.Network(peer.Config{Logger: c.Logs, Self: peer.Identity{Cluster: id.Cluster, Node: node, Incarnation: id.Incarnation}})
	if err != nil {
		c.T.Fatal(err)
	}
	return net
}

// forgery is one message.
type forgery struct {
	name string
	send sendForgery
}

// sendForgery sends a message to a replica in the name of another one, with a term that Raft
// listens to.
type sendForgery func(t raftTransport, h raft.RPCHeader, term uint64, to raft.ServerID) error

type raftTransport interface {
	raft.Transport
	raft.WithPreVote
}

func appending(change func(m *raft.AppendEntriesRequest)) sendForgery {
	return func(t raftTransport, h raft.RPCHeader, term uint64, to raft.ServerID) error {
		m := &raft.AppendEntriesRequest{RPCHeader: h, Term: term, LeaderCommitIndex: 1, Entries: []*raft.Log{{Index: 1, Term: 1, Type: raft.LogNoop}}}
		change(m)
		return t.AppendEntries(to, "", m, new(raft.AppendEntriesResponse))
	}
}

// installing sends a snapshot of some bytes, with the members of the group unless change says others.
func installing(state string, change func(m *raft.InstallSnapshotRequest)) sendForgery {
	return func(t raftTransport, h raft.RPCHeader, term uint64, to raft.ServerID) error {
		members := raft.Configuration{Servers: []raft.Server{{ID: to, Address: raft.ServerAddress(to)}}}
		m := &raft.InstallSnapshotRequest{
			RPCHeader: h, SnapshotVersion: 1, Term: term, LastLogIndex: 1 << 20, LastLogTerm: term,
			Configuration: raft.EncodeConfiguration(members), ConfigurationIndex: 1, Size: int64(len(state)),
		}
		change(m)
		return t.InstallSnapshot(to, "", m, new(raft.InstallSnapshotResponse), strings.NewReader(state))
	}
}

var forgeries = []forgery{
	{"a vote in the last term", func(t raftTransport, h raft.RPCHeader, _ uint64, to raft.ServerID) error {
		return t.RequestVote(to, "", &raft.RequestVoteRequest{RPCHeader: h, Term: math.MaxUint64, LeadershipTransfer: true}, new(raft.RequestVoteResponse))
	}},
	{"a vote for nobody", func(t raftTransport, h raft.RPCHeader, term uint64, to raft.ServerID) error {
		h.ID, h.Addr = nil, nil
		return t.RequestVote(to, "", &raft.RequestVoteRequest{RPCHeader: h, Term: term, LastLogTerm: term, LeadershipTransfer: true}, new(raft.RequestVoteResponse))
	}},
	{"a vote for another", func(t raftTransport, h raft.RPCHeader, term uint64, to raft.ServerID) error {
		h.ID, h.Addr = []byte(to), []byte(to)
		return t.RequestVote(to, "", &raft.RequestVoteRequest{RPCHeader: h, Term: term, LastLogTerm: term, LeadershipTransfer: true}, new(raft.RequestVoteResponse))
	}},
	{"a pre-vote in the last term", func(t raftTransport, h raft.RPCHeader, _ uint64, to raft.ServerID) error {
		return t.RequestPreVote(to, "", &raft.RequestPreVoteRequest{RPCHeader: h, Term: math.MaxUint64}, new(raft.RequestPreVoteResponse))
	}},
	{"a heartbeat in the last term", appending(func(m *raft.AppendEntriesRequest) { m.Term, m.Entries = math.MaxUint64, nil })},
	{"an entry of an unknown type", appending(func(m *raft.AppendEntriesRequest) { m.Entries[0].Type = 99 })},
	{"peers of an old version", appending(func(m *raft.AppendEntriesRequest) { m.Entries[0].Type = raft.LogAddPeerDeprecated })},
	{"a configuration that nobody can read", appending(func(m *raft.AppendEntriesRequest) {
		m.Entries[0].Type, m.Entries[0].Data = raft.LogConfiguration, []byte("\xdd\xff\xff\xff\xff")
	})},
	{"a configuration without members", appending(func(m *raft.AppendEntriesRequest) {
		m.Entries[0].Type, m.Entries[0].Data = raft.LogConfiguration, raft.EncodeConfiguration(raft.Configuration{})
	})},
	{"an entry of a term to come", appending(func(m *raft.AppendEntriesRequest) { m.Entries[0].Term = math.MaxUint64 })},
	{"entries with a gap", appending(func(m *raft.AppendEntriesRequest) {
		m.Entries = append(m.Entries, &raft.Log{Index: 1 << 40, Term: 1, Type: raft.LogNoop})
	})},
	{"an entry behind the last index", appending(func(m *raft.AppendEntriesRequest) { m.PrevLogEntry, m.Entries[0].Index = math.MaxUint64, 0 })},
	{"an empty snapshot", installing("", func(*raft.InstallSnapshotRequest) {})},
	{"a snapshot of nonsense", installing("nonsense", func(*raft.InstallSnapshotRequest) {})},
	{"a snapshot of an old version", installing("", func(m *raft.InstallSnapshotRequest) { m.SnapshotVersion = 0 })},
	{"a snapshot with unreadable members", installing("", func(m *raft.InstallSnapshotRequest) { m.Configuration = []byte("\xc1") })},
	{"a snapshot behind the last index", installing("", func(m *raft.InstallSnapshotRequest) { m.LastLogIndex = math.MaxUint64 })},
	{"a snapshot that is larger than it says", installing("nonsense", func(m *raft.InstallSnapshotRequest) { m.Size = 1 })},
}

// TestSimForgedMessagesBreakNoNode: somebody who knows all ids sends what no node does, to the data
// group and to the meta group. The nodes refuse it, go on, and start again with what they had.
func TestSimForgedMessagesBreakNoNode(t *testing.T) {
	simcluster.Run(t, 1, func(t *testing.T, c *simcluster.Cluster) {
		c.WriteKeys(50)
		c.Halt("n3")
		f := forge(c, "n3")
		for group := range uint64(2) {
			from := raft.ServerID(fmt.Sprintf("n3/%d/1", group))
			tr := f.Transport(from, nil).(raftTransport)
			header := raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(from), Addr: []byte(from)}
			for _, forgery := range forgeries {
				for _, node := range []string{"n1", "n2"} {
					term := c.ReplicaStatus(node, group).Term + 1
					to := raft.ServerID(fmt.Sprintf("%s/%d/1", node, group))
					if err := forgery.send(tr, header, term, to); err == nil {
						t.Errorf("%s of group %d took %s", node, group, forgery.name)
					}
				}
			}
		}
		c.CheckKeys(50)
		if err := f.Close(); err != nil {
			t.Error(err)
		}
		c.RestartAll()
		c.CheckKeys(50)
		c.CheckDigests()
	})
}

// TestSimForgedAnswersBreakNoNode: somebody in the place of a member answers elections and appends
// as if the last terms there are had come.
func TestSimForgedAnswersBreakNoNode(t *testing.T) {
	simcluster.Run(t, 1, func(t *testing.T, c *simcluster.Cluster) {
		c.WriteKeys(50)
		c.Halt("n3")
		f := forge(c, "n3")
		for group := range uint64(2) {
			consumer := f.Transport(raft.ServerID(fmt.Sprintf("n3/%d/1", group)), nil).Consumer()
			done := make(chan struct{})
			defer close(done)
			go func() {
				for {
					select {
					case rpc := <-consumer:
						rpc.Respond(forgedAnswer(rpc), nil)
					case <-done:
						return
					}
				}
			}()
		}
		c.Halt("n1") // so that n2 asks for votes
		time.Sleep(time.Minute)
		if err := f.Close(); err != nil {
			t.Error(err)
		}
		c.RestartAll()
		c.CheckKeys(50)
		for _, m := range c.Init {
			for group := range uint64(2) {
				if term := c.ReplicaStatus(m.ID, group).Term; term > 1<<20 {
					t.Errorf("%s is in term %d of group %d", m.ID, term, group)
				}
			}
		}
	})
}

// lateTerm leaves few terms for elections.
const lateTerm = math.MaxUint64 - 1000

func forgedAnswer(rpc raft.RPC) any {
	switch rpc.Command.(type) {
	case *raft.AppendEntriesRequest:
		return &raft.AppendEntriesResponse{Term: lateTerm, LastLog: math.MaxUint64}
	case *raft.RequestVoteRequest:
		return &raft.RequestVoteResponse{Term: lateTerm}
	case *raft.RequestPreVoteRequest:
		return &raft.RequestPreVoteResponse{Term: lateTerm}
	case *raft.InstallSnapshotRequest:
		_, _ = io.Copy(io.Discard, rpc.Reader)
		return &raft.InstallSnapshotResponse{Term: lateTerm}
	}
	return &raft.TimeoutNowResponse{}
}
