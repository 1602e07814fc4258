package split

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/groupop"
	"github.com/ringraft/ringraft/internal/op/txnop"
	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard/internal/copies"
	"github.com/ringraft/ringraft/shard/internal/group"
	"github.com/ringraft/ringraft/shard/internal/meta"
	"github.com/ringraft/ringraft/shard/internal/metagroup"
	"github.com/ringraft/ringraft/shard/internal/peercall"
	"github.com/ringraft/ringraft/shard/internal/timing"
)

const (
	// maxEntryBytes is how many bytes of entries the child gets in one entry.
	maxEntryBytes = 1 << 20
	// maxLag is how many entries the child may lack when the slots leave the parent.
	maxLag = 64
	// splitHold keeps new transactions over several groups out, so that no keys are locked, in ms.
	splitHold = 200
	// splitTries is how often to look whether keys are locked.
	splitTries = 20
	// handoverTimeout is how long the slots may belong to nobody before the parent gets them back.
	handoverTimeout = 2 * time.Second
)

// parentCopy is the copy of the state here that a child begins with.
type parentCopy struct {
	change uint64 // that makes the child
	id     uint64 // see ChildStatus.Copy
	index  uint64 // the last one that it shows
	sent   int64  // bytes, to all replicas of the child
	led    bool   // the child was asked to let its preferred leader lead
	SeedRequest
}

// errRestartSplit aborts a split that cannot continue. The next plan begins another one.
var errRestartSplit = errors.New("the split must begin again")

// Parent carries out a split at the parent's leader. One goroutine uses it at a time.
type Parent struct {
	group  *group.Group
	copies *copies.Store
	ask    func(ctx context.Context, node string, kind peercall.Kind, q, a any) error
	end    func(context.Context, meta.ChangeEnd) error

	progress progress
	copied   parentCopy
}

// progress is the last time at which the split with the id change has made progress.
type progress struct {
	change uint64
	since  time.Time
}

// NewParent returns the splitter of a replica that has started.
func NewParent(g *group.Group, store *copies.Store) *Parent {
	return &Parent{group: g, copies: store, ask: g.Peers.AskAny, end: g.Meta.EndChange}
}

// Advance continues a split, or aborts it if it makes no progress.
func (p *Parent) Advance(ctx context.Context, placed placement.Group) {
	c := placed.Change
	if p.progress.change != c.ID {
		p.progress = progress{change: c.ID, since: time.Now()}
	}
	err := p.divide(ctx, placed)
	if err == nil {
		return
	}
	p.group.Log.Debug("the split has to wait", "err", err)
	if errors.Is(err, errRestartSplit) || time.Since(p.progress.since) > timing.ChangeTimeout && p.group.FSM.Lineage().Split != c.ID {
		p.group.Log.Info("the split was aborted", "child", c.Child.Group, "err", err)
		if err := p.end(ctx, meta.ChangeEnd{Group: p.group.ID, ID: c.ID, Why: strings.ReplaceAll(err.Error(), "\n", ": ")}); err != nil {
			p.group.Log.Debug("the split cannot be aborted now", "err", err)
		}
	}
}

// divide continues a split until it has to wait.
func (p *Parent) divide(ctx context.Context, placed placement.Group) error {
	c := placed.Change
	if p.group.FSM.Lineage().Split == c.ID {
		return p.handOverSlots(ctx, c, nil, time.Now())
	}
	if p.copied.change != c.ID {
		p.copied = parentCopy{change: c.ID}
	}
	child := p.askChild(ctx, c)
	for _, r := range child {
		if r.Quarantine != "" {
			return fmt.Errorf("%w: the new replica on %s is in quarantine: %s", errRestartSplit, r.node, r.Quarantine)
		}
	}
	if child.incomplete() {
		return p.seedChild(ctx, c, child)
	}
	leader := child.leader()
	if leader == nil {
		return errors.New("the new group has no leader yet")
	}
	if to := c.Child.Replicas[0].Node; leader.node != to && !p.copied.led {
		return p.changeLeader(ctx, c, leader.node, to)
	}
	if err := p.sendEntries(ctx, c, leader, maxLag); err != nil {
		return err
	}
	group.LogStep(p.group.Log, "follow", leader.node)
	if !p.group.Meta.ConfirmsGroup(ctx, placed) {
		return metagroup.ErrUnconfirmed
	}
	began, err := p.releaseSlots(ctx, placed, leader)
	if err != nil {
		return err
	}
	group.LogStep(p.group.Log, "give away", leader.node)
	return p.handOverSlots(ctx, c, leader, began)
}

// askChild asks the replicas of a new group how far they are.
func (p *Parent) askChild(ctx context.Context, c *placement.Change) childStatuses {
	all := make(childStatuses, len(c.Child.Replicas))
	for i, r := range c.Child.Replicas {
		_ = p.ask(ctx, r.Node, peercall.ParentEntries, &EntriesRequest{Group: c.Child.Group, Generation: c.ID}, &all[i]) // zero if there is no answer
		all[i].node = r.Node
	}
	return all
}

// changeLeader asks the leader of the child to let the preferred replica lead. Later, the clients of the slots would have to wait for that.
func (p *Parent) changeLeader(ctx context.Context, c *placement.Change, from, to string) error {
	p.copied.led = true // also if it fails: the group can continue without
	q := EntriesRequest{Group: c.Child.Group, Generation: c.ID, Leader: to}
	if err := p.ask(ctx, from, peercall.ParentEntries, &q, new(ChildStatus)); err != nil {
		return fmt.Errorf("the new group keeps its leader: %w", err)
	}
	group.LogStep(p.group.Log, "hand over", to)
	return errors.New("the new group has changed its leader")
}

