package pipeline

import (
	"context"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/ringraft/ringraft/internal/net/origin"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/messagelog"
	"github.com/ringraft/ringraft/internal/sys/prefetch"
	"github.com/ringraft/ringraft/server/resp/internal/command"
	"github.com/ringraft/ringraft/server/resp/internal/delivery"
	"github.com/ringraft/ringraft/server/resp/internal/eventlease"
	"github.com/ringraft/ringraft/server/resp/internal/exec"
	"github.com/ringraft/ringraft/server/resp/internal/pause"
	"github.com/ringraft/ringraft/server/resp/internal/pubsub"
	"github.com/ringraft/ringraft/server/resp/internal/session"
	"github.com/ringraft/ringraft/server/resp/internal/stats"
	"github.com/ringraft/ringraft/server/resp/internal/tracking"
	"github.com/ringraft/ringraft/server/resp/internal/waiting"
	"github.com/ringraft/ringraft/server/resp/internal/wave"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
	"github.com/ringraft/ringraft/transport/caller"
	"github.com/ringraft/ringraft/transport/readbatch"
)

// Node is what pipelines need from their node.
type Node interface {
	op.Looker
	// Refresh makes sure that the next LookUp can answer asked at level Linearizable. It returns false if that is not possible here.
	Refresh(ctx context.Context, asked []op.Lookup) bool
	Now() int64
	HasSpareProcessors() bool
}

// Leader gives access to the commits of the groups that this node leads. shard.Front documents the methods.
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
	EventLease *eventlease.Lease
	Stats      *stats.Counters
	Publish    func(ctx context.Context, messages ...pubsub.Message) []pubsub.Answer
	Share      func(ctx context.Context, scripts []string)
	MaxReply   int // bytes
}

// Front makes the pipelines of a node.
type Front struct {
	Config
	Pause       pause.Gate
	Forwarder   *Forwarder        // nil: all jobs run on this node
	ReadBatches *readbatch.Client // nil: each remote read is a request of its own
	series      *sharedSeries
	waves       *waves
	batches     sync.Pool // of *batch, so that idle connections have none
	lookups     sync.Pool // of *lookups
}

// NewFront returns a front without pipelines.
func NewFront(cfg Config) *Front {
	f := &Front{Config: cfg, series: newSharedSeries(cfg.Cluster, cfg.Leader)}
	f.waves = newWaves(f)
	f.batches.New = func() any { return newBatch() }
	f.lookups.New = func() any { return new(lookups) }
	return f
}

// Client is the connection of a pipeline.
type Client interface {
	command.Client
	// Uptime is the clock of command.Request.Begun.
	Uptime() time.Duration
	// Admits reports whether a command passes the checks that do not depend on its arguments.
	Admits(cmd *command.Spec) bool
	// ServesReads reports whether a read of a key gets no MOVED. It is called only at the cluster port.
	ServesReads(key []byte) bool
	// Redirect returns MOVED if another node leads the group of a key, or nil. It is called only at the cluster port.
	Redirect(key []byte) error
	// StepEnded is called before the replies of a step are queued.
	StepEnded()
	// Record gets a command that has ended, for the slow log. queued are the commands of an EXEC.
	// size is that of the command and its reply, in bytes.
	Record(q *command.Request, queued []command.Request, size int, timing stats.Timing)
	// Wake says that results have arrived, after TryFlush has returned InFlight. It must not block.
	Wake()
	// HasInput reports whether a part of a further command has arrived.
	HasInput() bool
	// AwaitPause waits for the end of the present pause. If the connection must end first, it seals the replies.
	AwaitPause()
}

// Pipeline runs the commands of one connection. Only the connection's goroutine may use it, or an event loop or the executor while that
// waits.
type Pipeline struct {
	front      *Front
	client     Client
	origin     origin.Origin // or nil
	session    *session.Session
	replies    *Replies
	deliveries *delivery.Ledger

	batch    *batch // nil if no unit is pending
	inFlight inFlight
	halt     halt
	declined declinedScript
	running  *unit          // in a handler or in the executor
	tx       *exec.Tx       // in which it runs, or nil
	tracked  *tracking.Step // of the running step; nil without CLIENT TRACKING
	pushed   [][]byte       // keys whose blocked clients must try before the next step

	wave         wave.Member
	readsInWaves int // for how many more batches

	burst      burst
	inputReads inputReads

	groupHalts    map[uint64]halt // see groups.go
	publisher     messagelog.Publisher
	holdsMessages bool // see ownmessages.go
	mayGetReceipt bool // the ledger may have deliveries, see receipts.go
}

