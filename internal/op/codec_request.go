package op

// Level says how old the answer to a read may be.
type Level uint8

const (
	// Local shows some committed value, perhaps an old one. Any replica can answer.
	Local Level = 0
	// Session shows everything up to the log index Bound, so the caller's own writes. Any replica
	// that has applied it can answer.
	Session Level = 1
	// Bounded shows a state that is at most Bound ms old. Any replica that can prove that answers.
	Bounded Level = 2
	// Linearizable shows every write that was acknowledged before the read began. The leader
	// answers after it has asked a majority, or a replica that has asked the leader.
	Linearizable Level = 3
	// Fresh shows the same as Linearizable. A replica with a lease answers from its own memory, and asks
	// nobody. That is right as long as the clocks of the nodes run at the same speed, within 5 %.
	Fresh Level = 4
	// Fallback is Local for a read that could not be answered at level Fresh. Replicas count these reads.
	Fallback Level = 5
	// Available is Fresh if that can be proven in time, and otherwise Local. No request has this level: callers send Fresh, and then
	// Fallback.
	Available Level = 6
)

var levelNames = [...]string{
	Local: "local", Session: "session", Bounded: "bounded", Linearizable: "linearizable", Fresh: "fresh", Fallback: "fallback", Available: "available",
}

// String returns the level's name as the command line spells it.
func (l Level) String() string {
	if int(l) < len(levelNames) {
		return levelNames[l]
	}
	return "unknown"
}

// MaxBound is the highest age for a Bounded read, in ms.
const MaxBound = 3600 * 1000

// Request is a command with what the way to it needs: [epoch, level, bound, command].
type Request struct {
	Epoch uint64 // of the cluster map the sender routed by; 0 if it has none. But see Hello
	// Level is that of a read. A write has the level Fresh if no earlier try may have been done. Then a
	// node may answer it from the latest state if it changes nothing.
	Level Level
	Bound uint64 // of a read: a log index at level Session, ms at level Bounded, else 0
	// NoTouch says that a read is no use of its keys, so they keep their place in the order of eviction.
	NoTouch bool
	// Relay asks the node to pass the request to the group's leader, which the client does not reach. Only a node whose greeting says so
	// understands it, and no node sends it to another one.
	Relay bool

	Session      uint64 // see Command; 0 for reads
	Sequence     uint64
	Acknowledged uint64
	Op           Op
	// By is the name of the user who asks, as the node knows it. It is not sent.
	By string
	// Owner is whose sessions the request may use, or 0 for all. A node that relays the request sends it separately.
	Owner uint64
	// Untrusted is set for a txnop.Fenced operation with Since, from a user who may not take the lock. It is not sent.
	Untrusted bool
	// NoWait refuses a write that would have to wait for a reservation. It is not sent.
	NoWait bool
	// Raw is the command as it came: what goes into the log.
	Raw []byte
}

// These bits of the encoded level are Request.NoTouch and Request.Relay.
const (
	noTouchBit = 64
	relayBit   = 128
)

// Command returns the request's command.
func (req *Request) Command() Command {
	return Command{Session: req.Session, Sequence: req.Sequence, Acknowledged: req.Acknowledged, Op: req.Op}
}

// AppendTo appends the encoded request, from Raw if it is there, else from the
// command's fields.
func (req *Request) AppendTo(b []byte) []byte {
	b = AppendArray(b, 4)
	b = AppendUint(b, req.Epoch)
	level := uint64(req.Level)
	if req.NoTouch {
		level |= noTouchBit
	}
	if req.Relay {
		level |= relayBit
	}
	b = AppendUint(b, level)
	b = AppendUint(b, req.Bound)
	if req.Raw != nil {
		return append(b, req.Raw...)
	}
	return AppendCommand(b, req.Command())
}

// Request returns the request that b holds. It aliases b.
func (d *Decoders) Request(b []byte) (Request, error) {
	r := d.reader(b)
	r.request = true
	r.Tuple("request", 4)
	var req Request
	req.Epoch = r.Uint("epoch")
	level := r.Uint("level")
	req.NoTouch = level&noTouchBit != 0
	req.Relay = level&relayBit != 0
	level &^= noTouchBit | relayBit
	if level > uint64(Fallback) {
		r.Fail("level: %d is no read level", level)
	}
	req.Level = Level(level)
	req.Bound = r.Uint("bound")
	req.Raw = r.b
	c := r.command(nil)
	req.Session, req.Sequence, req.Acknowledged, req.Op = c.Session, c.Sequence, c.Acknowledged, c.Op
	return req, r.done()
}

// Check refuses a bound that does not fit the level, and what CheckCommand refuses.
func (req *Request) Check() *Error {
	switch {
	case req.Level == Bounded && (req.Bound == 0 || req.Bound > MaxBound):
		return Invalid("bound", "is %d ms; it lies between 1 and %d", req.Bound, MaxBound)
	case req.Bound != 0 && req.Level != Session && req.Level != Bounded:
		return Invalid("bound", "is %d, but the level %s takes none", req.Bound, req.Level)
	case req.Level > Session && PatienceOf(req.Op) > 0:
		return Invalid("level", "is %s; reads that wait have the level local or session", req.Level)
	}
	return CheckCommand(req.Command())
}

// Replier takes the answer to one request.
type Replier interface {
	// Reply is called once, from any goroutine, and does not block. It does not
	// keep what res refers to.
	Reply(res Result)
}

// Leaver is a Replier whose client may leave before the answer. Then a read stops waiting, and its result means nothing.
type Leaver interface {
	// Left does not block.
	Left() bool
}

// BeyondLog returns the error of a read that must show more than its group's log has, which ends at
// end. Then bound comes from another log.
func BeyondLog(group, bound, end uint64) *Error {
	return Invalid("bound", "is index %d, as a session token or an answer told; "+
		"the log of group %d ends at %d: that was before a restore, or in another cluster", bound, group, end)
}
