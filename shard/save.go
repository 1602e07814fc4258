package shard

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ringraft/ringraft/internal/archiver/source"
	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard/consensus"
	"github.com/ringraft/ringraft/shard/internal/health"
	"github.com/ringraft/ringraft/shard/internal/meta"
)

// A backup has the state of all groups at one instant. The node that makes it takes three steps, each with all leaders at once:
//
//  1. Probe: each group has a leader that can be copied. So a group that is down pauses no other one.
//  2. Pause: each leader makes new writes wait, and names the transactions that it has committed but not seen finished. When all have
//     answered, no group is changing: that is the instant.
//  3. Capture: each leader finishes its parts of these transactions, captures its state, and takes writes again.
//
// A transaction that is not committed at the instant has changed no record, so nobody waits for it. If a pause ends early, the backup
// is discarded. See docs/decisions/0047-backups.md.
//
// A restore point of the archive takes the same steps, but each leader only marks its index.

// backupStep is what a leader is asked to do.
type backupStep int

const (
	backupProbe backupStep = iota + 1
	backupPause
	backupCapture
	backupDiscard
	pointProbe // it marks the group, too: a sole group needs no pause
	pointMark
)

// backupCall is a step for one group.
type backupCall struct {
	Step      backupStep  `codec:"step"`
	Group     uint64      `codec:"group"`
	Name      string      `codec:"name"`                // of the copy
	Epoch     uint64      `codec:"epoch"`               // the backup knows of no split or restore that began later
	Committed []op.Finish `codec:"committed,omitempty"` // for backupCapture: parts that this group may have
}

// backupAnswer is the outcome of a step.
type backupAnswer struct {
	Err       string      `codec:"err,omitempty"`
	Follows   bool        `codec:"follows,omitempty"`   // the node does not lead the group
	Committed []op.Finish `codec:"committed,omitempty"` // of backupPause: parts in other groups
	Mark      source.Mark `codec:"mark,omitempty"`      // of pointProbe and pointMark
}

// groupBackup is the part of a backup in one group.
type groupBackup struct {
	backupCall
	nodes  []string // that may lead, the likeliest first
	leader string
	parts  []op.Finish // in other groups, see backupAnswer
	mark   source.Mark
}

// backupsConfig has the dependencies of [newBackups].
type backupsConfig struct {
	self   string
	ctx    context.Context // ends with the node
	health *health.Monitor
	clock  func() int64
	source func(id uint64) *backupSource // nil if there is no replica here
	leader func(group uint64) string
	peers  *peerClient
	copies *copyStore
}

// backups makes backups, and takes the steps that other nodes ask for theirs.
type backups struct {
	backupsConfig
}

// newBackups returns the part of a node that makes backups.
func newBackups(c backupsConfig) *backups {
	return &backups{backupsConfig: c}
}

// save makes a backup of the groups in m, and says where its parts are.
func (bk *backups) save(ctx context.Context, m placement.Map) op.Result {
	groups := bk.groupsOf(m)
	if err := bk.stepAll(ctx, groups, backupProbe); err != nil {
		return op.Fail(err)
	}
	instant, err := bk.atOneInstant(ctx, m, groups, backupCapture)
	if err != nil {
		return op.Fail(err)
	}
	saved := op.Saved{Cluster: m.Cluster, Time: instant + m.WallOffset, WallOffset: m.WallOffset}
	for _, b := range groups {
		saved.Groups = append(saved.Groups, op.SavedGroup{Group: b.Group, Node: b.leader, Name: b.Name})
	}
	if config := op.EncodeDetail(m.Configuration()); len(config) <= op.MaxConfig {
		saved.Config = config
	}
	return op.Result{Detail: op.EncodeDetail(saved)}
}

// marks returns the state of the groups in m at one instant.
func (bk *backups) marks(ctx context.Context, m placement.Map) ([]source.Mark, error) {
	groups := bk.groupsOf(m)
	err := bk.stepAll(ctx, groups, pointProbe)
	if err == nil && len(groups) > 1 {
		_, err = bk.atOneInstant(ctx, m, groups, pointMark)
	}
	if err != nil {
		return nil, err
	}
	marks := make([]source.Mark, len(groups))
	for i, b := range groups {
		marks[i] = b.mark
	}
	return marks, nil
}

func (bk *backups) groupsOf(m placement.Map) []*groupBackup {
	id := fmt.Sprintf("%d-%08x", bk.clock(), rand.Uint32())
	groups := make([]*groupBackup, len(m.Groups))
	for i, g := range m.Groups {
		b := &groupBackup{backupCall: backupCall{Group: g.ID, Name: backupCopyName(id, g.ID), Epoch: m.Epoch}, nodes: meta.NodesOf(g)}
		if g.Dividing() {
			b.Epoch = g.Change.ID - 1 // m still expects all slots in this group
		}
		if leader := bk.leader(g.ID); leader != "" {
			b.nodes = slices.Insert(slices.DeleteFunc(b.nodes, func(node string) bool { return node == leader }), 0, leader)
		}
		groups[i] = b
	}
	return groups
}

// parseBackupCopy reads a name from backupCopyName. It returns false for that of another copy.
func parseBackupCopy(name string) (backup string, group uint64, ok bool) {
	if strings.Count(name, "-") != 2 {
		return "", 0, false
	}
	end := strings.LastIndexByte(name, '-')
	group, err := strconv.ParseUint(name[end+1:], 10, 64)
	return name[:end], group, err == nil
}

