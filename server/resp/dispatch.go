package resp

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"net"
	"strings"
	"time"

	"github.com/ringraft/ringraft/internal/memory/budget"
	"github.com/ringraft/ringraft/internal/net/reqlog"
	"github.com/ringraft/ringraft/internal/sys/reuse"
	"github.com/ringraft/ringraft/server/resp/internal/command"
	"github.com/ringraft/ringraft/server/resp/internal/pipeline"
	"github.com/ringraft/ringraft/server/resp/internal/stats"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
	"github.com/ringraft/ringraft/server/startup"
)

// This file takes a command from the input to the pipeline: it parses it, checks it, and looks up its class.

// dispatchNext waits for a command, and dispatches it, or a burst of reads.
func (c *conn) dispatchNext() error {
	if !c.session.InMulti() {
		c.session.Account.EndRequest()
	}
	c.lender.lendIfBusy()
	if err := c.input.awaitCommand(); err != nil {
		return err
	}
	open := c.replies.AwaitRoom()
	if !open {
		return net.ErrClosed
	}
	if c.session.Account.Crowded() {
		c.awaitRoom()
	}
	answered := c.lookUp()
	if answered > 0 {
		return nil
	}
	if !c.session.IsAdmitted() { // the TLS handshake may have shown a certificate
		_ = c.recognizeUser() // claimPlace repeats a refusal
	}
	c.input.Trusted = c.session.IsAdmitted()
	args, err := c.readCommand()
	if shortage, skipped := errors.AsType[*budget.Shortage](err); skipped {
		c.session.DropQueue()
		c.refuse(command.Request{}, wire.NoMemory(shortage))
		c.releaseUnusedUploads()
		return nil
	}
	if err != nil {
		return err
	}
	c.dispatch(args)
	c.releaseUnusedUploads()
	return nil
}

// awaitRoom holds the next command back while the node's clients have too much memory.
func (c *conn) awaitRoom() {
	c.pipeline.Flush()
	c.releaseReplies()
	c.replies.Send()
	c.session.Account.AwaitRoom()
}

// reserveArguments reserves what the batch or the transaction is going to charge for a command.
func (c *conn) reserveArguments(p budget.Purpose) error {
	size := c.input.Size
	if wire.IsLong(size) { // its copy counts among the records
		c.pipeline.Flush()
		c.session.Account.Keep()
		c.input.Begin()
	}
	return c.input.Await(p, size)
}

// lookUp answers the reads that come next, and returns how many.
func (c *conn) lookUp() int {
	if c.pipeline.Pending() || c.held.any() || c.screensKeys() {
		return 0
	}
	c.session.UpdateLevel()
	if c.server.monitors.any() || c.server.admin.Profiles() || c.server.admin.Requests.WantsAll() {
		return 0
	}
	size, reads := c.pipeline.LookUp(c.input.Unread())
	if len(reads) == 0 {
		return 0
	}
	c.input.Skip(size)
	c.router.noteInput(!c.input.Exhausted())
	sampled := c.samples.Reads.Passed(len(reads))
	if sampled {
		keys := reads[rand.IntN(len(reads))].KeyArgs()
		c.samples.Reads.Count(keys[rand.IntN(len(keys))], len(keys))
	}
	if c.server.handlers.CountsUses() {
		c.server.handlers.CountBurstUses(reads)
	}
	return len(reads)
}

func (c *conn) dispatch(args [][]byte) {
	s := c.server
	cmd := s.catalog.Find(args[0])
	if cmd == nil {
		c.refuseUnknown(args)
		return
	}
	if c.held.any() && !cmd.Has(command.PassesSubscribes) {
		c.releaseReplies()
	}
	q, accepted := c.accept(cmd, args, &arrival{screens: c.screensKeys()})
	if !accepted {
		return
	}
	row := s.rowOf(q)
	switch class := row.classOf(q); {
	case cmd.Has(command.RunsQueue):
		c.execTransaction(q)
	case c.session.InMulti() && !cmd.Has(command.NotQueued):
		c.queue(q)
	case class == pipeline.Local:
		c.runLocalAfterPause(q, row.serve)
	default:
		c.pipeline.Add(q, c.input.Size, class, row.serve != nil)
	}
	if c.session.Tracking != nil && !c.session.InMulti() && !cmd.Has(command.KeepsCaching) {
		c.session.Tracking.Caching = false
	}
}

// arrival has the clocks for commands that were read together, and are accepted without a wait. Each is read at its first use.
type arrival struct {
	uptime  time.Duration
	now     int64 // ms since the Unix epoch
	screens bool  // see screensKeys
}

// accept returns the request of a command that may run. Otherwise it refuses the command.
func (c *conn) accept(cmd *command.Spec, args [][]byte, at *arrival) (q command.Request, accepted bool) {
	s := c.server
	if at.uptime == 0 {
		at.uptime = s.admin.Uptime()
	}
	m := s.cfg.Cluster.Map()
	q = command.Request{
		Spec: cmd, Args: args[1:], DB: c.session.DB(), MaxValue: int64(m.Settings.MaxValueBytes), Begun: at.uptime,
		Databases: m.Settings.NumDatabases(),
	}
	if c.session.ClusterPort && cmd.Has(command.Script) {
		q.Cluster = c.router.newScriptRules()
	}
	if err := c.admit(q, args, at); err != nil {
		c.refuse(q, err)
		return q, false
	}
	c.session.LastCommand.Store(cmd)
	countSample(&c.samples, q)
	if m.Settings.Policy().LFU() {
		s.handlers.CountUses(q)
	}
	if cmd.Has(command.Timed) {
		if at.now == 0 {
			at.now = s.cfg.Node.Now()
		}
		q.Now = at.now
		q.WallOffset = m.WallOffset
	}
	return q, true
}

