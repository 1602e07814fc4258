package consensus

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"strings"

	"github.com/hashicorp/raft"

	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/shard/storage"
)

// instance is a replica's instance of Raft, with its files and its state machine. All parts of a [Replica] build on it, and it knows
// none of them. No field is assigned after the start, so any goroutine may use it.
type instance struct {
	host  *Host
	group uint64
	node  string
	id    raft.ServerID
	log   *slog.Logger

	raft       *raft.Raft // set only after Raft has restored its snapshot, and started its main loop
	config     liveConfig // of raft
	transport  Transport
	store      *storage.Replica
	votes      *voteStore // wraps the stable store of store
	logs       *aheadLogs // wraps the log of store
	machine    Machine
	large      LargeMachine  // the same machine
	blank      func() []byte // see Config
	stateBytes func() int64  // see Config

	ctx   context.Context // ends when the replica is closed
	calls tasks.Group     // calls that wait for Raft or for other voters; Close waits for them before it stops Raft
}

// Term returns the current term.
func (r *instance) Term() uint64 { return r.raft.CurrentTerm() }

// Leader returns the node that leads, as far as this replica knows, or "".
func (r *instance) Leader() string {
	_, id := r.raft.LeaderWithID()
	return nodeOf(id)
}

// leads returns the current term and whether this replica is its leader.
func (r *instance) leads() (term uint64, ok bool) {
	term = r.raft.CurrentTerm()
	return term, r.raft.State() == raft.Leader && r.raft.CurrentTerm() == term
}

// Voters returns the nodes that vote, by the newest configuration, with this one.
func (r *instance) Voters() (nodes []string) {
	for _, s := range r.voters() {
		nodes = append(nodes, nodeOf(s.ID))
	}
	return nodes
}

// voters returns the servers that vote, by the newest configuration, with this one.
func (r *instance) voters() []raft.Server {
	return servers(r.raft, func(s raft.Server) bool { return s.Suffrage == raft.Voter })
}

// followers returns all other servers, by the newest configuration.
func (r *instance) followers() []raft.Server {
	return servers(r.raft, func(s raft.Server) bool { return s.ID != r.id })
}

// majorityWith reports whether this replica and the one on node are a majority of the voters.
func (r *instance) majorityWith(node string) bool {
	voters := r.Voters()
	return len(voters) <= 3 && slices.Contains(voters, node)
}

// confirmedBy asks voters whether this replica still leads in a term.
func (r *instance) confirmedBy(ctx context.Context, voters []raft.Server, term uint64) error {
	err := r.majority(ctx, voters, func(ctx context.Context, node string) bool { return r.host.confirms(ctx, node, Claim{r.group, term}) })
	if err != nil {
		return fmt.Errorf("no majority confirmed the leader: %w", err)
	}
	return nil
}

// majority asks voters at the same time, until a majority of them has said yes, with this replica.
func (r *instance) majority(ctx context.Context, voters []raft.Server, ask func(ctx context.Context, node string) bool) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	need, asked := len(voters)/2+1, 0
	answers := make(chan bool, len(voters))
	for _, v := range voters {
		if v.ID == r.id {
			need--
			continue
		}
		asked++
		if !r.calls.Start(func() { answers <- ask(ctx, nodeOf(v.ID)) }) {
			return tasks.ErrClosed
		}
	}
	for ; need > 0 && asked >= need; asked-- {
		select {
		case yes := <-answers:
			if yes {
				need--
			}
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	if need > 0 {
		return errors.New("too few voters agreed")
	}
	return nil
}

// committedOnDisk returns the last index that is committed and on this leader's disk. The leader tells
// nobody of later commits.
func (r *instance) committedOnDisk() uint64 { return min(r.raft.CommitIndex(), r.logs.durable()) }

// nudge appends an entry that changes nothing. Only the try matters, not the outcome:
//
//   - If a follower can be reached again, it may have missed entries, or the news that entries are
//     committed. Raft sends both with the next entry, or after its CommitTimeout. A short
//     CommitTimeout would cost idle groups too much.
//   - If the log cannot be written, the leader should step down. Raft does that when it has an entry
//     to store.
//   - A follower that has lagged needs an entry to show that it is fast again, see laggards.
func (r *instance) nudge() {
	r.calls.Start(func() { r.raft.Apply(r.blank(), WriteTimeout) })
}

// command returns the command at an index of the log.
func (r *instance) command(index uint64) ([]byte, error) {
	var entry raft.Log
	if err := r.logs.GetLog(index, &entry); err != nil {
		return nil, err
	}
	if entry.Type != raft.LogCommand {
		return nil, errors.New("it is no command")
	}
	return entry.Data, nil
}

// OpenSnapshot opens the newest snapshot. Without any, it returns an empty one at index 0.
func (r *instance) OpenSnapshot() (state io.ReadCloser, index uint64, bytes int64, err error) {
	metas, err := r.store.Snapshots.List()
	if err != nil || len(metas) == 0 {
		return io.NopCloser(strings.NewReader("")), 0, 0, err
	}
	_, state, err = r.store.Snapshots.Open(metas[0].ID)
	return state, metas[0].Index, metas[0].Size, err
}