// atOneInstant pauses all groups, and takes the last step. It returns the time of the pause.
func (bk *backups) atOneInstant(ctx context.Context, m placement.Map, groups []*groupBackup, last backupStep) (int64, *op.Error) {
	began := time.Now()
	err := bk.stepAll(ctx, groups, backupPause)
	instant := bk.clock()
	committed := map[uint64][]op.Finish{}
	for _, b := range groups {
		for _, part := range b.parts {
			other := m.GroupOf(part.OnSlot)
			committed[other] = append(committed[other], part)
		}
	}
	for _, b := range groups {
		b.Committed = committed[b.Group]
	}
	if err == nil {
		err = bk.stepAll(ctx, groups, last)
	}
	if err != nil {
		paused := min(time.Since(began), pauseLimit)
		_ = bk.stepAll(bk.ctx, groups, backupDiscard) // otherwise pauses and copies end by themselves
		tasks.Pause(ctx, paused)                      // so writes get half of the time if the client keeps trying
	}
	return instant, err
}

// stepAll takes a step in all groups at once, and returns the first error.
func (bk *backups) stepAll(ctx context.Context, groups []*groupBackup, step backupStep) *op.Error {
	patience := pauseLimit
	if step != backupPause && step != backupDiscard { // the others also ask a majority, while writes go on
		patience += consensus.ReadTimeout
	}
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	failures := make([]*op.Error, len(groups))
	tasks.InParallel(groups, func(i int, b *groupBackup) {
		if err := bk.step(ctx, b, step); err != nil {
			failures[i] = op.Unavailable("group %d cannot be copied now: %v", b.Group, err)
		}
	})
	return cmp.Or(failures...)
}

// step takes a step in one group. The first one finds its leader.
func (bk *backups) step(ctx context.Context, b *groupBackup, step backupStep) error {
	b.Step = step
	why := bk.health.Trouble(b.Group)
	for _, node := range b.nodes {
		if b.leader == "" && node != bk.self && len(b.nodes) > 1 && bk.health.IsSilent(node) {
			continue
		}
		var a backupAnswer
		switch err := bk.peers.askAny(ctx, node, callBackup, b.backupCall, &a); {
		case isUnknownCall(err):
			why = node + " runs an older version, which cannot copy it at one instant; update that node"
		case err != nil:
			why = fmt.Sprintf("%s does not answer: %v", node, err)
		case a.Follows:
		case a.Err != "":
			return fmt.Errorf("%s: %s", node, a.Err)
		default:
			b.leader, b.nodes, b.parts = node, []string{node}, a.Committed
			b.mark = a.Mark
			return nil
		}
	}
	return errors.New(why)
}

// handleStep does what another node asks for its backup.
func (bk *backups) handleStep(ctx context.Context, c backupCall) (a backupAnswer) {
	var err error
	switch s := bk.source(c.Group); {
	case c.Step == backupDiscard:
		if s != nil {
			s.resume(s.pauseOf(c.Name))
		}
		err = bk.copies.discard(c.Name)
	case s == nil || !s.group.replica.Leads():
		a.Follows = true
	case c.Step == backupProbe:
		err = s.probeBackup(ctx, c)
	case c.Step == backupPause:
		if err = s.pauseWrites(ctx, c.Name); err == nil {
			a.Committed = s.group.fsm.Committed()
		}
	case c.Step == backupCapture:
		err = s.copyPaused(ctx, c)
	case c.Step == pointProbe:
		a.Mark, err = s.markLatest(ctx, c)
	case c.Step == pointMark:
		err = s.endPause(ctx, c.Name, c.Committed, func() (err error) {
			a.Mark, err = s.mark(c)
			return err
		})
	default:
		err = fmt.Errorf("step %d is unknown", c.Step)
	}
	if err != nil {
		a.Err = err.Error()
	}
	return a
}

// probeBackup returns why the later steps would fail, as far as that can be foreseen.
func (s *backupSource) probeBackup(ctx context.Context, c backupCall) error {
	if err := cmp.Or(s.group.full(), s.checkSlots(c.Epoch)); err != nil {
		return err
	}
	state, err := s.group.fsm.Capture()
	if err != nil {
		return err
	}
	state.Release()
	_, err = s.group.replica.AwaitReadIndex(ctx)
	return err
}

// copyPaused captures the state of a paused group, and writes it to disk in the background.
func (s *backupSource) copyPaused(ctx context.Context, c backupCall) error {
	var state consensus.Captured
	err := s.endPause(ctx, c.Name, c.Committed, func() (err error) {
		state, err = s.group.fsm.Capture()
		return err
	})
	err = cmp.Or(err, s.checkSlots(c.Epoch))
	if err == nil {
		return s.copies.write(c.Name, state)
	}
	if state != nil {
		state.Release()
	}
	return err
}

// markLatest marks a state that has all acknowledged writes.
func (s *backupSource) markLatest(ctx context.Context, c backupCall) (source.Mark, error) {
	index, err := s.group.replica.AwaitReadIndex(ctx)
	if err == nil {
		err = s.group.fsm.Wait(ctx, index)
	}
	if err != nil {
		return source.Mark{}, err
	}
	return s.mark(c)
}

// mark checks the slots before and after, since a pause does not stop the entries of splits and restores.
func (s *backupSource) mark(c backupCall) (source.Mark, error) {
	before := s.checkSlots(c.Epoch)
	at := s.group.fsm.Mark()
	logTime, _ := s.group.fsm.Clock()
	mark := source.Mark{Group: s.group.id, Index: at.Index, Digest: at.Digest, Time: logTime, Keys: s.group.stats().Keys}
	return mark, cmp.Or(before, s.checkSlots(c.Epoch))
}

// checkSlots returns an error if slots may have left that a backup by the map of an epoch expects here.
func (s *backupSource) checkSlots(epoch uint64) error {
	if line := s.group.fsm.Lineage(); line.Open || line.Split > epoch {
		return errors.New("it is being split or restored")
	}
	return nil
}
