package caller

import (
	"context"
	"fmt"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/net/origin"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/sys/backoff"
	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/placement"
)

// The caller of a node. It passes requests to its own node first, which knows who leads, and to
// others through [Host.Forward].

const (
	// maxStarted is the maximum number of started calls that need further attempts.
	maxStarted = 16384
	// mostSessions is how many sessions a node may have with a group. Each has room for
	// op.MaxUnacknowledged writes without an answer.
	mostSessions = 4
	// silentTime is how long a node waits for another one before it asks a third.
	silentTime = 100 * time.Millisecond
	// sessionTTL is how long a group keeps a node's session that writes nothing.
	sessionTTL = 5 * time.Minute
)

// Host is the node in which a caller runs.
type Host interface {
	// ID is the node's name in the cluster map.
	ID() string
	// Answer serves a request and must not block. For a write, Raw is set, and is not used after
	// Answer has returned. Linearizable reads are always answered, with the help of other nodes if
	// necessary. Other requests are refused if another node must serve them.
	Answer(req op.Request, reply op.Replier)
	// Forward sends a request to another node. If that node does not answer, the error's Node is
	// its id.
	Forward(ctx context.Context, node string, req op.Request) op.Result
	// Bundle is Forward for a write in a session, and must not block. It waits for the answer only for a
	// moment: then the error matches context.DeadlineExceeded. If it returns false, nothing was sent.
	Bundle(node string, group uint64, req op.Request, reply op.Replier) bool
	// Map returns the newest cluster map. Its epoch is 0 if there is none yet.
	Map() placement.Map
	MapEpoch() uint64
	// Shown returns the last log index that the local replica of a group shows.
	Shown(group uint64) uint64
	// Users are those of the cluster.
	Users() *access.Directory
	// Starting returns why the node takes no requests yet, or nil.
	Starting() error
	// Problem returns why a group takes no writes, or "" if the node knows of no reason.
	Problem(group uint64) string
	// shard.Front documents the other methods.
	WallTime() time.Time
	Leader(slot uint16) (node string, reign context.Context)
	Reachable(node string) bool
	WhileLeading(ctx context.Context, node string, group uint64, until time.Time) (context.Context, context.CancelFunc)
}

// Now returns the time of day: within a node the cluster's wall time, and elsewhere this machine's.
func (c *Caller) Now() time.Time {
	if c.inside == nil {
		return time.Now()
	}
	return c.inside.WallTime()
}

// knownLeader returns the leader of the call's group, if the call should go there and the host knows it. Otherwise it returns nil.
func (a *call) knownLeader() node {
	in := a.caller.inside
	wantsLeader := a.walk.byLeader || a.waits()
	if in == nil || a.group == a.table.meta || !wantsLeader || spans(a.req.Op) {
		return nil
	}
	leader, _ := in.Leader(a.table.groupSlots[a.group.id])
	return a.table.nodes[leader]
}

// leaderChanged returns a channel that is closed when this node learns of another leader, or nil.
func (a *call) leaderChanged() <-chan struct{} {
	in := a.caller.inside
	if in == nil || a.group == a.table.meta || !a.walk.byLeader || spans(a.req.Op) {
		return nil
	}
	_, reign := in.Leader(a.table.groupSlots[a.group.id])
	if reign.Err() != nil { // the replica is closed
		return nil
	}
	return reign.Done()
}

// waits reports whether the call is a read that waits for a change.
func (a *call) waits() bool { return a.readOnly && op.PatienceOf(a.req.Op) > 0 }

// inside reaches all nodes from within one of them.
type inside struct {
	Host
	caller  *Caller
	here    node
	started tasks.Group // started calls that make further attempts
	watches *rate.Limiter
}

// Within returns a caller for the fronts of a node and for its coordinator. If a group has no room
// for sessions, its writes are sent once, without a session. timeout is the limit of calls that are
// started, and of calls whose context has no deadline.
func Within(host Host, timeout time.Duration) *Caller {
	c := newCaller(Config{
		RequestTimeout: timeout, AttemptTimeout: silentTime, SessionTTL: sessionTTL, Backoff: backoff.Backoff{Min: 10 * time.Millisecond, Max: 200 * time.Millisecond},
	})
	c.over = op.Unavailable("%s is stopping", host.ID())
	c.inside = &inside{Host: host, caller: c, started: tasks.Group{Max: maxStarted}, watches: rate.NewLimiter(watchRate, watchBurst)}
	c.inside.here = &localNode{sibling{c.inside, host.ID()}}
	c.network = c.inside
	c.install(host.Map())
	return c
}

// follow uses the newest map of the host.
func (in *inside) follow() {
	if in.MapEpoch() != in.caller.table.Load().cluster.Epoch {
		in.caller.install(in.Map())
	}
}

func (in *inside) nodeOf(at placement.Node) node {
	if at.ID == in.ID() {
		return in.here
	}
	return remoteNode{sibling{in, at.ID}}
}

func (in *inside) refreshSoon() {} // the host has the newest map

func (in *inside) close() { _ = in.started.Close(context.Background()) } // the context never ends

// watchRate is how many answers with events all watches of a node's clients get in a second. So streams that nobody reads leave
// the node to others, however many there are. Then each answer has more events.
const watchRate = 2000

// watchBurst is how many of them need no pause.
const watchBurst = 5

