package shard

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/ringraft/ringraft/internal/tasks"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard/consensus"
	"github.com/ringraft/ringraft/shard/storage"
)

// A backup has the state of all groups at nearly the same moment, and each transaction over several groups completely or not
// at all. For that, the node that makes it
//
//  1. keeps new transactions out of all groups, see op.Hold;
//  2. waits until the open ones have ended in all groups, and notes how far the logs are then;
//  3. lets a replica of each group that is so far capture its state, which takes no time, and write it to disk beside its other work;
//  4. makes sure that no group has let transactions in since, and then lets them in again.
//
// See docs/decisions/0047-backups.md.

const (
	// holdTime is how long transactions wait at most if this node dies meanwhile, in ms.
	holdTime = 3000
	// holdPause is the time between two looks at the open transactions.
	holdPause = 5 * time.Millisecond
	// copyPart is the length of the longest part of a copy that is read at once. Longer ones would keep a processor busy for
	// milliseconds, here and where the part is compressed, and writes would wait.
	copyPart = 256 << 10
	// copyPause is the time between two looks at a copy that is being written.
	copyPause = 10 * time.Millisecond
)

// copying asks a node to copy a group whose state shows an index.
type copying struct {
	Group uint64 `codec:"group"`
	Index uint64 `codec:"index"`
	Name  string `codec:"name"`
	Epoch uint64 `codec:"epoch"` // the backup knows of no split or restore that began later
}

// save makes a backup of the groups in m, and says where its parts are.
func (n *Node) save(ctx context.Context, m placement.Map) op.Result {
	ctx, cancel := context.WithTimeout(ctx, holdTime*time.Millisecond)
	defer cancel()
	hold := op.Hold{TTL: holdTime, Backup: rand.Uint64()}
	defer n.background.Start(func() { n.holdAll(n.ctx, m, op.Hold{Backup: hold.Backup}) })
	if err := n.awaitTxns(ctx, m, hold); err != nil {
		return op.Fail(err)
	}
	// A transaction may have ended after its first group was looked at. So the copies must show a later state.
	indexes, _, lasted, failed := n.holdAll(ctx, m, hold)
	if failed != nil || !lasted {
		return op.Fail(op.Unavailable("the backup took too long to begin; try again"))
	}
	saved := op.Saved{Cluster: m.Cluster, Time: n.cfg.Clock(), Groups: make([]op.SavedGroup, len(m.Groups))}
	id := fmt.Sprintf("%d-%08x", saved.Time, rand.Uint32())
	inParallel(m.Groups, func(i int, g placement.Group) {
		c := copying{g.ID, indexes[i], fmt.Sprintf("%s-%d", id, g.ID), m.Epoch}
		if g.Dividing() {
			c.Epoch = g.Change.ID - 1 // m still expects all slots in this group
		}
		saved.Groups[i] = op.SavedGroup{Group: g.ID, Node: n.copyAnywhere(ctx, g, c), Name: c.Name}
	})
	if i := slices.IndexFunc(saved.Groups, func(g op.SavedGroup) bool { return g.Node == "" }); i >= 0 {
		return op.Fail(op.Unavailable("no replica of group %d can be copied now; try again", saved.Groups[i].Group))
	}
	if _, _, lasted, failed = n.holdAll(ctx, m, hold); failed != nil || !lasted {
		return op.Fail(op.Unavailable("the backup took too long to begin; try again"))
	}
	return op.Result{Detail: op.EncodeDetail(saved)}
}

// awaitTxns keeps new transactions out of all groups, and waits until the open ones have ended.
func (n *Node) awaitTxns(ctx context.Context, m placement.Map, hold op.Hold) *op.Error {
	for first := true; ; first = false {
		_, open, lasted, failed := n.holdAll(ctx, m, hold)
		if failed != nil {
			return failed
		}
		if !open && lasted && !first { // otherwise a transaction may have come in before all groups were closed
			return nil
		}
		if open && !tasks.Pause(ctx, holdPause) {
			return op.Unavailable("transactions over several groups do not end; try again")
		}
	}
}

// holdAll keeps new transactions out of all groups. It returns the index of that in each group's log, and whether
// transactions are open. lasted is whether none was let in since the last call.
func (n *Node) holdAll(ctx context.Context, m placement.Map, hold op.Hold) (indexes []uint64, open, lasted bool, failed *op.Error) {
	results := n.inAllGroups(m, func(slot uint16) op.Result {
		hold := hold // one for each group
		hold.OnSlot = slot
		return n.do(ctx, hold, nil)
	})
	lasted = true
	for _, res := range results {
		if res.Err != nil {
			return nil, false, false, res.Err
		}
		if res.Unmet {
			return nil, false, false, op.Unavailable("another backup is beginning; try again")
		}
		indexes = append(indexes, res.Index)
		open, lasted = open || res.Number > 0, lasted && res.Found
	}
	return indexes, open, lasted, nil
}

