package op

import "encoding/binary"

// A node that runs commands outside the log can reserve their keys at the group's leader. Its transaction names the reservation in its
// last compare of each group. That compare always holds, so older nodes need not know it. See docs/decisions/0089-executor.md.

// The first byte of the name in such a key.
const (
	reservationLetter = 'h'
	quietLetter       = 'q'
)

// UnderReservation returns the compare that names a reservation, for the group of a slot. A quiet transaction has neither Results nor
// Items, since its sender has computed the replies. That needs the feature level LargeTransactions.
func UnderReservation(slot uint16, id uint64, quiet bool) Compare {
	name := []byte{reservationLetter}
	if quiet {
		name[0] = quietLetter
	}
	return Compare{Key: AttachedKey(slot, TicketKind, binary.BigEndian.AppendUint64(name, id)), Cond: Cond{Kind: CondAbsent}}
}

// ReservationOf returns the reservation that the compares of a transaction name, or 0.
func ReservationOf(compares []Compare) uint64 {
	if len(compares) == 0 {
		return 0
	}
	key := compares[len(compares)-1].Key
	if KindOf(key) != TicketKind || len(key) != attachedHead+1+8 || key[attachedHead] != reservationLetter && key[attachedHead] != quietLetter {
		return 0
	}
	return binary.BigEndian.Uint64(key[attachedHead+1:])
}

func quiet(compares []Compare) bool {
	return ReservationOf(compares) != 0 && compares[len(compares)-1].Key[attachedHead] == quietLetter
}
