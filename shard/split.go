package shard

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/raftfsm"
	"github.com/ringraft/ringraft/shard/consensus"
	"github.com/ringraft/ringraft/shard/internal/batch"
	"github.com/ringraft/ringraft/shard/internal/meta"
	"github.com/ringraft/ringraft/shard/internal/timing"
)

// A split makes a new group, the child, from some slots of another one, the parent. The parent's leader does it:
//
//  1. Each replica of the child begins with the same copy of the parent's state, see child.go. On a full node it stays on the disk,
//     see dormant.go.
//  2. The leader sends the child the entries that the parent applies meanwhile. So the child has all that the parent has.
//  3. An entry takes the slots away from the parent. The child gets it, too. From then on, it has just these slots.
//  4. The meta group gives the slots to the child, or gives up the split. Only then does anybody serve them again.
//
// No list of steps is stored. All that counts is in the cluster map and in the states of both groups, so another leader can
// go on. See docs/decisions/0048-splits.md.

const (
	// inheritBytes is how many bytes of entries the child gets in one entry.
	inheritBytes = 1 << 20
	// closeEnough is how many entries the child may lack when the slots leave the parent.
	closeEnough = 64
	// splitHold keeps new transactions over several groups out, so that no keys are locked, in ms.
	splitHold = 200
	// splitTries is how often to look whether keys are locked.
	splitTries = 20
	// handoverPatience is how long the slots may belong to nobody before the parent gets them back.
	handoverPatience = 2 * time.Second
)

// parentCopy is the copy of the state here that a child begins with.
type parentCopy struct {
	change uint64 // that makes the child
	id     uint64 // see childReplica.Copy
	index  uint64 // the last one that it shows
	sent   int64  // bytes, to all replicas of the child
	led    bool   // the child was asked to let its preferred leader lead
	seeding
}

// errRestartSplit gives up a split that cannot go on. The next plan begins another one.
var errRestartSplit = errors.New("the split must begin again")

// splitter carries out a split at the parent's leader. One goroutine uses it at a time.
type splitter struct {
	id           uint64 // of the group
	self         string
	log          *slog.Logger
	fsm          *raftfsm.FSM
	replica      *consensus.Replica
	current      func() *placement.Map
	ask          func(ctx context.Context, node string, kind callKind, q, a any) error
	copyTo       func(name string, state consensus.Captured) error
	end          func(context.Context, meta.ChangeEnd) error
	confirms     func(context.Context, placement.Group) bool
	proposeAlone func(context.Context, op.Write) op.Result

	progress splitProgress
	copied   parentCopy
}

// splitProgress is the last time at which the split with the id change has made progress.
type splitProgress struct {
	change uint64
	since  time.Time
}

// newSplitter returns the splitter of a replica that has started.
func newSplitter(g *group, store *copyStore) *splitter {
	return &splitter{
		id: g.id, self: g.self, log: g.log, fsm: g.fsm, replica: g.replica, current: g.current, ask: g.peers.askAny, copyTo: store.write,
		end: g.meta.endChange, confirms: g.meta.confirmsGroup, proposeAlone: g.proposeAlone,
	}
}

// advance goes on with a split, or gives it up if it makes no progress.
func (sp *splitter) advance(ctx context.Context, placed placement.Group) {
	c := placed.Change
	if sp.progress.change != c.ID {
		sp.progress = splitProgress{change: c.ID, since: time.Now()}
	}
	err := sp.divide(ctx, placed)
	if err == nil {
		return
	}
	sp.log.Debug("the split has to wait", "err", err)
	if errors.Is(err, errRestartSplit) || time.Since(sp.progress.since) > timing.ChangeTimeout && sp.fsm.Lineage().Split != c.ID {
		sp.log.Info("the split was aborted", "child", c.Child.Group, "err", err)
		if err := sp.end(ctx, meta.ChangeEnd{Group: sp.id, ID: c.ID, Why: strings.ReplaceAll(err.Error(), "\n", ": ")}); err != nil {
			sp.log.Debug("the split cannot be aborted now", "err", err)
		}
	}
}