// handOverSlots gives the child the last entries, and then the slots. If that takes too long, the parent gets them back. leader leads
// the child, if that is known. Nobody has served the slots since began.
func (p *Parent) handOverSlots(ctx context.Context, c *placement.Change, leader *ChildStatus, began time.Time) error {
	limited, cancel := context.WithTimeout(ctx, handoverTimeout)
	defer cancel()
	done := false
	for try := 0; !done; try++ {
		if leader == nil {
			leader = p.askChild(limited, c).leader()
		}
		if leader != nil {
			done = p.sendEntries(limited, c, leader, 0) == nil && leader.Done
			leader = nil // it may be another one by now
		}
		if !done && timing.Retries.Pause(limited, try) != nil {
			p.group.Log.Info("the split was aborted: the new group does not answer", "child", c.Child.Group)
			break
		}
	}
	err := p.end(ctx, meta.ChangeEnd{Group: p.group.ID, ID: c.ID, Done: done, At: p.group.FSM.Lineage().Since, Why: "the new group does not answer"})
	if err == nil && done {
		p.group.Log.Info("the group was divided", "child", c.Child.Group, "pause", time.Since(began))
		group.LogStep(p.group.Log, "publish", c.Child.Replicas[0].Node)
	}
	return err
}

// seedChild gives a copy of the state here to the replicas of the child that have none.
func (p *Parent) seedChild(ctx context.Context, c *placement.Change, child childStatuses) error {
	if slices.ContainsFunc(child, func(h ChildStatus) bool { return h.Copy != 0 && h.Copy != p.copied.id }) {
		return errRestartSplit // some replicas have the copy of another leader
	}
	if p.copied.id == 0 {
		if err := p.copyForChild(c); err != nil {
			return err
		}
	}
	sent := int64(0)
	for _, h := range child {
		sent += h.Received
	}
	if sent > p.copied.sent {
		p.copied.sent = sent
		p.progress.since = time.Now()
		p.group.Raft.KeepAfter(p.copied.index)
	}
	for i, r := range c.Child.Replicas {
		if child[i].Copy != 0 {
			continue
		}
		var h ChildStatus
		if err := p.ask(ctx, r.Node, peercall.Seed, &p.copied.SeedRequest, &h); err != nil {
			return fmt.Errorf("%s does not take its part of the new group: %w", r.Node, err)
		}
	}
	return errors.New("some replicas of the new group have no state yet")
}

// copyForChild captures the state here, and writes it to disk. It waits for the end of a restore, because the copy lacks
// the records that a restore is bringing. No other restore can begin during the split.
func (p *Parent) copyForChild(c *placement.Change) error {
	if p.group.Map().Restoring != 0 || p.group.FSM.Lineage().Coming != 0 {
		return errors.New("a restore is under way")
	}
	id := rand.Uint64() | 1
	state, index, first, err := p.group.FSM.Snapshots().CaptureChild(c.ID, id)
	if err != nil {
		return err
	}
	s := SeedRequest{Group: c.Child.Group, Generation: c.ID, Replicas: c.Child.Replicas, Index: first, Node: p.group.Self, Name: copies.SplitName(c.ID, id)}
	s.Copy = id
	s.Bytes = p.group.FSM.Stats().Bytes
	p.group.Raft.KeepAfter(index)
	if err := p.copies.Write(s.Name, state); err != nil {
		return err
	}
	p.copied = parentCopy{change: c.ID, id: id, index: index, SeedRequest: s}
	group.LogStep(p.group.Log, "copy", c.Child.Replicas[0].Node)
	return nil
}

// sendEntries sends the child the entries that it lacks. If most is not 0, it ends when there are at most so many, and no fewer than
// before.
func (p *Parent) sendEntries(ctx context.Context, c *placement.Change, to *ChildStatus, most uint64) error {
	for lag := uint64(math.MaxUint64); ctx.Err() == nil; {
		if to.Done {
			return nil
		}
		p.group.Raft.KeepAfter(to.From)
		var entry op.EntryBuilder
		after := to.From
		err := p.group.Raft.Entries(after, func(index uint64, command []byte) bool {
			entry.Add(group.Encode(groupop.Inherit{After: after, Index: index, Entry: command}))
			after = index
			return entry.Size() < maxEntryBytes
		})
		if err != nil {
			return errors.Join(errRestartSplit, err)
		}
		if entry.Len() == 0 {
			return nil
		}
		q := EntriesRequest{Group: c.Child.Group, Generation: c.ID, Entry: entry.Build(0, nil)}
		var next ChildStatus
		if err := p.ask(ctx, to.node, peercall.ParentEntries, &q, &next); err != nil {
			return err
		}
		if next.From == to.From && !next.Done {
			return errors.New("the new group takes no entries now")
		}
		next.node = to.node
		*to = next
		before := lag
		lag = p.group.Raft.Applied() - to.From
		if lag <= most && lag >= before && !to.Done {
			return nil
		}
	}
	return ctx.Err()
}

// releaseSlots takes the slots away from this group. It returns when that began.
func (p *Parent) releaseSlots(ctx context.Context, placed placement.Group, to *ChildStatus) (began time.Time, err error) {
	c := placed.Change.Child
	split := groupop.Split{Change: placed.Change.ID, Child: c.Group}
	for _, run := range c.Slots {
		split.Slots = append(split.Slots, groupop.SlotRun(run))
	}
	hold := txnop.Hold{OnSlot: p.group.Map().Slots.Kept(placed), TTL: splitHold, Backup: rand.Uint64()}
	for range splitTries {
		if res := p.group.ProposeAlone(ctx, hold); res.Err != nil {
			return began, res.Err
		}
		if err := p.sendEntries(ctx, placed.Change, to, maxLag); err != nil {
			return began, err
		}
		began = time.Now()
		res := p.group.ProposeAlone(ctx, split)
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
