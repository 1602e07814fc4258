package budget

// Purpose says what a request wants memory for. That decides which memory outside the budget it may have.
type Purpose uint8

const (
	// Holding is for a request that has not arrived in full, or of which nothing is known. Keys are evicted only if it would not fit even
	// if it were the only one.
	Holding Purpose = iota
	// Computing is for a read, or for a request that may still fail or store nothing. It uses the node's working memory, and never evicts.
	Computing
	// Changing is Holding for a request that is known to store or to delete. It uses that memory first.
	Changing
	// Storing is for a complete value on its way to the records. Keys are evicted up to its size, because it will take their place.
	Storing
	// Arriving is for a value that can wait in a file instead. It never evicts.
	Arriving
)

// room returns the part of a node's room that the purpose may use.
func (p Purpose) room(all Room) Room {
	if !p.usesWorkingMemory() {
		all.Working = 0
	}
	if p == Computing || p == Arriving {
		all.Evictable = 0
	}
	return all
}

func (p Purpose) usesWorkingMemory() bool { return p == Computing || p == Changing }

// SetPurpose applies to the following reservations that name none.
func (a *Account) SetPurpose(p Purpose) (before Purpose) {
	if a == nil {
		return Holding
	}
	return Purpose(a.purpose.Swap(uint32(p)))
}

func (a *Account) presentPurpose() Purpose {
	if a == nil {
		return Holding
	}
	return Purpose(a.purpose.Load())
}