// divide goes on with a split until it has to wait.
func (sp *splitter) divide(ctx context.Context, placed placement.Group) error {
	c := placed.Change
	if sp.fsm.Lineage().Split == c.ID {
		return sp.handOverSlots(ctx, c, nil, time.Now())
	}
	if sp.copied.change != c.ID {
		sp.copied = parentCopy{change: c.ID}
	}
	child := sp.askChild(ctx, c)
	for _, r := range child {
		if r.Quarantine != "" {
			return fmt.Errorf("%w: the new replica on %s is in quarantine: %s", errRestartSplit, r.node, r.Quarantine)
		}
	}
	if child.incomplete() {
		return sp.seedChild(ctx, c, child)
	}
	leader := child.leader()
	if leader == nil {
		return errors.New("the new group has no leader yet")
	}
	if to := c.Child.Replicas[0].Node; leader.node != to && !sp.copied.led {
		return sp.changeLeader(ctx, c, leader.node, to)
	}
	if err := sp.sendEntries(ctx, c, leader, closeEnough); err != nil {
		return err
	}
	logStep(sp.log, "follow", leader.node)
	if !sp.confirms(ctx, placed) {
		return errUnwanted
	}
	began, err := sp.giveAway(ctx, placed, leader)
	if err != nil {
		return err
	}
	logStep(sp.log, "give away", leader.node)
	return sp.handOverSlots(ctx, c, leader, began)
}

// askChild asks the replicas of a new group how far they are.
func (sp *splitter) askChild(ctx context.Context, c *placement.Change) childReplicas {
	all := make(childReplicas, len(c.Child.Replicas))
	for i, r := range c.Child.Replicas {
		_ = sp.ask(ctx, r.Node, callInherit, &inheritance{Group: c.Child.Group, Generation: c.ID}, &all[i]) // zero if there is no answer
		all[i].node = r.Node
	}
	return all
}

// changeLeader asks the leader of the child to let the preferred replica lead. Later, the clients of the slots would have to wait for that.
func (sp *splitter) changeLeader(ctx context.Context, c *placement.Change, from, to string) error {
	sp.copied.led = true // also if it fails: the group can go on without
	q := inheritance{Group: c.Child.Group, Generation: c.ID, Leader: to}
	if err := sp.ask(ctx, from, callInherit, &q, new(childReplica)); err != nil {
		return fmt.Errorf("the new group keeps its leader: %w", err)
	}
	logStep(sp.log, "hand over", to)
	return errors.New("the new group has changed its leader")
}

// handOverSlots gives the child the last entries, and then the slots. If that takes too long, the parent gets them back. leader leads
// the child, if that is known. Nobody has served the slots since began.
func (sp *splitter) handOverSlots(ctx context.Context, c *placement.Change, leader *childReplica, began time.Time) error {
	limited, cancel := context.WithTimeout(ctx, handoverPatience)
	defer cancel()
	done := false
	for try := 0; !done; try++ {
		if leader == nil {
			leader = sp.askChild(limited, c).leader()
		}
		if leader != nil {
			done = sp.sendEntries(limited, c, leader, 0) == nil && leader.Done
			leader = nil // it may be another one by now
		}
		if !done && timing.Retries.Pause(limited, try) != nil {
			sp.log.Info("the split was aborted: the new group does not answer", "child", c.Child.Group)
			break
		}
	}
	err := sp.end(ctx, meta.ChangeEnd{Group: sp.id, ID: c.ID, Done: done, At: sp.fsm.Lineage().Since, Why: "the new group does not answer"})
	if err == nil && done {
		sp.log.Info("the group was divided", "child", c.Child.Group, "pause", time.Since(began))
		logStep(sp.log, "publish", c.Child.Replicas[0].Node)
	}
	return err
}

// seedChild gives a copy of the state here to the replicas of the child that have none.
func (sp *splitter) seedChild(ctx context.Context, c *placement.Change, child childReplicas) error {
	if slices.ContainsFunc(child, func(h childReplica) bool { return h.Copy != 0 && h.Copy != sp.copied.id }) {
		return errRestartSplit // some replicas have the copy of another leader
	}
	if sp.copied.id == 0 {
		if err := sp.copyForChild(c); err != nil {
			return err
		}
	}
	sent := int64(0)
	for _, h := range child {
		sent += h.Received
	}
	if sent > sp.copied.sent {
		sp.copied.sent, sp.progress.since = sent, time.Now()
		sp.replica.KeepAfter(sp.copied.index)
	}
	for i, r := range c.Child.Replicas {
		if child[i].Copy != 0 {
			continue
		}
		var h childReplica
		if err := sp.ask(ctx, r.Node, callSeed, &sp.copied.seeding, &h); err != nil {
			return fmt.Errorf("%s does not take its part of the new group: %w", r.Node, err)
		}
	}
	return errors.New("some replicas of the new group have no state yet")
}