// inAllGroups calls ask with a slot of each group, with all at once, and returns the answers.
func (n *Node) inAllGroups(m placement.Map, ask func(slot uint16) op.Result) []op.Result {
	results := make([]op.Result, len(m.Groups))
	inParallel(m.Groups, func(i int, g placement.Group) {
		results[i] = ask(uint16(slices.Index(m.Slots, g.ID))) // each group has a slot
	})
	return results
}

// copyAnywhere lets a replica of a group copy it, a follower if possible, and returns its node, or "".
func (n *Node) copyAnywhere(ctx context.Context, g placement.Group, c copying) string {
	for _, node := range slices.Backward(nodesOf(g)) {
		var yes bool
		if n.askAny(ctx, node, callCopy, c, &yes) == nil && yes {
			return node
		}
	}
	return ""
}

// copyHere captures the state of the replica here, and writes it to disk in the background.
func (n *Node) copyHere(ctx context.Context, c copying) bool {
	g := n.group(c.Group)
	if g == nil || g.fsm.Wait(ctx, c.Index) != nil {
		return false
	}
	state, err := g.fsm.Capture()
	if err != nil {
		return false // it writes a snapshot
	}
	if line := g.fsm.Lineage(); line.Open || line.Split > c.Epoch { // slots have left that the backup expects here
		state.Release()
		return false
	}
	if err := n.writeCopy(c.Name, state); err != nil {
		n.log.Error("the group cannot be copied for a backup; check the disk", "group", c.Group, "err", err)
		return false
	}
	return true
}

// writeCopy writes a state to disk in the background.
func (n *Node) writeCopy(name string, state consensus.Captured) error {
	file, err := n.cfg.Store.CreateCopy(name)
	if err != nil {
		state.Release()
		return err
	}
	started := n.background.Start(func() {
		defer state.Release()
		if err := n.host.Copy(n.ctx, state, copySink{file}); err != nil {
			n.log.Error("a copy of a group cannot be written; check the disk", "copy", name, "err", err)
		}
		n.dropCopies(n.Map()) // the split may be over
	})
	if !started {
		state.Release()
		return errors.Join(tasks.ErrClosed, file.Cancel())
	}
	return nil
}

// copySink is a copy as the target of a snapshot.
type copySink struct{ storage.Copy }

func (copySink) ID() string { return "" }

// savedPart is a part of a copy.
type savedPart struct {
	Bytes []byte `codec:"bytes"`
	Last  bool   `codec:"last"`
	Err   string `codec:"err"`
}

// fetchCopy reads a part of a copy on any node.
func (n *Node) fetchCopy(ctx context.Context, o op.ReadSaved) (part savedPart, err error) {
	if o.Node == n.cfg.ID {
		return n.readCopy(ctx, o), nil
	}
	part.Bytes = make([]byte, 0, copyPart) // without room for all, the decoder copies the part many times
	err = n.peers.ask(ctx, o.Node, callSaved, o, &part)
	return part, err
}

// readCopy reads a part of a copy that is here. While the copy is being written, it waits a little for a whole part. So few parts are
// asked for.
func (n *Node) readCopy(ctx context.Context, o op.ReadSaved) savedPart {
	ctx, cancel := context.WithTimeout(ctx, callTimeout/2)
	defer cancel()
	for part := make([]byte, 0, copyPart); ; {
		more, last, err := n.cfg.Store.ReadCopy(o.Name, part[len(part):copyPart], o.Offset+int64(len(part)))
		if errors.Is(err, fs.ErrNotExist) {
			return savedPart{Err: "the node has it no longer"}
		}
		if err != nil {
			return savedPart{Err: err.Error()}
		}
		if part = part[:len(part)+more]; last || len(part) == copyPart {
			return savedPart{Bytes: part, Last: last}
		}
		if !tasks.Pause(ctx, copyPause) {
			return savedPart{Bytes: part}
		}
	}
}

func (p savedPart) result() op.Result {
	if p.Err != "" {
		return op.Fail(op.Invalid("name", "cannot be read: %s", p.Err))
	}
	return op.Result{Value: p.Bytes, Found: p.Last}
}
