package resp

import (
	"cmp"
	"context"
	"strings"
	"time"

	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/transport/resp/internal/wire"
)

// Commands of a lane are fastest where their records are, at the leader of the slot's group. So another node sends it all commands that
// wait in its lane, as one errand. The leader's node executes errands in its own lane: see errandsof.go.
//
// If that node dies, the sender must learn whether the errand was done. So the errand's transaction also writes a receipt, with the
// answers. There is one receipt for each node and slot, and its version decides:
//
//   - The transaction holds only if the receipt still has the version that the errand names.
//   - If no answer comes, the sender reads the receipt. If it is of this errand, it has the answers. Otherwise the sender writes it anew.
//     Then it has another version, so the errand can never be done.
//
// If anything is in the way, the sender executes the commands itself.

const (
	// errandMark is the first byte of an errand between nodes. A document never begins with it.
	errandMark = 'e'
	// errandBytes is how many bytes of arguments an errand has, and receiptBytes how many bytes of answers, unless there is a single
	// command.
	errandBytes, receiptBytes = 1 << 20, 256 << 10
	// receiptLife is how long a receipt stays after the last errand, in ms. Nobody reads it later than a command may take.
	receiptLife = 60_000
	// maxErrands is how many errands of a node may be under way. Other nodes can handle few calls at once.
	maxErrands = 8
	// errandPause is how long a lane sends no errands after the leader could not do one.
	errandPause = time.Second
)

// errand is commands for the leader of a slot's group.
type errand struct {
	Slot    uint16      `codec:"slot"`
	Receipt uint64      `codec:"receipt"` // its version
	Left    int64       `codec:"left"`    // time for it, in ms
	Turns   []entrusted `codec:"turns"`
	Texts   []string    `codec:"texts,omitempty"` // of scripts that the leader did not know
}

// entrusted is a turn in an errand.
type entrusted struct {
	User     string     `codec:"user,omitempty"`
	Proto    int        `codec:"proto"`
	DB       database   `codec:"db,omitempty"`
	Listed   bool       `codec:"listed,omitempty"` // as in work
	Commands [][][]byte `codec:"commands"`         // with their names
}

// errandResult is the answer to an errand.
type errandResult struct {
	Receipt uint64   `codec:"receipt"`           // its version now; 0: it is gone, or somebody has changed it
	Answers [][]byte `codec:"answers,omitempty"` // to the first turns. The others were not executed
	Index   uint64   `codec:"index"`             // of the log, which shows them
	Group   uint64   `codec:"group,omitempty"`   // whose log that is. 0: the slot's group, by the map of the receiver
	Unknown []string `codec:"unknown,omitempty"` // scripts that this node does not have, by SHA-1
}

// receipt is the value of a receipt.
type receipt struct {
	After   uint64   `codec:"after"` // the version before it, which the errand has named
	Answers [][]byte `codec:"answers,omitempty"`
}

// errands are what a lane knows of its errands.
type errands struct {
	receipt uint64    // its version; 0: unknown
	pause   time.Time // until then, the lane sends none
}

func receiptKey(slot uint16, node string) []byte {
	return op.AttachedKey(slot, op.TicketKind, append([]byte{'r'}, node...))
}

// entrust lets the leader of the group execute the commands that wait. It returns how many are over.
func (l *lane) entrust() (over int) {
	s := l.conn.server
	leader, reign := s.cfg.Node.Leader(l.slot)
	if leader == "" || leader == s.cfg.Node.ID() || time.Now().Before(l.errands.pause) {
		return 0
	}
	select {
	case s.errandPlaces <- struct{}{}:
		defer func() { <-s.errandPlaces }()
	default:
		return 0
	}
	ctx, cancel := context.WithTimeout(l.conn.ctx, s.sharedTime())
	defer cancel()
	defer context.AfterFunc(reign, cancel)()
	turns, e := l.pack()
	if len(turns) == 0 || l.errands.receipt == 0 && !l.renewReceipt(ctx, op.Cond{}) {
		return 0
	}
	res, err := l.send(ctx, leader, e)
	if err == nil && len(res.Unknown) > 0 {
		for _, sha := range res.Unknown {
			if known := s.scripts.find(sha); known != nil {
				e.Texts = append(e.Texts, known.Text)
			}
		}
		res, err = l.send(ctx, leader, e)
	}
	if err != nil {
		return l.recover(turns)
	}
	if l.errands.receipt = res.Receipt; len(res.Answers) == 0 {
		l.errands.pause = time.Now().Add(errandPause)
	}
	return l.deliver(turns, res)
}

// pack returns the first commands that wait, as an errand. Those of clients with tracking stay here: this node must see what they read.
func (l *lane) pack() (turns []*turn, e errand) {
	size := 0
	for _, x := range l.take() {
		if x.lost || x.late() || x.conn.sights != nil || !x.work.sendable(l.conn.server, l.slot) {
			break
		}
		packed, bytes := x.pack()
		if size += bytes; size > errandBytes && len(turns) > 0 {
			break
		}
		turns, e.Turns = append(turns, x), append(e.Turns, packed...)
	}
	e.Slot = l.slot
	return turns, e
}

