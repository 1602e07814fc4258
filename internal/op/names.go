package op

// A lock is an attached record in the slot of its name. Its value lists who holds it, and then who waits
// for it, in the order in which they came. All of it is judged by group time whenever a write touches it:
// whoever did not renew in time is passed over, and the next ones get the lock. So nothing has to
// happen when a lease ends. The record ends some time after the last lease.
//
// A lock has units. An exclusive lock takes all of them, a shared one takes one. So a semaphore is a lock
// with few units. See docs/decisions/0044-fencing.md.

const (
	// MinLease and MaxLease are the shortest and the longest lease of a lock, in ms.
	MinLease = 10
	MaxLease = 30 * 24 * 3600 * 1000
	// MaxUnits is the maximum number of units of a lock. An ordinary lock has as many.
	MaxUnits = 1 << 30
	// MaxPlaces is how many may hold a lock, or wait for it.
	MaxPlaces = 10_000
	// MaxOwner is the length of the longest owner, in bytes.
	MaxOwner = 255
	// MaxName is the length of the longest name of a lock or limit, in bytes.
	MaxName = MaxKey - AttachedHead
)

// LockKey returns the key of the record of a lock.
func (h Hash) LockKey(name []byte) []byte { return AttachedKey(h.SlotOf(name), LockKind, name) }

// CheckName checks the name of what has a record of its own, such as a lock.
func CheckName(name []byte) *Error {
	if len(name) == 0 || len(name) > MaxName {
		return Invalid("name", "has %d bytes; it has 1 to %d", len(name), MaxName)
	}
	return nil
}