// PaceWatch pauses a watch after an answer with events, if the caller is in a node.
func (c *Caller) PaceWatch(ctx context.Context) {
	if c.inside != nil {
		tasks.Pause(ctx, c.inside.watches.Reserve().Delay()) // Wait would not pause at all before a deadline
	}
}

// sibling is a node of the cluster, as the host sees it.
type sibling struct {
	host *inside
	id   string
}

func (n sibling) name() string      { return n.id }
func (n sibling) load() (int, bool) { return 0, !n.lost() }
func (n sibling) relays() bool      { return false }

func (n sibling) lost() bool {
	return n.id != n.host.ID() && !n.host.Reachable(n.id)
}

// localNode is the host itself. It has time limits of its own.
type localNode struct{ sibling }

func (n *localNode) ask(ctx context.Context, _ time.Time, a *call) (op.Result, error) {
	answer := &localAnswer{hold: a.opts.Hold, receiver: a.reply, origin: a.origin, encoded: make(chan []byte, 1)}
	n.host.Answer(a.takeRequest(), answer)
	var encoded []byte
	select {
	case encoded = <-answer.encoded:
	case <-ctx.Done():
		if encoded = answer.leave(); encoded == nil {
			return op.Result{}, unanswered(a, n.id, ctx.Err())
		}
	}
	res, err := op.DecodeResult(encoded)
	if err != nil {
		return res, unanswered(a, n.id, err)
	}
	return res, nil
}

// unanswered is the error of an attempt that a node has not answered.
func unanswered(a *call, node string, cause error) *op.Error {
	kind := op.KindUnknown
	if a.readOnly {
		kind = op.KindUnavailable
	}
	return &op.Error{Kind: kind, Node: node, Message: fmt.Sprintf("%s did not answer: %v", node, cause), Cause: cause}
}

// localAnswer encodes an answer of the host at once, since it must not keep the answer's memory.
type localAnswer struct {
	hold     func(bytes int) bool // see Options
	receiver op.Replier           // of a started call, or nil
	origin   origin.Origin
	encoded  chan []byte

	mu      sync.Mutex
	left    bool // nobody waits any more
	asked   int  // bytes that hold has got in all
	refused bool // by hold
}

// Reserve lets the replica ask before it loads the values.
func (l *localAnswer) Reserve(bytes int) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return !l.left && reserveAt(l.receiver, bytes) && l.reserveLocked(bytes)
}

func (l *localAnswer) reserveLocked(bytes int) bool {
	if l.hold == nil || bytes <= l.asked {
		return !l.refused
	}
	granted := l.hold(bytes - l.asked)
	l.asked = bytes
	l.refused = l.refused || !granted
	return !l.refused
}

func (l *localAnswer) Reply(res op.Result) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.left {
		return
	}
	size := res.Payload()
	reserved := res.Err != nil || l.reserveLocked(size)
	if !reserved {
		res, size = op.Fail(errNoMemory()), 0
	}
	size += 64 * (1 + len(res.Items)) // an estimate: growing step by step would copy large answers several times
	l.encoded <- res.AppendTo(make([]byte, 0, size))
}

func errNoMemory() *op.Error {
	return &op.Error{Kind: op.KindOutOfMemory, Message: "there is no memory for the answer"}
}

// Check lets the coordinator of a transaction ask its origin.
func (l *localAnswer) Check(a origin.Attempt) origin.Verdict { return origin.Check(l.origin, a) }

func (l *localAnswer) Left() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.left
}

// leave ends the wait. It returns the answer if there is one already.
func (l *localAnswer) leave() []byte {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.left = true
	select {
	case b := <-l.encoded:
		return b
	default:
		return nil
	}
}

// remoteNode is a node to which the host forwards requests. Two values for the same node are equal.
type remoteNode struct{ sibling }

// limit returns the context of an attempt. A read that waits starts again at each new leader, since the former one may be silent.
func (n remoteNode) limit(ctx context.Context, until time.Time, a *call) (context.Context, context.CancelFunc) {
	if !a.readOnly && until.Before(a.end) {
		return n.host.WhileLeading(ctx, n.id, a.group.id, until)
	}
	ctx, cancel := context.WithDeadline(ctx, until)
	if !a.waits() {
		return ctx, cancel
	}
	_, reign := n.host.Leader(a.table.groupSlots[a.group.id])
	stop := context.AfterFunc(reign, cancel)
	return ctx, func() {
		stop()
		cancel()
	}
}

func (n remoteNode) ask(ctx context.Context, until time.Time, a *call) (op.Result, error) {
	ctx, cancel := n.limit(ctx, until, a)
	defer cancel()
	res := n.host.Forward(ctx, n.id, a.takeRequest())
	switch {
	case res.Err == nil && a.opts.Hold != nil && !a.opts.Hold(res.Payload()): // the caller must not keep it while it waits
		return op.Fail(errNoMemory()), nil
	case res.Err == nil || res.Err.Node != n.id:
		return res, nil
	case ctx.Err() != nil && time.Now().Before(until):
		return op.Result{}, unanswered(a, n.id, ctx.Err())
	case !time.Now().Before(until): // this counts as silence even if the other node's timer was faster, or no attempt would get more time
		return op.Result{}, unanswered(a, n.id, context.DeadlineExceeded)
	}
	return op.Result{}, res.Err
}
