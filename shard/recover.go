package shard

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/ringraft/ringraft/internal/sys/timeshift"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/raftfsm"
	"github.com/ringraft/ringraft/shard/consensus"
	"github.com/ringraft/ringraft/shard/internal/meta"
)

// A group that has lost the majority of its replicas for good can go on from one that is left. Writes that only the others had
// are lost. So this never happens by itself. See docs/decisions/0047-backups.md.

// revive creates the first replica of a group that has lost its majority, from the old one here.
func (rs *replicaSet) revive(placed placement.Group) error {
	next, old := placed.Replicas[0], placed.Revived
	if running := rs.table.remove(placed.ID); running != nil {
		if err := running.close(); err != nil {
			return err
		}
	}
	fsm := raftfsm.New(raftfsm.Config{Group: fmt.Sprint(placed.ID), Hash: rs.current().Hash, Logger: rs.log})
	if _, err := consensus.Revive(rs.store, placed.ID, old.Generation, fsm); err != nil {
		return err
	}
	rs.log.Info("the group recovers from the replica here", "group", placed.ID, "until", time.UnixMilli(fsm.Time()+rs.current().WallOffset).UTC())
	state, first, err := fsm.ReviveAt(rs.time.Now(), rs.current().FeatureLevel)
	if err != nil {
		return err
	}
	defer state.Release()
	snapshot, write := io.Pipe()
	go func() { _ = state.Persist(pipeSink{write}) }()
	seed := consensus.Seed{Group: placed.ID, Generation: next.Generation, Members: consensus.Members{Voters: placed.Replicas}, Index: first}
	return errors.Join(seed.Store(rs.store, snapshot), snapshot.Close())
}

// pipeSink lets a snapshot be read while it is written.
type pipeSink struct{ *io.PipeWriter }

func (pipeSink) ID() string      { return "" }
func (s pipeSink) Cancel() error { return s.CloseWithError(errors.New("the state cannot be written")) }

// Recovery is what becomes of a cluster whose meta group has lost its majority.
type Recovery struct {
	Map     placement.Map // the next one
	Revived []Revived     // groups that go on from the replicas here
	Lost    []uint64      // groups that none of the survivors has
	Witness bool          // the node was one, and must have the records in memory from now on
}

// Revived is a group that goes on from one replica.
type Revived struct {
	Group uint64
	Until time.Time // of its last entry there
}

// Recover lets a cluster go on from the data of a node that does not run, and of the other survivors. Nothing changes until
// commit is called. The node must be the first to start.
func Recover(store Store, node string, survivors []string) (r Recovery, commit func() error, err error) {
	id := store.Identity()
	if id.Cluster == "" {
		return r, nil, op.Invalid("data", "is of no cluster yet")
	}
	state := meta.NewState(func(placement.Map) {})
	generation := max(id.Joined, meta.FirstGeneration)
	last, err := consensus.Revive(store, meta.Group, generation, consensus.SmallMachine(state))
	if err != nil {
		return r, nil, err
	}
	now := state.Map()
	survivors = slices.Concat([]string{node}, slices.DeleteFunc(slices.Clone(survivors), func(s string) bool { return s == node }))
	for _, s := range survivors {
		if _, known := now.Node(s); !known {
			return r, nil, op.Invalid("others", "%.100q is not in the cluster", s)
		}
	}
	if voting := slices.DeleteFunc(slices.Clone(now.Voters()), func(v string) bool { return !slices.Contains(survivors, v) }); 2*len(voting) > len(now.Voters()) {
		return r, nil, op.Invalid("cluster", "has not lost its majority: start %s, and it recovers by itself", strings.Join(voting, " and "))
	}
	r.Witness = now.IsWitness(node)
	var revived []uint64
	r.Map, revived, r.Lost = now.WithSurvivors(survivors)
	if err := r.Map.Check(); err != nil {
		return r, nil, err
	}
	for _, id := range revived {
		g, _ := r.Map.Group(id)
		last, err := lastEntryOf(store, id, g.Revived.Generation)
		if err != nil {
			return r, nil, err
		}
		r.Revived = append(r.Revived, Revived{id, time.UnixMilli(timeshift.Add(last.Time, r.Map.WallOffset-r.Map.LogOffset))})
	}
	return r, func() error {
		state.Recover(r.Map, time.Now().UnixMilli())
		self := placement.Replica{Node: node, Generation: generation}
		seed := consensus.Seed{Group: meta.Group, Generation: generation, Members: consensus.Members{Voters: []placement.Replica{self}}, Index: last + recoveredIndexes}
		if err := seed.StoreSmall(store, state); err != nil {
			return err
		}
		return store.SaveMap(op.EncodeDetail(r.Map))
	}, nil
}

// recoveredIndexes is how many entries the lost voters may have that the survivor does not know.
const recoveredIndexes = 1 << 20

// lastEntryOf returns the newest entry of a replica that does not run.
func lastEntryOf(store consensus.Store, group, generation uint64) (op.LastEntry, error) {
	command, err := consensus.LastCommand(store, group, generation)
	last := op.LastEntry{Term: command.Term, Index: command.Index}
	switch {
	case err != nil:
	case len(command.Data) > 0:
		var entry op.Entry
		entry, err = op.DecodeEntry(command.Data)
		last.Time = entry.Time
	case command.Index > 0:
		err = consensus.ReadSnapshot(store, group, generation, func(snapshot io.Reader) (err error) {
			last.Time, err = raftfsm.TimeOf(snapshot)
			return err
		})
	}
	if err != nil {
		return last, fmt.Errorf("the last entry of group %d: %w", group, err)
	}
	return last, nil
}

// lastEntry returns the newest entry of a running replica. After a restart, it applies its log only when a leader tells it to.
func (g *group) lastEntry() op.LastEntry {
	command, _ := g.replica.LastCommand()    // after an error, the state is all that is known
	entry, _ := op.DecodeEntry(command.Data) // there is none if the snapshot has all
	entry.Time -= max(g.logOffset(), g.current().LogOffset)
	return op.LastEntry{Term: command.Term, Index: max(command.Index, g.fsm.Applied()), Time: max(entry.Time, g.fsm.Time())}
}
