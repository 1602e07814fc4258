package caller

import (
	"context"
	"sync"
	"sync/atomic"

	"github.com/ringraft/ringraft/internal/op"
)

// Many is one operation on many keys, in any groups. It is done in batches. A batch has keys of one
// group: at most op.MaxKeys, with at most op.MaxPayload bytes of values.
type Many struct {
	Pairs []op.Pair // the keys; with values for a write
	// Op returns the operation for one batch.
	Op func(batch []op.Pair) op.Op
	// Done gets the result of each batch, and the positions of its keys in Pairs. Calls of Done do
	// not overlap. If it returns false, no further batch is sent.
	Done func(batch []int, res *op.Result) (more bool)
	// Parallel is the maximum number of groups that work at once. 0 means all.
	Parallel int
	Options
}

// Keys returns the keys of pairs.
func Keys(pairs []op.Pair) [][]byte {
	keys := make([][]byte, len(pairs))
	for i, p := range pairs {
		keys[i] = p.Key
	}
	return keys
}

// DoMany does an operation on many keys, and returns when all batches are done. Batches of one
// group run one after another, so writes to the same key keep their order. If a pair breaks a
// limit, only that pair fails.
func (c *Caller) DoMany(ctx context.Context, m Many) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	r := manyRun{Many: &m, caller: c, ctx: ctx, cancel: cancel}
	r.run(r.valid())
}

type manyRun struct {
	*Many
	caller *Caller
	ctx    context.Context
	cancel context.CancelFunc

	mu      sync.Mutex  // held while Done is called
	stopped atomic.Bool // it has returned false
}

// valid returns the positions of the valid pairs. The others fail.
func (r *manyRun) valid() []int {
	valid := make([]int, 0, len(r.Pairs))
	for i, p := range r.Pairs {
		if err := (op.Set{Key: p.Key, Value: p.Value}).Check(Limits); err != nil {
			r.done([]int{i}, &op.Result{Err: err})
			continue
		}
		valid = append(valid, i)
	}
	return valid
}

// run executes the operation on the keys at these positions, for several groups at the same time.
func (r *manyRun) run(places []int) {
	parts := r.byGroup(places)
	together := len(parts)
	if r.Parallel > 0 {
		together = min(together, r.Parallel)
	}
	next := make(chan []int, len(parts))
	for _, part := range parts {
		next <- part
	}
	close(next)
	work := func() {
		for part := range next {
			r.runPart(part)
		}
	}
	var wg sync.WaitGroup
	for range together - 1 {
		wg.Go(work)
	}
	work()
	wg.Wait()
}

// byGroup splits positions by the group of their keys, and keeps their order.
func (r *manyRun) byGroup(places []int) (parts [][]int) {
	t := r.caller.table.Load()
	part := make(map[*group]int, len(t.groups))
	for _, i := range places {
		g := t.slots[t.cluster.SlotOf(r.Pairs[i].Key)]
		n, ok := part[g]
		if !ok {
			n = len(parts)
			part[g] = n
			parts = append(parts, nil)
		}
		parts[n] = append(parts[n], i)
	}
	return parts
}

func (r *manyRun) runPart(part []int) {
	for len(part) > 0 && !r.stopped.Load() {
		n := BatchLen(part, func(i int) int { return len(r.Pairs[i].Key) + len(r.Pairs[i].Value) })
		r.runBatch(part[:n])
		part = part[n:]
	}
}

// BatchLen returns how many elements from the beginning of part fit into one operation. sizeOf returns the bytes of key and value.
func BatchLen[E any](part []E, sizeOf func(E) int) int {
	size := 0
	for n, element := range part {
		size += sizeOf(element)
		if n == op.MaxKeys || n > 0 && size > op.MaxPayload {
			return n
		}
	}
	return len(part)
}

func (r *manyRun) runBatch(batch []int) {
	pairs := make([]op.Pair, len(batch))
	for n, i := range batch {
		pairs[n] = r.Pairs[i]
	}
	res := r.caller.doOne(r.ctx, r.Op(pairs), r.Options)
	switch {
	case res.Err == errSplit: // there is a new map
		r.run(batch)
	case len(batch) > 1 && tooLarge(res.Err):
		r.runBatch(batch[:len(batch)/2])
		r.runBatch(batch[len(batch)/2:])
	default:
		r.done(batch, &res)
	}
}

// tooLarge reports whether err says that the values are too large for one answer.
func tooLarge(err *op.Error) bool {
	return err.Is(op.ErrRefused) && err.Field == "keys"
}

func (r *manyRun) done(batch []int, res *op.Result) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.stopped.Load() && !r.Done(batch, res) {
		r.stopped.Store(true)
		r.cancel()
	}
}
