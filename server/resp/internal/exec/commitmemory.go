package exec

import (
	"slices"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/txnop"
)

// A large commit is in memory twice beside its transaction: as pieces among the records, and as a whole while it is encoded or applied. Its
// size is known only after the run. So a run that fails or exceeds a limit has reserved nothing for it, and evicts nothing.

const (
	// smallCommit is the size of a transaction up to which the node's working memory covers its commit, in bytes.
	smallCommit = 1 << 20
	// operationCost is the memory of a compare or an operation, in bytes, without its key and value.
	operationCost = 160
)

// prepay notes that a string of so many bytes is stored. As far as the request is that large, the string is taken for one of its arguments.
func (m *Memory) prepay(length int) {
	if m.isLong(length) { // the charge of a long one stands for its draft
		return
	}
	paired := min(length, m.unpaired)
	m.unpaired -= paired
	m.prepaid += paired
}

// reserve gets the memory for the copies of a transaction. After ErrMemory, the job must wait and run again.
func (p *proposal) reserve(txn *txnop.Txn, j *Job) *op.Error {
	t := p.tx
	if t.shared || t.memory.heldBytes() <= smallCommit {
		return nil
	}
	source := t.trimmer.sourceBytes()
	needed, shortage := t.memory.awaitCommit(txn, func() { p.forgetRun(txn) })
	if shortage != nil {
		j.Need = t.memory.needOfCommit(needed, t.locking.onlyDeletes(), txn)
		j.Memory.SetSource(source)
		return ErrMemory
	}
	return nil
}

// awaitCommit counts the copies of a transaction, after forgetRun has released what they replace. needed is as for try.
func (m *Memory) awaitCommit(txn *txnop.Txn, forgetRun func()) (needed int64, shortage error) {
	copies := operationCost * txn.NumSlots()
	ofRun := m.chargedBytes() + copies
	size := txn.Size()
	if m.allowance > 0 { // long values have reserved their copies
		size = min(size, max(m.changed-m.pieces, 0))
	}
	forgetRun()
	m.held += copies + 2*size
	m.pieces += size
	needed = m.part.Account.Try(func() { shortage = m.part.Await(max(m.chargedBytes(), ofRun)) })
	return needed, shortage
}

// forgetRun drops the entries, so that the copies of the commit can have their memory. Lists and drafts still need them.
func (p *proposal) forgetRun(txn *txnop.Txn) {
	t := p.tx
	if t.source.lock != nil || slices.ContainsFunc(txn.Then, needsDraft) {
		return
	}
	t.writeSet.forgetEntries(p.overdraft())
	p.remains = p.footprint()
	for _, e := range t.entries {
		t.memory.release(entryCost + e.readBytes() - footprintCost)
	}
	t.entryTable = &entryTable{byKey: map[string]*entry{}}
	t.uses.forgetEntries()
	t.values.forgetLoaded()
	t.source.ahead = readAhead{}
}

// readBytes returns the memory of what the transaction has read of a key.
func (e *entry) readBytes() int {
	bytes := int(e.copiedBytes) + len(e.originals)*chunkCost
	for _, page := range e.storedPages {
		bytes += len(page)
	}
	return bytes
}

// leavePiecesToRecords returns the memory that the commit's pieces take among the records. Otherwise the node would evict for them twice.
func (m *Memory) leavePiecesToRecords() {
	if m.pieces > 0 {
		m.part.Set(max(m.chargedBytes()-m.pieces, 0))
		m.part.Account.Keep()
	}
}
