package resp

import (
	"time"

	"github.com/ringraft/ringraft/internal/net/stream"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/sys/prefetch"
	"github.com/ringraft/ringraft/server/resp/internal/command"
	"github.com/ringraft/ringraft/server/resp/internal/eventloop"
	"github.com/ringraft/ringraft/server/resp/internal/pipeline"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
)

// A busy connection is lent to an event loop, which runs its simple commands through the same checks and the same pipeline. At the first
// thing that may block, the connection's goroutine continues from where the loop has stopped. It alone handles timeouts and halts.

const (
	// A loan ends after a loanTerm without a read. Two terms are shorter than any idle timeout.
	loanTerm = 450 * time.Millisecond
	// usefulReads is after how many reads a loan has saved more than it has cost.
	usefulReads = 8
	// A connection waits by itself so many times before it tries a loan. Each useless loan doubles that.
	firstBackoff, maxBackoff = usefulReads, 1024
	// turnReads is how many reads a connection gets in a row. A bulk load would hold up the loop's other connections.
	turnReads = 3
)

// lender decides when a connection is lent, and is its eventloop.Handler meanwhile.
type lender struct {
	conn *conn
	loan eventloop.Loan

	progress pipeline.Progress
	readable bool      // the socket may have bytes
	reads    int       // of the present loan
	renewed  int       // reads, when its present term began
	lastRead time.Time // or when the loan began

	possible       bool
	waits, backoff int // since the last loan, and until the next one
}

func (l *lender) init(c *conn) {
	l.conn = c
	l.backoff = firstBackoff
	l.possible = eventloop.Supported && c.socket.Raw() != nil
	if l.possible {
		l.loan.Init(c.server.loops, c.socket.Raw(), l)
	}
}

// lendIfBusy is called between two commands. It returns when there is work for the connection's goroutine, or when the client pauses.
func (l *lender) lendIfBusy() {
	c := l.conn
	if !l.possible || !c.input.Exhausted() || c.held.any() {
		return
	}
	l.waits++
	if l.waits <= l.backoff || !l.sessionIsSimple() {
		return
	}
	c.pipeline.Flush()
	if c.pipeline.Halted() || c.socket.Hides() {
		return
	}
	c.replies.Send()
	l.lend()
	l.waits = 0
	if l.reads < usefulReads {
		l.backoff = min(2*l.backoff+1, maxBackoff)
	} else {
		l.backoff = 0
	}
}

// sessionIsSimple reports whether the session lets commands run without blocking.
func (l *lender) sessionIsSimple() bool {
	s := l.conn.session
	asksLeader := l.conn.server.cfg.Cluster.Served(s.Options.Level) == op.Linearizable
	limited := !s.User().MayAll() && s.User().Rationed()
	return !asksLeader && !limited && !s.InMulti()
}

func (l *lender) lend() {
	c := l.conn
	l.progress = pipeline.Ready
	l.readable = false
	l.reads = 0
	l.renewed = 0
	l.lastRead = time.Now()
	c.input.noteLent(l.lastRead)
	expired, err := l.loan.Run(loanTerm, c.input.drained)
	if err != nil {
		c.log().Debug("no event loop for this connection", "err", err)
	}
	switch {
	case l.progress != pipeline.Ready:
		c.pipeline.Flush()
	case expired:
		c.input.silentSince = l.lastRead
	}
}

// Renew continues the loan of a client that is still sending.
func (l *lender) Renew() bool {
	sending := l.reads > l.renewed
	l.renewed = l.reads
	l.conn.input.noteLent(l.lastRead)
	return sending && l.sessionIsSimple()
}

// Serve is called by the loop.
func (l *lender) Serve(readable bool) (keep bool) {
	c := l.conn
	c.pipeline.Prefetch()
	l.readable = l.readable || readable
	for {
		simple := l.progress == pipeline.InFlight || l.takeCommands()
		if !simple {
			return false
		}
		l.progress = c.pipeline.TryFlush()
		switch {
		case l.progress != pipeline.Ready:
			return l.progress == pipeline.InFlight
		case c.pipeline.Halted():
			return false
		case len(c.input.Unread()) == 0 && !l.readable:
			c.replies.Send()
			return true
		}
	}
}

// Prefetch uses only fields that never change.
func (l *lender) Prefetch() {
	c := l.conn
	prefetch.Value(c)
	prefetch.Value(c.socket)
	prefetch.Value(c.session)
	prefetch.Value(c.pipeline)
	prefetch.Value(c.replies)
	prefetch.Value(c.writer)
}

// takeCommands dispatches the commands that have arrived, until the batch must run. It returns false if the goroutine must take over.
func (l *lender) takeCommands() (simple bool) {
	c := l.conn
	var at arrival
	for reads := 0; l.progress == pipeline.Ready; {
		if c.pipeline.Halted() || c.replies.Crowded() || c.session.Account.Crowded() {
			return false
		}
		found, simple := l.dispatchNext(&at)
		unread := len(c.input.Unread())
		switch {
		case found && !simple:
			return false
		case found:
		case !l.readable:
			return unread == 0
		case reads == turnReads, unread >= stream.BlockSize/2:
			return false
		default:
			c.input.Begin()
			l.readable = c.input.MoreFrom(l.read)
			at = arrival{}
			reads++
		}
	}
	return true
}

// read leaves the end of the stream to the goroutine. The loop reports it as a hang-up.
func (l *lender) read(p []byte) int {
	n := l.conn.socket.ReadNow(p)
	l.conn.session.Stats.Input.Add(int64(n))
	l.reads++
	l.lastRead = time.Now()
	if n > 0 {
		l.conn.origin.NoteRead(l.lastRead)
	}
	return n
}

// dispatchNext is conn.dispatchNext for a complete command that is one operation.
func (l *lender) dispatchNext(at *arrival) (found, simple bool) {
	c := l.conn
	if len(c.input.Unread()) == 0 {
		return false, false
	}
	answered := c.lookUp()
	if answered > 0 {
		return true, true
	}
	args, size := wire.ParseCommand(c.input.Unread())
	if size == 0 {
		return false, false
	}
	cmd := c.server.catalog.Find(args[0])
	if cmd == nil || !c.server.table[cmd.ID].isSimple() || c.session.Tracking != nil || c.screensKeys() { // these may block
		return true, false
	}
	c.input.Accept(args, size)
	q, accepted := c.accept(cmd, args, at)
	if !accepted {
		return true, false
	}
	l.progress = c.pipeline.TryAdd(q, c.input.Size, c.server.rowOf(q).serve != nil)
	if l.progress == pipeline.Ready && !l.readable && c.pipeline.EndsBefore(c.input.Unread()) {
		l.progress = c.pipeline.TryFlush()
	}
	return true, true
}

// isSimple reports whether the command is usually one short operation.
func (r *row) isSimple() bool {
	return r.class == pipeline.Data && r.Op != nil && r.Has(command.Write|command.Fast)
}
