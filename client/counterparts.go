package client

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/txnop"
)

// A counter in parts has a record for each. Each part has its share of the bounds, and together these are the bounds of the counter. So the counter
// stays within them, whatever happens to single parts.

// bounds returns the bounds of a part.
func (k Counter) bounds(part int) (least, most int64) {
	return share(k.min, k.parts, part), share(k.max, k.parts, part)
}

// share divides n into parts that differ by one at most.
func share(n int64, parts, part int) int64 {
	each, rest := n/int64(parts), n%int64(parts)
	switch {
	case int64(part) < rest:
		return each + 1
	case int64(part) < -rest:
		return each - 1
	}
	return each
}

// step returns the operation that changes a part, if it stays within its bound. A part that is beyond the other bound can come back.
func (k Counter) step(part int, delta int64) op.Add {
	o := op.Add{Key: []byte(k.key(part)), Delta: delta, TTL: k.ttl, Cond: op.Cond{Kind: op.CondPresent}}
	if least, most := k.bounds(part); delta > 0 {
		o.Max = &most
	} else {
		o.Min = &least
	}
	return o
}

// create makes the record of a part, unless it exists.
func (k Counter) create(ctx context.Context, part int) error {
	_, err := k.client.do(ctx, op.Set{Key: []byte(k.key(part)), Value: []byte("0"), TTL: k.ttl, Protect: true, Cond: op.Cond{Kind: op.CondAbsent}}, Local)
	return err
}

// room returns how much fits into a part that has this value.
func (w way) room(part int, value int64) uint64 {
	least, most := w.bounds(part)
	switch {
	case w.down && value > least:
		return min(uint64(value)-uint64(least), anyRoom)
	case !w.down && value < most:
		return min(uint64(most)-uint64(value), anyRoom)
	}
	return 0
}

func (w way) signed(size uint64) int64 {
	if w.down {
		return -int64(size)
	}
	return int64(size)
}

// refusal tells callers that they do not fit into a counter with this value.
func (w way) refusal(value int64) error {
	bound := w.max
	if w.down {
		bound = w.min
	}
	return &ConditionError{Key: w.name, Found: true, Number: value, Bound: &bound}
}

// partValue is what a part has. The version is 0 if it does not exist.
type partValue struct {
	value   int64
	version uint64
}

// findRoom is for callers none of whom fits into the part. It returns those who are not answered yet, and the room that the part has now.
//
// Callers are refused only if the whole has no room: all parts had the same versions twice, so these were their values at one moment in between.
func (a *sum) findRoom(ctx context.Context, waiting []*addend) (later []*addend, room uint64) {
	if a.parts == 1 {
		answer(waiting, a.refusal(a.value))
		return nil, 0
	}
	for before := []partValue(nil); ; {
		now, err := a.survey(ctx)
		if err != nil {
			answer(waiting, err)
			return nil, 0
		}
		least := slices.MinFunc(waiting, func(a, b *addend) int { return cmp.Compare(a.size, b.size) })
		steps, whole := a.plan(now, least.size, total(waiting))
		switch {
		case steps == nil && slices.Equal(before, now):
			answer(waiting, a.refusal(sumOf(now)))
			return nil, 0
		case steps == nil:
			before = now
		case whole:
			if a.addPieces(ctx, least, steps) {
				return slices.DeleteFunc(waiting, func(x *addend) bool { return x == least }), 0
			}
		default:
			err := a.commit(ctx, steps)
			if err == nil {
				return waiting, a.room(a.part, now[a.part].value+steps[a.part])
			}
			if !errors.Is(err, op.ErrConflict) && !errors.Is(err, ErrUnknownOutcome) {
				answer(waiting, err)
				return nil, 0
			}
		}
	}
}

// survey reads all parts, and creates those that do not exist.
func (a *sum) survey(ctx context.Context) ([]partValue, error) {
	values, err := a.read(ctx, Linearizable)
	parts := make([]partValue, len(values))
	for i, v := range values {
		parts[i] = partValue{a.integer(v, &err), v.Version}
		if err == nil && v.Version == 0 {
			err = a.create(ctx, i)
		}
	}
	return parts, err
}

func sumOf(parts []partValue) (sum int64) {
	for _, p := range parts {
		sum += p.value
	}
	return sum
}

// plan returns what to add to each part, so that the least of those who wait has room. Their own part gets what all of them need from the richest
// one, and at least half of what that has. If this is not enough, the least is added in pieces: then whole is true. If it does not fit into
// the whole, there is no plan.
func (a *sum) plan(parts []partValue, least, all uint64) (steps []int64, whole bool) {
	rooms := make([]uint64, len(parts))
	order := make([]int, len(parts)) // the richest first
	for i, p := range parts {
		rooms[i], order[i] = a.room(i, p.value), i
	}
	slices.SortStableFunc(order, func(i, j int) int { return cmp.Compare(rooms[j], rooms[i]) })
	steps = make([]int64, len(parts))
	own, richest := rooms[a.part], order[0]
	switch {
	case own >= least:
		return steps, false
	case richest == a.part:
		richest = order[1]
	}
	back := way{a.Counter, !a.down}
	moved := min(max((rooms[richest]+1)/2, min(all-own, rooms[richest])), back.room(a.part, parts[a.part].value))
	if own+moved >= least {
		steps[richest], steps[a.part] = a.signed(moved), -a.signed(moved)
		return steps, false
	}
	for _, i := range order {
		piece := min(least, rooms[i])
		steps[i] = a.signed(piece)
		least -= piece
	}
	if least > 0 {
		return nil, false
	}
	return steps, true
}

// addPieces does an addition that fits into no part. It returns false if there was no room any more.
func (a *sum) addPieces(ctx context.Context, x *addend, steps []int64) (answered bool) {
	if !x.state.CompareAndSwap(addendWaits, addendSent) {
		return true // its caller has left
	}
	err := a.commit(ctx, steps)
	if errors.Is(err, op.ErrConflict) {
		takeBack([]*addend{x})
		return false
	}
	x.answer <- err
	return true
}

// commit changes several parts in one step. If one of them has no room any more, nothing happens, and the error matches op.ErrConflict.
func (a *sum) commit(ctx context.Context, steps []int64) error {
	var all txnop.Txn
	for i, n := range steps {
		if n != 0 {
			all.Then = append(all.Then, a.step(i, n))
		}
	}
	if len(all.Then) == 0 {
		return nil
	}
	_, err := a.client.do(ctx, all, Local)
	return err
}

// total returns what all callers add, and anyRoom at most.
func total(waiting []*addend) (size uint64) {
	for _, x := range waiting {
		size = min(size+x.size, anyRoom)
	}
	return size
}
