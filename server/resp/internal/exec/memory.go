package exec

import (
	"github.com/ringraft/ringraft/internal/memory/budget"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
)

// Memory counts the bytes of a transaction. It ends the run when they exceed a limit, or when the node has no memory for them.
type Memory struct {
	run       *status
	entries   interface{ bookkeepingBytes() int }
	part      budget.Part // follows chargedBytes, in steps
	takesLong bool        // the cluster takes long values
	reserves  bool        // a charge may wait for memory. Only a unit that runs by itself can take much

	held      int // bytes that were read or written; at most maxHeld + allowance + unlimited
	changed   int // bytes that were written; at most op.MaxTxnBytes + allowance
	allowance int // see longvalues.go
	unlimited int // the part of held that counts towards no limit
	pieces    int // the part of held for the pieces of long elements, or of a large commit
	brief     int // the part of held that ends with the running command
	prepaid   int // the part of held for strings that are arguments of the request
	unpaired  int // bytes of the request that prepaid does not count yet

	writing    bool // see Writing
	writesMuch bool // keys may be evicted for all of the run's memory, see need.go
}

// open is called before the first unit. first is the first job.
func (m *Memory) open(run *status, entries interface{ bookkeepingBytes() int }, first *Job, takesLong bool) {
	*m = Memory{run: run, entries: entries, part: budget.Part{Account: first.Memory}, takesLong: takesLong}
	if !run.shared {
		m.unpaired = first.RequestBytes
		m.writing = !first.ReadOnly && wire.IsLong(first.RequestBytes)
	}
}

func (m *Memory) close() { m.part.Set(0) }

// Large reports whether work that can wait should be left to another transaction.
func (m *Memory) Large() bool { return m.held > sharedBytes }

// Hold counts n bytes of memory until the end of the transaction. It returns false if the run has ended.
func (m *Memory) Hold(n int) bool {
	if wire.IsLong(n) {
		m.Allow(n)
	}
	return m.hold(n)
}

func (m *Memory) hold(n int) bool {
	const step = 64 << 10 // the budget is shared by all clients, so it is not told of each byte
	before := m.held
	m.held += n
	switch {
	case m.run.shared && m.held > 2*sharedBytes:
		m.run.fail(errAlone)
	case m.held > maxHeld+m.allowance+m.unlimited:
		m.run.fail(op.Invalid("transaction", "reads and writes too much: the limit is %d bytes", maxHeld))
	case before/step != m.held/step:
		m.charge(m.chargedBytes())
	}
	return m.run.err == nil
}

// HoldUnlimited is Hold for bytes that only the node's memory limits.
func (m *Memory) HoldUnlimited(n int) bool {
	m.unlimited += n
	return m.hold(n)
}

// Allow raises the limits of the transaction by n bytes, unless the cluster takes no long values.
func (m *Memory) Allow(n int) {
	if m.takesLong {
		m.allowance = min(m.allowance+n, maxAllowance)
		m.writesMuch = m.writesMuch || m.writing
	}
}

// HoldLong is Hold for a value of n bytes that the caller is about to make. It counts only a long one: Put counts the others.
func (m *Memory) HoldLong(n int) bool {
	if !m.isLong(n) {
		return m.run.err == nil
	}
	return m.Hold(n)
}

func (m *Memory) isLong(length int) bool { return wire.IsLong(length) && m.takesLong }

func (m *Memory) chargedBytes() int {
	return max(m.held-m.prepaid, 0) + m.entries.bookkeepingBytes()
}

// charge sets the memory of the transaction, in bytes.
func (m *Memory) charge(bytes int) {
	if !m.reserves {
		m.part.Set(bytes)
		return
	}
	if err := m.part.Await(bytes); err != nil {
		m.run.fail(ErrMemory)
	}
}

// grow counts n more bytes of changes.
func (m *Memory) grow(n int) {
	m.Hold(n)
	m.countChanged(n)
}

// countChanged is grow for bytes that take no memory here.
func (m *Memory) countChanged(n int) {
	m.changed += n
	if m.changed > op.MaxTxnBytes+m.allowance {
		m.run.fail(op.Invalid("transaction", "changes too much: the limit is %d bytes", op.MaxTxnBytes))
	}
}

// release takes back n of the bytes that Hold has counted. The budget learns of it with the next charge.
func (m *Memory) release(n int) { m.held -= n }

func (m *Memory) heldBytes() int    { return m.held }
func (m *Memory) changedBytes() int { return m.changed }

// isHalfFull reports whether the run has used half of its limit.
func (m *Memory) isHalfFull() bool { return m.held-m.allowance-m.unlimited > maxHeld/2 }

// changesLong reports whether the changes fit into no message.
func (m *Memory) changesLong() bool { return wire.IsLong(m.allowance + m.changed) }

// holdElement counts a long element of a collection, with its copies.
func (m *Memory) holdElement(length int) {
	m.HoldLong(elementCopies * length)
	m.pieces += length
}

// rollback sets the changed bytes back to an earlier result of changedBytes. The held ones stay.
func (m *Memory) rollback(changed int) { m.changed = changed }

// try calls run, and returns how many bytes the account would have held if it has lacked memory.
func (m *Memory) try(account *budget.Account, run func()) (needed int64) {
	m.reserves = !m.run.shared
	needed = account.Try(run)
	m.reserves = false
	return needed
}
