package op

import (
	"bytes"

	"github.com/ringraft/ringraft/internal/data/collection"
	"github.com/ringraft/ringraft/internal/sys/reuse"
)

// With the setting Compact, neighbours in a txnop.Series that write to one collection form a batch. Its commands run one after the other on
// copies of the root and of the changed pages. Then each of these records is stored once. No record changes before that.
//
// A batch gives the answers, pages and events that its commands would give alone. It ends in front of any command that needs more: one that
// fails, finds no room, or creates or removes the collection. See docs/decisions/0099-pages.md.

// These limits decide which versions the records get. So they are part of the feature level.
const (
	batchRootBytes = 16 << 10  // of a root
	batchPageBytes = 256 << 10 // of the held pages. The command that exceeds it is the last one
)

// These limits change no result.
const (
	prefetchedCommands = 16   // whose pages fit into the processor's nearest caches
	prefetchedPairs    = 4096 // a smaller tree stays in its caches anyway
)

// elementBatch is a batch that is not stored yet.
type elementBatch struct {
	state     PageStore
	workspace *Workspace
	key       []byte
	before    uint64 // the slot's last version before the batch
	root      Record // after the last command
	grow      int64  // bytes of room that the commands have asked for
	changes   uint64 // commands that have changed the collection
}

// ApplyBatch applies the first operations as a batch, and appends their results. It appends none if they are no batch. The batch ends
// when its results have more than answerBytes.
func ApplyBatch(s State, ops []Op, results []Result, answerBytes int) []Result {
	b, ok := openBatch(s, ops)
	if !ok {
		return results
	}
	first := len(results)
	for i, part := range ops {
		o, isElement := part.(Element)
		if !isElement || !bytes.Equal(o.Key, b.key) || answerBytes < 0 || b.workspace.held.bytes > batchPageBytes {
			break
		}
		if i%prefetchedCommands == 0 {
			b.prefetch(ops[i:min(i+prefetchedCommands, len(ops))])
		}
		res, added := b.add(&o)
		if !added {
			break
		}
		results = append(results, res)
		answerBytes -= res.Payload()
		s.Pause()
	}
	b.commit(results[first:])
	return results
}

// openBatch returns an empty batch if the first two operations are for the same existing collection.
func openBatch(s State, ops []Op) (b elementBatch, ok bool) {
	key, shared := sharedKey(ops)
	if !shared || !s.Switches().Compact || hasQuota(s, key) {
		return b, false
	}
	state, ok := s.(PageStore)
	if !ok {
		return b, false
	}
	w, slot := workspaceOf(s), s.SlotHash().SlotOf(key)
	root, found := state.ReadRoot(slot, key, &w.root)
	if !found || !root.isCollection() || len(root.Value) < TreeHead || len(root.Value) > batchRootBytes {
		return b, false
	}
	_, id, _ := splitRoot(root.Value)
	w.held.open(state, slot, id)
	return elementBatch{state: state, workspace: w, key: key, before: state.LastVersion(slot), root: root}, true
}

// sharedKey returns the key of the first two operations, if both are an [Element] with that key.
func sharedKey(ops []Op) (key []byte, shared bool) {
	if len(ops) < 2 {
		return nil, false
	}
	first, ok := ops[0].(Element)
	if !ok {
		return nil, false
	}
	second, ok := ops[1].(Element)
	return first.Key, ok && bytes.Equal(first.Key, second.Key)
}

// hasQuota reports whether each write to a key must be checked against the stored bytes of its prefix.
func hasQuota(s State, key []byte) bool {
	q, ok := QuotasOf(s)
	if !ok {
		return false
	}
	quota, _ := q.QuotaLeft(key)
	return quota != 0
}

// batchable reports whether a command depends on nothing but its collection. Queues take tokens from the versions of their slot.
func batchable(verb *collection.Verb) bool {
	return verb != nil && verb.Type != collection.Queue && verb.Type != collection.Text && verb.Type != collection.Any
}

// prefetch loads the pages of the next commands together. Alone, each command would wait for memory four times per page.
func (b *elementBatch) prefetch(ops []Op) {
	w := b.workspace
	t, err := b.openTree(collection.Any)
	if err != nil || !t.HasPages() || t.Len() < prefetchedPairs {
		return
	}
	w.call = collection.Call{Tree: t.Tree, Type: t.kind}
	for _, part := range ops {
		o, isElement := part.(Element)
		if !isElement || !bytes.Equal(o.Key, b.key) {
			break
		}
		w.prefetcher.Add(&w.call, o.Name, o.Args)
	}
	w.prefetcher.Load(&w.call, w.held.load)
}

// openTree returns the collection as the last command has left it.
func (b *elementBatch) openTree(kind collection.Type) (treeRecord, *Error) {
	w := b.workspace
	w.pages.reset()
	w.pages.outside = &w.held
	return w.openRoot(&b.root, true, kind)
}

// add runs a command. If that cannot be part of the batch, add leaves the batch as it was. The result's Version is the number of changes
// so far, until commit.
func (b *elementBatch) add(o *Element) (res Result, added bool) {
	verb := collection.Find(o.Name)
	if !batchable(verb) {
		return res, false
	}
	w := b.workspace
	t, err := b.openTree(verb.Type)
	if err != nil {
		return res, false
	}
	call := w.begin(o, b.state)
	grow := b.grow + o.room(verb, call)
	if !b.state.Fits(grow) {
		return res, false
	}
	deadline := t.ownDeadline(&b.root, call)
	answer, changed := verb.Do(call, o.Args)
	res = answerOf(answer, 0, b.state)
	if res.Err != nil {
		return res, false
	}
	if changed {
		next := t.record(call, deadline)
		ends := t.Len() == 0 || next.Deadline != 0 && next.Deadline <= b.state.Now()
		if ends || len(next.Value) > batchRootBytes || w.pages.oversized(maxRecord) {
			return res, false
		}
		b.keep(next)
	}
	b.grow = grow
	res.Version = b.changes
	return res, true
}

// keep copies what a command has changed out of the memory that the next one reuses.
func (b *elementBatch) keep(root Record) {
	w := b.workspace
	if b.changes > 0 {
		b.state.SkipRoot(w.held.stored.slot, b.key, b.root.Deadline)
	}
	for _, d := range w.pages.drafts {
		w.held.SetPage(d.number, d.page)
	}
	w.root = reuse.Replace(w.root, root.Value)
	b.root.Value = w.root
	b.root.Deadline = root.Deadline
	b.changes++
}

// commit stores the collection, and gives the results their versions. Each change has a version of its own. Only the last one is stored,
// so a condition on an earlier one fails, as it would without the batch.
func (b *elementBatch) commit(results []Result) {
	defer b.workspace.held.close()
	var last uint64
	if b.changes > 0 {
		last = b.store()
	}
	for i := range results {
		switch res := &results[i]; res.Version {
		case 0:
			res.Version = b.root.Version
		case b.changes:
			res.Version = last
		default:
			res.Version += b.before
		}
	}
}

func (b *elementBatch) store() (version uint64) {
	s, held, key := b.state, &b.workspace.held, b.key
	root := Record{Value: b.root.Value, Deadline: b.root.Deadline, Protected: true, Tree: true}
	_ = s.Surely(0, func() { // add has seen that there is room
		held.save(s)
		version, _, _ = s.Store(key, root)
	})
	return version
}
