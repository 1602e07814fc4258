package op

// An executor can compute a transaction for a group time in the near future, its due time. The leader keeps the transaction until then,
// and gives its entry that time. So exactly those records have expired that the executor has left out. Replicas ignore the due time.
// See docs/decisions/0089-executor.md.

// MaxLead is how far ahead of its clock an executor may choose a due time, in ms.
const MaxLead = 30_000

// DueOf returns the due time of a write, in ms since the Unix epoch, or 0 if it has none.
func DueOf(o Op) int64 {
	switch o := o.(type) {
	case Txn:
		return ticketOf(o.Compares).Due
	case Prepare:
		return ticketOf(o.Compares).Due
	case Staged:
		return o.Due
	}
	return 0
}
