package pipeline

import (
	"context"
	"slices"
	"sync"

	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/transport/caller"
	"github.com/ringraft/ringraft/transport/resp/internal/command"
	"github.com/ringraft/ringraft/transport/resp/internal/delivery"
	"github.com/ringraft/ringraft/transport/resp/internal/exec"
	"github.com/ringraft/ringraft/transport/resp/internal/pubsub"
	"github.com/ringraft/ringraft/transport/resp/internal/session"
	"github.com/ringraft/ringraft/transport/resp/internal/stats"
	"github.com/ringraft/ringraft/transport/resp/internal/tracking"
	"github.com/ringraft/ringraft/transport/resp/internal/waiting"
	"github.com/ringraft/ringraft/transport/resp/internal/wire"
)

// Node is what pipelines need from their node. resp.Node documents the methods.
type Node interface {
	op.Looker
	Refresh(ctx context.Context, asked []op.Lookup) bool
	Now() int64
}

// Leader gives access to the commits of the groups that this node leads. shard.Node documents the methods.
type Leader interface {
	Leads(group uint64) bool
	BeforeCommit(write func())
}

// Config is what the pipelines of a node share. All fields are required.
type Config struct {
	Cluster    *caller.Caller
	Node       Node
	Leader     Leader
	Replicas   exec.Replicas
	Executor   *exec.Executor
	Catalog    *command.Catalog
	Limiter    *Limiter
	Queues     *waiting.Queues
	Deliveries *delivery.Tracker
	Tracked    *tracking.Table
	Stats      *stats.Counters
	Publish    func(ctx context.Context, messages ...pubsub.Message) []pubsub.Answer
	MaxReply   int // bytes
}

// Front makes the pipelines of a node.
type Front struct {
	Config
	get, mget *command.Spec
	series    *sharedSeries
	batches   sync.Pool // of *batch, so that idle connections have none
}

// NewFront returns a front without pipelines.
func NewFront(cfg Config) *Front {
	f := &Front{Config: cfg, series: newSharedSeries(cfg.Cluster, cfg.Leader)}
	f.get = cfg.Catalog.Find([]byte("get"))
	f.mget = cfg.Catalog.Find([]byte("mget"))
	f.batches.New = func() any { return new(batch) }
	return f
}

// Client is the connection of a pipeline.
type Client interface {
	command.Client
	// Record counts a command that has run. size is that of the command and its reply, in bytes.
	Record(q *command.Request, failed error, size int, stages op.Stages)
}

// Pipeline runs the commands of one connection. Only the connection's goroutine may use it, or the executor while that waits.
type Pipeline struct {
	front      *Front
	client     Client
	session    *session.Session
	replies    *Replies
	deliveries *delivery.Ledger

	batch    *batch // nil if no unit is pending
	inFlight inFlight
	lookups  lookups
	halt     halt
	running  *unit          // in a handler or in the executor
	tracked  *tracking.Step // of the running step; nil without CLIENT TRACKING
	pushed   [][]byte       // keys whose blocked clients must try before the next step
}

// NewPipeline returns the pipeline of a connection. It must be closed.
func (f *Front) NewPipeline(client Client, s *session.Session, replies *Replies, deliveries *delivery.Ledger) *Pipeline {
	p := &Pipeline{front: f, client: client, session: s, replies: replies, deliveries: deliveries}
	p.inFlight.init(s.Account)
	p.lookups.init(f, s, replies)
	return p
}

// Pending reports whether units wait for Flush.
func (p *Pipeline) Pending() bool { return p.batch != nil }

// AddReply adds the reply to a local command, or to one that was refused. It keeps the memory of a long text.
func (p *Pipeline) AddReply(text []byte) {
	muted := p.session.Muted()
	p.session.CountReply()
	if err := failureOf(text); err != nil && wire.IsOutage(err) {
		p.Flush()
		p.halt.begin(err, local)
	}
	if muted {
		return
	}
	p.replies.expect(mayRead)
	if p.batch == nil {
		p.replies.Add(text)
		return
	}
	p.batch.addReply(text)
	p.flushIfFull()
}

// Add adds a command on data, or a barrier. size is that of its arguments in bytes. handled says whether Client.Serve can run it.
func (p *Pipeline) Add(q command.Request, size int, class Class, handled bool) {
	u := p.newUnit(q, size)
	u.handled = handled
	p.front.classify(u, class)
	p.added(u, class)
}

// AddTransaction adds an EXEC, and later closes its transaction.
func (p *Pipeline) AddTransaction(q command.Request, t *session.Transaction, class Class) {
	u := p.newUnit(q, t.Bytes)
	u.setTransaction(t, class)
	p.added(u, class)
}

