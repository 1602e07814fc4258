package placement

import "slices"

// Slots is the number of slots in the key space.
const Slots = 4096

// noGroup marks a slot that has no owner yet. Group 0, the meta group, owns none.
const noGroup = 0

// deal gives every slot to the first group clockwise whose share leaves room for it. This is consistent hashing with bounded
// loads (Mirrokni, Thorup, Zadimoghaddam, 2016) at the tightest bound: no two groups differ by more than one slot.
func deal(groups []uint64) (table []uint64) {
	r, held := newRing(groups), map[uint64]int{}
	each, more := Slots/len(groups), Slots%len(groups)
	table = make([]uint64, Slots)
	for slot := range table {
		for g := range r.clockwise(uint16(slot)) {
			if held[g] > each || held[g] == each && more == 0 {
				continue
			}
			if held[g] == each {
				more--
			}
			held[g]++
			table[slot] = g
			break
		}
	}
	return table
}

// SlotTable has the group that owns each slot.
type SlotTable []uint64

// Run returns the last slot of the run of slots that starts at slot and has one owner.
func (t SlotTable) Run(slot uint16) (last uint16) {
	last = slot
	for int(last)+1 < len(t) && t[last+1] == t[slot] {
		last++
	}
	return last
}

// Count returns how many slots a group has.
func (t SlotTable) Count(group uint64) (n int) {
	for _, owner := range t {
		if owner == group {
			n++
		}
	}
	return n
}

// evenShares returns the shares that follow from the groups' slots.
func (t SlotTable) evenShares() map[uint64]int64 {
	shares := map[uint64]int64{}
	for first := 0; first < len(t); {
		next := int(t.Run(uint16(first))) + 1
		shares[t[first]] += int64(next-first) * slotShare
		first = next
	}
	return shares
}

// half returns the slots that a child takes from its parent: half of them, those nearest before the child's points on the ring.
func (t SlotTable) half(parent, child uint64) (runs []SlotRun) {
	left := t.Count(parent)
	var taken []uint16
	for slot := range newRing([]uint64{child}).nearest() {
		if len(taken) == left/2 {
			break
		}
		if t[slot] == parent {
			taken = append(taken, slot)
		}
	}
	slices.Sort(taken)
	for _, slot := range taken {
		if n := len(runs); n > 0 && runs[n-1].Last+1 == slot {
			runs[n-1].Last = slot
		} else {
			runs = append(runs, SlotRun{slot, slot})
		}
	}
	return runs
}

// Kept returns a slot that a group keeps when it is divided.
func (t SlotTable) Kept(parent Group) uint16 {
	for slot, owner := range t {
		leaves := slices.ContainsFunc(parent.Change.Child.Slots, func(r SlotRun) bool { return int(r.First) <= slot && slot <= int(r.Last) })
		if owner == parent.ID && !leaves {
			return uint16(slot)
		}
	}
	return 0 // half keeps at least one
}
