package op

import "encoding/binary"

// A node that runs commands outside the log can reserve their keys at the group's leader. Its transaction names the reservation in its
// last compare of each group. That compare always holds, so replicas of any version ignore it. See docs/decisions/0089-executor.md.

// reservationLetter tells these keys from others of their kind.
const reservationLetter = 'h'

// UnderReservation returns the compare that names a reservation, for the group of a slot.
func UnderReservation(slot uint16, id uint64) Compare {
	return Compare{Key: AttachedKey(slot, TicketKind, binary.BigEndian.AppendUint64([]byte{reservationLetter}, id)), Cond: Cond{Kind: CondAbsent}}
}

// ReservationOf returns the reservation that the compares of a transaction name, or 0.
func ReservationOf(compares []Compare) uint64 {
	if len(compares) == 0 {
		return 0
	}
	key := compares[len(compares)-1].Key
	if KindOf(key) != TicketKind || len(key) != attachedHead+1+8 || key[attachedHead] != reservationLetter {
		return 0
	}
	return binary.BigEndian.Uint64(key[attachedHead+1:])
}
