package txnop

import "github.com/ringraft/ringraft/internal/op"

// ticketOf returns the ticket among the compares of a transaction, or the zero Ticket.
func ticketOf(compares []op.Compare) op.Ticket {
	if len(compares) == 0 {
		return op.Ticket{}
	}
	return op.TicketAt(compares[len(compares)-1].Key)
}

// UnderReservation returns the compare of an [op.Ticket] without an overdraft.
func UnderReservation(slot uint16, id uint64, quiet bool) op.Compare {
	return op.Ticket{Reservation: id, Quiet: quiet}.Compare(slot)
}

// ReservationOf returns the reservation that the compares of a transaction name, or 0.
func ReservationOf(compares []op.Compare) uint64 { return ticketOf(compares).Reservation }

func quiet(compares []op.Compare) bool { return ticketOf(compares).Quiet }

// Quiet reports whether the transaction has a quiet [op.Ticket].
func (o Txn) Quiet() bool { return quiet(o.Compares) }

// An executor can compute a transaction for a group time in the near future, its due time. The leader keeps the transaction until then,
// and gives its entry that time. So exactly those records have expired that the executor has left out. Replicas ignore the due time.
// See docs/decisions/0089-executor.md.

// MaxLead is how far ahead of its clock an executor may choose a due time, in ms.
const MaxLead = 30_000

// DueOf returns the due time of a write, in ms since the Unix epoch, or 0 if it has none.
func DueOf(o op.Op) int64 {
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