// copyForChild captures the state here, and writes it to disk. It waits for the end of a restore, because the copy lacks
// the records that a restore is bringing. No other restore can begin during the split.
func (sp *splitter) copyForChild(c *placement.Change) error {
	if sp.current().Restoring != 0 || sp.fsm.Lineage().Coming != 0 {
		return errors.New("a restore is under way")
	}
	id := rand.Uint64() | 1
	state, index, first, err := sp.fsm.CaptureChild(c.ID, id)
	if err != nil {
		return err
	}
	s := seeding{Group: c.Child.Group, Generation: c.ID, Replicas: c.Child.Replicas, Index: first, Node: sp.self, Name: splitCopyName(c.ID, id)}
	s.Copy = id
	s.Bytes = sp.fsm.Stats().Bytes
	sp.replica.KeepAfter(index)
	if err := sp.copyTo(s.Name, state); err != nil {
		return err
	}
	sp.copied = parentCopy{change: c.ID, id: id, index: index, seeding: s}
	logStep(sp.log, "copy", c.Child.Replicas[0].Node)
	return nil
}

// sendEntries sends the child the entries that it lacks. If most is not 0, it ends when there are at most so many, and no fewer than
// before.
func (sp *splitter) sendEntries(ctx context.Context, c *placement.Change, to *childReplica, most uint64) error {
	for lag := uint64(math.MaxUint64); ctx.Err() == nil; {
		if to.Done {
			return nil
		}
		sp.replica.KeepAfter(to.From)
		var entry op.EntryBuilder
		after := to.From
		err := sp.replica.Entries(after, func(index uint64, command []byte) bool {
			entry.Add(commandOf(op.Inherit{After: after, Index: index, Entry: command}))
			after = index
			return entry.Size() < inheritBytes
		})
		if err != nil {
			return errors.Join(errRestartSplit, err)
		}
		if entry.Len() == 0 {
			return nil
		}
		q := inheritance{Group: c.Child.Group, Generation: c.ID, Entry: entry.Build(0, nil)}
		var next childReplica
		if err := sp.ask(ctx, to.node, callInherit, &q, &next); err != nil {
			return err
		}
		if next.From == to.From && !next.Done {
			return errors.New("the new group takes no entries now")
		}
		next.node = to.node
		*to = next
		before := lag
		if lag = sp.replica.Applied() - to.From; lag <= most && lag >= before && !to.Done {
			return nil
		}
	}
	return ctx.Err()
}

// giveAway takes the slots away from this group. It returns when that began.
func (sp *splitter) giveAway(ctx context.Context, placed placement.Group, to *childReplica) (began time.Time, err error) {
	c := placed.Change.Child
	split := op.Split{Change: placed.Change.ID, Child: c.Group}
	for _, run := range c.Slots {
		split.Slots = append(split.Slots, op.SlotRun(run))
	}
	hold := op.Hold{OnSlot: sp.current().Kept(placed), TTL: splitHold, Backup: rand.Uint64()}
	for range splitTries {
		if res := sp.proposeAlone(ctx, hold); res.Err != nil {
			return began, res.Err
		}
		if err := sp.sendEntries(ctx, placed.Change, to, closeEnough); err != nil {
			return began, err
		}
		began = time.Now()
		res := sp.proposeAlone(ctx, split)
		if res.Err != nil {
			return began, res.Err
		}
		if !res.Unmet {
			return began, nil
		}
		tasks.Pause(ctx, timing.PollPause)
	}
	return began, errors.New("transactions over several groups do not end")
}

// proposeAlone applies an operation in an entry without marks, so no replica answers reads from memory before it has applied it.
func (g *group) proposeAlone(ctx context.Context, o op.Write) op.Result {
	res := g.replica.Do(ctx, g.entryOf(o))
	if res.Err != nil {
		return op.Fail(batch.Failure(res.Err))
	}
	return res.Answer.([]op.Result)[0] // a state machine that has halted is an error
}

// entryOf returns an entry of one operation, without marks.
func (g *group) entryOf(o op.Write) []byte {
	var entry op.EntryBuilder
	entry.Add(commandOf(o))
	return entry.Build(g.stamp(), nil)
}

// endSplit tells this group what has become of the slots that a split has taken away.
func (d *leaderDuties) endSplit() {
	if end, known := endOfSplit(d.group.fsm.Lineage(), d.group.current(), d.group.id); known {
		d.group.proposeStep(end)
	}
}

// endOfSplit returns what has become of the slots that the last split of a group has taken away. The cluster map says so, once
// it no longer has the change.
func endOfSplit(line raftfsm.Lineage, m *placement.Map, group uint64) (end op.EndSplit, known bool) {
	placed, _ := m.Group(group)
	if !line.Open || line.Split == line.Coming || m.Epoch < line.Split || placed.Change != nil && placed.Change.ID == line.Split {
		return end, false
	}
	end.Change = line.Split
	for _, child := range m.Groups {
		end.Gone = end.Gone || child.Parent == group && child.Since == line.Since
	}
	return end, true
}