// pack returns the commands of a turn as parts of an errand, and the bytes of their arguments. Each command of a batch is a part.
func (x *turn) pack() (parts []entrusted, size int) {
	c := x.conn
	for i, q := range x.work.commands {
		if i == 0 || x.work.apart {
			parts = append(parts, entrusted{User: c.session.User.Name(), Proto: c.proto, DB: c.label.db, Listed: x.work.listed})
		}
		last := &parts[len(parts)-1]
		last.Commands = append(last.Commands, append([][]byte{[]byte(q.name)}, q.args...))
		for _, arg := range q.args {
			size += len(arg) + wire.ArgCost
		}
	}
	return parts, size
}

// sendable reports whether the leader of a slot's group can do the work. It must not depend on anything else that this node knows. And
// all keys must be of that group. Otherwise the leader would be the coordinator of a transaction, and if it died, its locks would stay
// for seconds.
func (w work) sendable(s *Server, slot uint16) bool {
	if w.body != nil {
		return false
	}
	m := s.cfg.Cluster.Map()
	for _, q := range w.commands {
		if q.name == "select" { // an errand has one database for all commands of a client
			return false
		}
		if q.plan == nil && q.steps == nil || strings.HasPrefix(q.name, "evalsha") && s.scripts.find(string(q.args[0])) == nil {
			return false
		}
		for _, key := range q.keyArgs() {
			if m.GroupOf(op.SlotOf(key)) != m.GroupOf(slot) {
				return false
			}
		}
	}
	return true
}

func (l *lane) send(ctx context.Context, leader string, e errand) (res errandResult, err error) {
	until, _ := ctx.Deadline()
	e.Receipt, e.Left = l.errands.receipt, time.Until(until).Milliseconds()
	answer, err := l.conn.server.cfg.Node.Tell(ctx, leader, append([]byte{errandMark}, op.EncodeDetail(e)...))
	if err == nil {
		err = op.DecodeDetail(answer, &res)
	}
	return res, err
}

// deliver gives the commands their answers, and returns how many have one.
func (l *lane) deliver(turns []*turn, res errandResult) (over int) {
	group := cmp.Or(res.Group, l.conn.server.cfg.Cluster.Map().GroupOf(l.slot))
	left := res.Answers
	for _, x := range turns {
		if len(left) == 0 {
			break
		}
		left = left[x.accept(left):]
		x.conn.session.Seen.Note(group, res.Index)
		over++
	}
	return over
}

// accept takes its answers from the first of a list, and returns how many. A batch may get fewer than it has commands.
func (x *turn) accept(list [][]byte) (n int) {
	x.reply.B, x.reply.Over, x.err, x.ends = x.reply.B[:x.start], false, nil, x.ends[:0]
	for n == 0 || x.work.apart && n < min(len(x.work.commands), len(list)) {
		x.reply.B = append(x.reply.B, list[n]...)
		x.ends = append(x.ends, len(x.reply.B))
		n++
	}
	return n
}

// renewReceipt writes the receipt if cond holds, so that no errand before can be done any more.
func (l *lane) renewReceipt(ctx context.Context, cond op.Cond) bool {
	res := l.conn.do(ctx, op.Set{
		Key: receiptKey(l.slot, l.conn.server.cfg.Node.ID()), Value: op.EncodeDetail(receipt{}), TTL: receiptLife, Protect: true, Cond: cond,
	})
	l.errands.receipt = 0
	if res.Err == nil && !res.Unmet {
		l.errands.receipt = res.Version
	}
	return l.errands.receipt != 0
}

// recover finds out what became of an errand without an answer, and returns how many of its commands are over.
func (l *lane) recover(turns []*turn) (over int) {
	ctx, cancel := context.WithTimeout(l.conn.ctx, l.conn.server.sharedTime())
	defer cancel()
	before := l.errands.receipt
	for try := 0; ; try++ {
		found := l.conn.newest(ctx, op.Get{Key: receiptKey(l.slot, l.conn.server.cfg.Node.ID())})
		var r receipt
		switch {
		case found.Err != nil:
		case !found.Found: // somebody has removed it, with the answers if there were any
			return l.lose(turns)
		case op.DecodeDetail(found.Value, &r) == nil && r.After == before:
			l.errands.receipt = found.Version
			return l.deliver(turns, errandResult{Answers: r.Answers, Index: found.Index})
		case l.renewReceipt(ctx, op.Cond{Kind: op.CondVersion, Version: found.Version}):
			l.errands.pause = time.Now().Add(errandPause)
			return 0
		}
		if pauses.Pause(ctx, try) != nil {
			return l.lose(turns)
		}
	}
}

// lose ends commands of which nobody knows whether they were executed.
func (l *lane) lose(turns []*turn) (over int) {
	l.errands.receipt = 0
	for _, x := range turns {
		x.err, x.ends = wire.ErrorOf(op.UnknownOutcome("the leader of the group did not answer")), nil // of a batch, all were sent
	}
	return len(turns)
}
