package op

import "github.com/cespare/xxhash/v2"

// A session makes a client's writes happen exactly once. Its holder numbers them;
// the group keeps each answer until the holder acknowledges it, and answers a repeat
// with it. A session belongs to the group of the slot it was opened on. Without use
// it ends after its TTL, in group time, and is unknown from then on.

const (
	// MinSessionTTL and MaxSessionTTL limit the time to live of a session, in ms.
	MinSessionTTL = 10_000
	MaxSessionTTL = 24 * 3600 * 1000
	// MaxSessions is the maximum number of sessions in a group.
	MaxSessions = 16384
	// MaxUnacknowledged is the maximum number of answers that a group keeps for one session.
	MaxUnacknowledged = 4096
)

// FieldSession is the field of an error that is about the session of a write, not about the write.
const FieldSession = "session"

// OfThisTry reports whether res, the answer to a write in a session, refuses this try
// alone: the group did not take it, or had no room to keep an answer. Another try, also
// an earlier one that is still on its way, can be done.
func (res *Result) OfThisTry() bool {
	return res.Err.Next() == AskWithoutSession || res.Err != nil && res.Err.Kind == KindInvalid && res.Index == 0
}

// Command is a write in the log: [session, sequence, acknowledged, operation]. With session 0 the
// write has no session, and a repeat is another write.
type Command struct {
	Session  uint64
	Sequence uint64 // of this write in its session, from 1 on
	// Acknowledged says that the answers to all lower sequences have arrived. The group may forget
	// them.
	Acknowledged uint64
	Op           Op
}

// AppendCommand appends c in its encoding.
func AppendCommand(b []byte, c Command) []byte {
	b = AppendArray(b, 4)
	b = AppendUint(b, c.Session)
	b = AppendUint(b, c.Sequence)
	b = AppendUint(b, c.Acknowledged)
	return Append(b, c.Op)
}

// command reads a command. For sets see Entry.Sets.
func (r *Decoder) command(sets *[]Set) Command {
	r.Tuple("command", 4)
	c := Command{Session: r.Uint("session"), Sequence: r.Uint("sequence"), Acknowledged: r.Uint("acknowledged")}
	spec := r.spec(anyOp)
	switch {
	case spec == nil:
	case spec.Code == CodeSet && sets != nil:
		*sets = append(*sets, r.setFields())
		c.Op = &(*sets)[len(*sets)-1]
	default:
		c.Op = r.decoders[spec.Code](r)
	}
	return c
}

// CheckCommand refuses session numbers that contradict each other.
func CheckCommand(c Command) *Error {
	switch {
	case c.Session == 0 && (c.Sequence != 0 || c.Acknowledged != 0):
		return Invalid(FieldSession, "is 0, which takes no sequence")
	case c.Session == 0:
		return nil
	case !Has(c.Op, Numbered):
		return Invalid(FieldSession, "is for writes that happen once only in a session; this %s is none", c.Op.Code())
	case c.Sequence == 0:
		return Invalid("sequence", "is 0; the first write of a session has 1")
	case c.Acknowledged > c.Sequence:
		return Invalid("acknowledged", "is %d, over the write's own sequence, %d", c.Acknowledged, c.Sequence)
	}
	return nil
}

// OpenSession opens a session in the group of OnSlot. Result: Number is its id. If the answer is
// lost, the session expires by itself.
type OpenSession struct {
	OnSlot uint16
	TTL    int64 // ms without use after which it ends
	// Owner tells whose session it is. Clients leave it at 0; the node that they ask sets it to
	// OwnerAt their address. In a group that is full of sessions, those of the owner with the most
	// give way. Old logs hold the operation without an owner: it is refused in a full group.
	Owner uint64
}

// OwnerNode is the owner of sessions in which nodes write for Redis and HTTP clients. These
// sessions are never ended to make room.
const OwnerNode = 1

// OwnerAt returns the owner of sessions that clients at a network address open.
func OwnerAt(host string) uint64 { return max(xxhash.Sum64String(host), OwnerNode+1) }

// Code depends on whether the owner is told: clients do not.
func (o OpenSession) Code() Code {
	if o.Owner != 0 {
		return CodeOpenSessionFor
	}
	return CodeOpenSession
}

func (OpenSession) NumSlots() int     { return 1 }
func (o OpenSession) Slot(int) uint16 { return o.OnSlot }

func (o OpenSession) Check(Limits) *Error {
	if o.OnSlot >= Slots {
		return Invalid("slot", "is %d; the last one is %d", o.OnSlot, Slots-1)
	}
	if o.TTL < MinSessionTTL || o.TTL > MaxSessionTTL {
		return Invalid("ttl", "is %d ms; a session's lies between %d and %d", o.TTL, MinSessionTTL, MaxSessionTTL)
	}
	return nil
}

// AppendTo appends [slot, ttl], and the owner if there is one.
func (o OpenSession) AppendTo(b []byte) []byte {
	b = AppendInt(AppendUint(b, uint64(o.OnSlot)), o.TTL)
	if o.Owner != 0 {
		b = AppendUint(b, o.Owner)
	}
	return b
}

func (r *Decoder) openSession() Op {
	return OpenSession{OnSlot: r.Slot("slot"), TTL: r.Int("ttl")}
}

func (r *Decoder) openSessionFor() Op {
	o := r.openSession().(OpenSession)
	if o.Owner = r.Uint("owner"); o.Owner == 0 {
		r.Fail("owner: is 0")
	}
	return o
}

// Apply opens the session. It checks once more what a log must not hold, since a
// session of another time to live could not be kept.
func (o OpenSession) Apply(s State) Result {
	if err := o.Check(Limits{}); err != nil {
		return Fail(err)
	}
	id, err := s.(Group).OpenSession(o.TTL, o.Owner)
	if err != nil {
		return Fail(err)
	}
	return Result{Number: int64(id)}
}

// CloseSession ends the session Session in the group of OnSlot, when its owner has all answers. A
// write of this session that is still on its way does nothing. Result: Found reports whether the
// session existed.
type CloseSession struct {
	OnSlot  uint16
	Session uint64
}

func (CloseSession) Code() Code             { return CodeCloseSession }
func (CloseSession) NumSlots() int          { return 1 }
func (o CloseSession) Slot(int) uint16      { return o.OnSlot }
func (o CloseSession) Apply(s State) Result { return Result{Found: s.(Group).CloseSession(o.Session)} }

func (o CloseSession) Check(Limits) *Error {
	switch {
	case o.OnSlot >= Slots:
		return Invalid("slot", "is %d; the last one is %d", o.OnSlot, Slots-1)
	case o.Session == 0:
		return Invalid(FieldSession, "is 0; sessions are 1, 2, 3 and so on")
	}
	return nil
}

func (o CloseSession) AppendTo(b []byte) []byte {
	return AppendUint(AppendUint(b, uint64(o.OnSlot)), o.Session)
}

func (r *Decoder) closeSession() Op {
	return CloseSession{OnSlot: r.Slot("slot"), Session: r.Uint("session")}
}
