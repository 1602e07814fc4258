package op

import "cmp"

// Operations for certificates. See docs/decisions/0029-peer-port.md.

// Invite lets the cluster keep the sealed certificate of a new node for TTL ms, until somebody accepts it.
type Invite struct {
	Node   string // for the log
	ID     []byte // has InvitationID bytes
	Sealed []byte
	TTL    int64
}

// Accept takes the sealed certificate of an invitation. Value: the certificate. It can be taken once. The caller need not log in, since
// only the invitation's token can name it.
type Accept struct{ ID []byte }

// Revoke ends all connections with a certificate, and lets nodes refuse new ones. Version: the map's new epoch.
type Revoke struct {
	Serial string // in hexadecimal
	Ends   int64  // when the certificate ends by itself, in ms since the Unix epoch
}

// Bounds of invitations.
const (
	InvitationID     = 32       // bytes
	MaxInvitation    = 32 << 10 // bytes
	MaxInvitationTTL = 7 * 24 * 3600 * 1000
)

func checkInvitation(id []byte) *Error {
	if len(id) != InvitationID {
		return Invalid("id", "has %d bytes; it must have %d", len(id), InvitationID)
	}
	return nil
}

// String leaves the secrets out, for logs.
func (o Invite) String() string { return o.Node }
func (Accept) String() string   { return "" }

func (Invite) Code() Code { return CodeInvite }
func (o Invite) Check(Limits) *Error {
	if len(o.Sealed) > MaxInvitation {
		return Invalid("sealed", "has %d bytes; the limit is %d", len(o.Sealed), MaxInvitation)
	}
	return cmp.Or(checkMillis("ttl", o.TTL, 1, MaxInvitationTTL), checkInvitation(o.ID))
}
func (o Invite) AppendTo(b []byte) []byte {
	return appendInt(appendBytes(appendBytes(appendString(b, o.Node), o.ID), o.Sealed), o.TTL)
}
func (r *reader) invite() Op {
	return Invite{Node: string(r.bytes("node")), ID: r.bytes("id"), Sealed: r.bytes("sealed"), TTL: r.int("ttl")}
}

func (Accept) Code() Code                 { return CodeAccept }
func (o Accept) Check(Limits) *Error      { return checkInvitation(o.ID) }
func (o Accept) AppendTo(b []byte) []byte { return appendBytes(b, o.ID) }
func (r *reader) accept() Op              { return Accept{ID: r.bytes("id")} }

func (Revoke) Code() Code                 { return CodeRevoke }
func (Revoke) Check(Limits) *Error        { return nil } // the cluster map checks it
func (o Revoke) AppendTo(b []byte) []byte { return appendInt(appendString(b, o.Serial), o.Ends) }
func (r *reader) revoke() Op {
	return Revoke{Serial: string(r.bytes("serial")), Ends: r.int("ends")}
}
