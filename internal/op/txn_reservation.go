package op

import (
	"encoding/binary"
	"slices"
	"strings"
)

// A node that runs commands outside the log can reserve their keys at the group's leader. Its transaction names the reservation in its
// last compare of each group. That compare always holds, so older nodes need not know it. See docs/decisions/0089-executor.md.

// Ticket is what that compare says.
type Ticket struct {
	Reservation uint64 // not 0
	// A Quiet transaction has neither Results nor Items, since its sender has computed the replies.
	Quiet     bool
	Overdraft Overdraft
	// Due is as in txnop.DueOf.
	Due int64
}

// ticketLetters are the first byte of the name in a ticket's key. There are two for each Overdraft, and the second is for Quiet.
const ticketLetters = "hqsSfF"

// Compare returns the ticket for the group of a slot.
func (t Ticket) Compare(slot uint16) Compare {
	letter := 2 * int(t.Overdraft)
	if t.Quiet {
		letter++
	}
	name := binary.BigEndian.AppendUint64([]byte{ticketLetters[letter]}, t.Reservation)
	if t.Due != 0 {
		name = binary.BigEndian.AppendUint64(name, uint64(t.Due))
	}
	return Compare{Key: AttachedKey(slot, TicketKind, name), Cond: Cond{Kind: CondAbsent}}
}

// TicketAt returns the ticket that a key encodes, or the zero Ticket.
func TicketAt(key []byte) Ticket {
	const withoutDue = AttachedHead + 1 + 8
	if KindOf(key) != TicketKind || len(key) != withoutDue && len(key) != withoutDue+8 {
		return Ticket{}
	}
	letter := strings.IndexByte(ticketLetters, key[AttachedHead])
	reservation := binary.BigEndian.Uint64(key[AttachedHead+1:])
	if letter < 0 || reservation == 0 {
		return Ticket{}
	}
	t := Ticket{Reservation: reservation, Quiet: letter%2 == 1, Overdraft: Overdraft(letter / 2)}
	if len(key) > withoutDue {
		t.Due = int64(binary.BigEndian.Uint64(key[withoutDue:]))
	}
	return t
}

// Quiet reports whether the part is prepared, and its transaction has a quiet [Ticket].
func (p Part) Quiet() bool {
	return slices.ContainsFunc(p.Keys, func(key []byte) bool { return TicketAt(key).Quiet })
}