// NewPipeline returns the pipeline of a connection. It must be closed.
func (f *Front) NewPipeline(client Client, s *session.Session, replies *Replies, deliveries *delivery.Ledger) *Pipeline {
	p := &Pipeline{front: f, client: client, session: s, replies: replies, deliveries: deliveries}
	p.origin = origin.Of(s.Time.Connection())
	p.publisher.ID = rand.Uint64()
	p.inFlight.init(s.Account, client)
	p.burst.init(f, s, replies)
	p.inputReads.init(&p.burst, client)
	return p
}

// Pending reports whether units wait for Flush.
func (p *Pipeline) Pending() bool { return p.batch != nil }

// Prefetch asks the processor for the memory of the next step.
func (p *Pipeline) Prefetch() {
	if p.batch != nil {
		prefetch.Value(p.batch)
	}
}

// AddReply adds the reply to a local command, or to one that was refused. It keeps the memory of a long text.
func (p *Pipeline) AddReply(text []byte) {
	muted := p.session.Muted()
	p.session.CountReply()
	if err := wire.FailureOf(text); err != nil && halts(err) {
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

// Reject adds the error of a command that has not passed its checks. Its Spec is nil if the command is unknown.
func (p *Pipeline) Reject(q command.Request, why error) {
	u := unit{Request: q, refused: true}
	u.failWith(why)
	p.count(&u, 0, 0)
	p.AddReply(u.reply)
	if isLoading(why) {
		p.halt.noteFailure(&u, why)
	}
}

// Add adds a command on data, or a barrier. size is that of its arguments in bytes. handled says whether Client.Serve can run it.
func (p *Pipeline) Add(q command.Request, size int, class Class, handled bool) {
	u := p.newCommand(q, size, class, handled)
	p.flushIfDue(u, class)
}

// TryAdd is Add for a small command on data. It runs the batch as TryFlush does.
func (p *Pipeline) TryAdd(q command.Request, size int, handled bool) Progress {
	u := p.newCommand(q, size, Data, handled)
	if p.endsBatch(u) || p.batch.full() {
		return p.TryFlush()
	}
	return Ready
}

// AddTransaction adds an EXEC, and later closes its transaction.
func (p *Pipeline) AddTransaction(q command.Request, t *session.Transaction, class Class) {
	u := p.newUnit(q, t.Bytes)
	u.setTransaction(t, class)
	p.replies.expect(u.effects())
	p.flushIfDue(u, class)
}

func (p *Pipeline) newCommand(q command.Request, size int, class Class, handled bool) *unit {
	u := p.newUnit(q, size)
	u.handled = handled
	p.front.classify(u, class)
	p.replies.expect(u.effects())
	return u
}

func (p *Pipeline) newUnit(q command.Request, size int) *unit {
	if p.batch != nil && p.batch.bytes+size > op.MaxValueLimit { // a series must fit into a message
		p.Flush()
	}
	if p.batch == nil {
		p.beginBatch()
	}
	u := p.batch.add(size)
	u.Request = q
	u.muted = p.session.Muted()
	u.cached = p.session.Tracking != nil && p.session.Tracking.Keeps()
	p.session.CountReply()
	return u
}

func (p *Pipeline) beginBatch() {
	p.batch = p.front.batches.Get().(*batch)
	p.Prefetch()
	p.batch.memory.Account = p.session.Account
	p.readsInWaves = max(p.readsInWaves-1, 0)
}

// endsBatch reports whether the batch must run behind its newest unit. A leading read has nothing to gain from later ones.
func (p *Pipeline) endsBatch(u *unit) bool {
	leadingRead := len(p.batch.units) == 1 && u.kind == read && !p.readsConcurrently(u) && !p.beginsReadBatch(u)
	return u.kind == barrier || leadingRead
}

func (p *Pipeline) flushIfDue(u *unit, class Class) {
	if class == Barrier || p.endsBatch(u) {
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

// Close closes the connection's memory account, once the cluster has answered all its operations.
func (p *Pipeline) Close() {
	p.wave.EndStep()
	p.inFlight.done()
}