func (p *Pipeline) newUnit(q command.Request, size int) *unit {
	if p.batch != nil && p.batch.bytes+size > op.MaxValueLimit { // a series must fit into a message
		p.Flush()
	}
	if p.batch == nil {
		p.batch = p.front.batches.Get().(*batch)
		p.batch.memory.Account = p.session.Account
	}
	u := p.batch.add(size)
	u.Request = q
	u.muted = p.session.Muted()
	u.cached = p.session.Tracking != nil && p.session.Tracking.Keeps()
	p.session.CountReply()
	return u
}

func (p *Pipeline) added(u *unit, class Class) {
	p.replies.expect(u.effects())
	leadingRead := len(p.batch.units) == 1 && u.kind == read && !p.readsConcurrently(u)
	if class == Barrier || u.kind == barrier || leadingRead {
		p.Flush()
		return
	}
	p.flushIfFull()
}

func (p *Pipeline) flushIfFull() {
	if p.batch.full() {
		p.Flush()
		p.replies.Send()
	}
}

// FlushWritesOf runs the batch if it may change one of the keys, or may block.
func (p *Pipeline) FlushWritesOf(keys [][]byte) {
	if p.batch != nil && p.batch.mayWrite(keys) {
		p.Flush()
	}
}

// Flush runs all units, and queues their replies. If the connection ends meanwhile, it drops the rest.
func (p *Pipeline) Flush() {
	b := p.batch
	if b == nil {
		return
	}
	for len(b.pending()) > 0 && p.replies.AwaitRoom() {
		p.step(b.pending())
		if p.inFlight.abandoned {
			p.replies.Seal()
			break
		}
		p.endStep()
	}
	p.batch = nil
	b.close()
	if !p.inFlight.abandoned { // otherwise results still arrive in its units
		b.reset()
		p.front.batches.Put(b)
	}
}

// step runs the first unit, and perhaps others. It either gives that unit a reply, or changes how it runs next.
func (p *Pipeline) step(units []unit) {
	first := &units[0]
	if first.done {
		return
	}
	if p.halt.refuses(first, p.session.Options.Level) {
		p.refuse(first, p.halt.reason)
		return
	}
	p.awaitBlockedClients()
	switch first.kind {
	case read:
		p.read(units)
	case write:
		p.write(units)
	case message:
		p.publish(units)
	default:
		p.serve(first)
	}
}

// write commits the first unit, with as many others as possible.
func (p *Pipeline) write(units []unit) {
	if err := p.batch.admit(p.session.Time.Connection(), p.front.Limiter); err != nil {
		p.refuse(&units[0], wire.ErrorOf(err))
		return
	}
	way, members := p.plan(units)
	if slices.ContainsFunc(members, func(u *unit) bool { return u.delivers }) {
		p.deliveries.PopsAgain()
	}
	switch way {
	case bySeries:
		p.runSeries(members)
	case byExecutor:
		p.runJob(members)
	case byHandler:
		p.serve(members[0])
	}
}

// publish sends the messages that have no uncommitted write in front of them.
func (p *Pipeline) publish(units []unit) {
	var publishers []*unit
	var messages []pubsub.Message
	for i := range units {
		u := &units[i]
		if u.done || u.kind == read {
			continue
		}
		if u.kind != message {
			break
		}
		publishers = append(publishers, u)
		messages = append(messages, pubsub.Message{Shard: u.Name == "spublish", Channel: u.Args[0], Message: u.Args[1]})
	}
	for i, receivers := range p.front.Publish(p.session.Time.Connection(), messages...) {
		r := wire.Reply{B: publishers[i].short[:0]}
		r.Integer(receivers.Count)
		publishers[i].setReply(r.B, p.session.Account)
	}
}

// awaitBlockedClients lets the clients try that the last push could not serve itself. In Redis, they come before the pusher's next command.
func (p *Pipeline) awaitBlockedClients() {
	if len(p.pushed) == 0 {
		return
	}
	ctx, cancel := p.session.Time.Usual()
	defer cancel()
	p.front.Queues.Serve(ctx, p.pushed)
	p.pushed = nil
}

// notePush remembers a key for awaitBlockedClients.
func (p *Pipeline) notePush(key []byte) {
	if !containsKey(p.pushed, key) {
		p.pushed = append(p.pushed, key)
	}
}

// Close closes the connection's memory account, once the cluster has answered all its operations.
func (p *Pipeline) Close() { p.inFlight.done() }