// admit returns why a command must not run, or nil. It gives the keys the prefix of their database. args include the command's name.
func (c *conn) admit(q command.Request, args [][]byte, at *arrival) error {
	if !command.Fits(q.Arity, len(args)) {
		return c.wrongArity(q)
	}
	if err := c.admitCommand(q); err != nil {
		c.logDenial("command", q.Name, err)
		if err == errUserRemoved { // a pool must connect again, since the name may belong to a new user
			c.session.Closing = true
		}
		return err
	}
	if err := c.server.checkReplicas(q); err != nil {
		return err
	}
	if c.session.ClusterPort {
		if err := c.router.route(q, !c.input.Exhausted()); err != nil {
			return err
		}
	}
	if c.server.monitors.any() {
		c.server.monitors.show(c.server.cfg.Cluster.Now, q.MonitorLine(q.DB, c.admin.MonitorAddress(), args))
	}
	q.Enter()
	if err := q.CheckKeys(c.session.User()); err != nil {
		reason, object := deniedObject(q, c.session.User())
		c.logDenial(reason, object, wire.ErrorOf(err))
		return wire.ErrorOf(err)
	}
	if at.screens {
		return c.refuseOverdue(q)
	}
	return nil
}

// admitCommand has the checks that need no keys. Bursts of reads pass them too.
func (c *conn) admitCommand(q command.Request) error {
	if err := c.server.cfg.Node.Starting(); err != nil && !runsWhileLoading(q, err) {
		return "LOADING " + wire.Error(err.Error())
	}
	if err := c.authorize(q); err != nil {
		return err
	}
	if c.session.OnlyListens() && !q.Has(command.WhileSubscribed) {
		return wire.Error("ERR Can't execute '" + q.FullName() + "': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context")
	}
	return nil
}

func runsWhileLoading(q command.Request, why error) bool {
	return q.Has(command.Loading) && (q.Has(command.NeedsNoUsers) || !errors.Is(why, startup.ErrUsersPending))
}

// asLoading returns LOADING in place of an outage, if the node has not started.
func (s *Server) asLoading(err error) error {
	if err == nil || !wire.IsTemporary(err) {
		return err
	}
	if why := s.cfg.Node.Starting(); why != nil {
		return "LOADING " + wire.Error(why.Error())
	}
	return err
}

func (c *conn) wrongArity(q command.Request) error {
	if q.Has(command.RunsQueue) {
		c.session.Discard()
		return command.Discarded("wrong number of arguments for 'exec' command")
	}
	return wire.ErrArity(q.Name)
}

// countSample counts one of many commands, for the search for hot keys.
func countSample(all *reqlog.Samples, q command.Request) {
	samples := &all.Reads
	if q.Has(command.Write) {
		samples = &all.Writes
	}
	sampled := samples.Passed(1)
	if !sampled {
		return
	}
	if keys := q.KeyArgs(); len(keys) > 0 {
		samples.Count(keys[rand.IntN(len(keys))], len(keys))
	}
}

// runLocal runs a command now. Its reply follows those to earlier commands.
func (c *conn) runLocal(q command.Request, serve handler) {
	c.localReply = c.pipeline.NewReply(c.session.Proto())
	r := &c.localReply
	r.B = reuse.Empty(c.scratch[:])
	err := c.server.asLoading(serve(c, q, r))
	if err == nil && r.Over {
		err = r.Overflow()
	}
	if err != nil {
		r.B = reuse.Empty(c.scratch[:])
		r.Fail(err.Error())
	}
	ended := c.server.admin.Uptime()
	took := c.session.Stopwatch.Lap(q.Begun, ended)
	c.session.Stats.Count(q.Usage, &stats.Outcome{Failure: err, Took: took, Share: took})
	c.admin.Record(&q, nil, c.input.Size+len(r.B), stats.Alone(took))
	r.Memory.Set(0)
	c.addLocalReply(r.B)
	reuse.Poison(c.scratch[:])
	r.B = nil
}

// refuse answers a command that has not run. After MULTI, the transaction then fails.
func (c *conn) refuse(q command.Request, why error) {
	c.releaseReplies()
	c.session.Abort()
	c.pipeline.Reject(q, why)
}

func (c *conn) replyWithError(why error) {
	c.releaseReplies()
	r := wire.Reply{B: reuse.Empty(c.scratch[:])}
	r.Fail(why.Error())
	c.pipeline.AddReply(r.B)
}

func (c *conn) refuseUnknown(args [][]byte) {
	if !fromWebPage(args[0]) {
		c.refuse(command.Request{}, errUnknownCommand(args))
		return
	}
	c.session.Closing = true
	if c.server.intruders.Allow() {
		c.log().Warn("connection closed: it sent an HTTP request, perhaps a web page's that attacks this node", "word", string(args[0]))
	}
}

// fromWebPage reports whether a command is the first line of an HTTP request with a body. A web
// page can make a browser send one, with commands in the body.
func fromWebPage(name []byte) bool {
	return bytes.EqualFold(name, []byte("post")) || bytes.EqualFold(name, []byte("host:"))
}

// errUnknownCommand names the command and how its arguments begin, as Redis does.
func errUnknownCommand(args [][]byte) wire.Error {
	const shown = 128
	var b strings.Builder
	for _, a := range args[1:] {
		if b.Len() >= shown {
			break
		}
		b.WriteString("'")
		b.Write(a[:min(len(a), shown-b.Len())])
		b.WriteString("' ")
	}
	return wire.Error("ERR unknown command '" + string(args[0][:min(len(args[0]), shown)]) + "', with args beginning with: " + b.String())
}
