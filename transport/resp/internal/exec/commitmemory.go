package exec

import "github.com/ringraft/ringraft/op"

// A large commit is in memory twice beside its transaction: as pieces among the records, and as a whole while it is encoded or applied. Its
// size is known only after the run. So a run that fails or exceeds a limit has reserved nothing for it, and evicts nothing.

const (
	// smallCommit is the size of a transaction up to which the node's working memory covers its commit, in bytes.
	smallCommit = 1 << 20
	// operationCost is the memory of a compare or an operation, in bytes, without its key and value.
	operationCost = 160
	// maxInFlight is how many bytes the log entries of a commit take at most, on their way to the disk and the followers.
	maxInFlight = 32 << 20
)

// prepay notes that a string of so many bytes is stored. As far as the request is that large, the string is taken for one of its arguments.
func (t *Tx) prepay(length int) {
	if t.storesCopy || t.isLong(length) { // the charge of a long one stands for its draft
		return
	}
	paired := min(length, t.unpaired)
	t.unpaired -= paired
	t.prepaid += paired
}

// reserveCommit gets the memory for the copies of a transaction. After ErrMemory, the job must wait and run again.
func (t *Tx) reserveCommit(txn *op.Txn, j *Job) *op.Error {
	if t.shared || t.held <= smallCommit {
		return nil
	}
	copies := operationCost * txn.NumSlots()
	if t.allowance > 0 { // long values have reserved their copies
		copies += t.prepaid
	} else {
		size := txn.Size()
		copies += 2*size + min(size/2, maxInFlight)
		t.pieces += size
	}
	t.held += copies
	var shortage error
	j.Needed = j.Memory.Try(func() { shortage = t.memory.Await(t.chargedBytes()) })
	if shortage != nil {
		j.Memory.SetSource(t.sourceBytes())
		return ErrMemory
	}
	return nil
}

// leavePiecesToRecords returns the memory that the commit's pieces take among the records. Otherwise the node would evict for them twice.
func (t *Tx) leavePiecesToRecords() {
	if t.pieces > 0 {
		t.memory.Set(max(t.chargedBytes()-t.pieces, 0))
		t.memory.Account.Keep()
	}
}
