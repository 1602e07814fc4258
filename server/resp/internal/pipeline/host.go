package pipeline

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/memory/budget"
	"github.com/ringraft/ringraft/internal/net/origin"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/server/resp/internal/command"
	"github.com/ringraft/ringraft/server/resp/internal/exec"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
	"github.com/ringraft/ringraft/transport/caller"
)

// This file runs the jobs that other nodes forward. They share commits with those of this node's clients. The sender has admitted the
// commands, and counts them.

// maxHostedJobs is how many forwarded jobs a node runs at once. shard.MaxWaitingCalls has room for them.
const maxHostedJobs = 4096

// RemoteClient is a client of another node.
type RemoteClient interface {
	command.Client
	// Lacks reports whether a command since the last call needed something that only the client's own node has.
	Lacks() bool
}

// Host runs forwarded jobs. All exported fields but Memory are required.
type Host struct {
	Front     *Front
	Users     *access.Directory
	Memory    *budget.Budget
	NewClient func(user *access.User, memory *budget.Account) RemoteClient
	Timeout   time.Duration // until the last run of a job ends

	running atomic.Int64
}

// Handle answers a forwarded job, which comes without its JobMark.
func (h *Host) Handle(ctx context.Context, message []byte) ([]byte, error) {
	running := h.running.Add(1)
	defer h.running.Add(-1)
	if running > maxHostedJobs {
		return op.EncodeDetail(jobAnswer{}), nil
	}
	j := &hostedJob{front: h.Front}
	if err := op.DecodeDetail(message, &j.forwardedJob); err != nil {
		return nil, err
	}
	if len(j.Units) == 0 || op.KindOf(j.Receipt.Key) != op.ReceiptKind {
		return nil, errMalformedJob
	}
	user := h.Users.Recognized(h.Users.Anybody(), func() string { return j.User }).ForRedis()
	if !h.accepts(j, user) {
		return op.EncodeDetail(jobAnswer{}), nil
	}

	ctx = origin.With(ctx, origin.Until(time.Now().Add(origin.RemoteTime)))
	ctx, cancel := context.WithTimeout(ctx, h.Timeout)
	defer cancel()
	j.memory = h.Memory.Open(func(string) { cancel() })
	defer j.memory.Close()
	j.memory.Add(int64(len(message)))
	j.client = h.NewClient(user, j.memory)
	return op.EncodeDetail(j.commit(ctx)), nil
}

func (h *Host) accepts(j *hostedJob, user *access.User) bool {
	m := h.Front.Cluster.Map()
	knowsUser := m.Epoch >= j.Epoch && user.Name() == j.User && isPortable(m, user)
	return knowsUser && h.Front.Replicas.Applied(j.Group) > 0
}

// hostedJob is the counterpart of a job, without a connection.
type hostedJob struct {
	forwardedJob
	front  *Front
	client RemoteClient
	memory *budget.Account
	units  []*unit

	// Of the last run.
	receipt  []byte // the header, and the results so far
	unserved [][]byte
}

func (j *hostedJob) commit(ctx context.Context) (answer jobAnswer) {
	seen := new(caller.Seen)
	d := &exec.Job{Units: len(j.Units), Run: j.run, ReadOnly: j.Units[0].ReadOnly, User: j.client.User(), Seen: seen, Memory: j.memory, Level: j.Level, NoTouch: j.NoTouch}
	d.Publisher = j.Publisher
	for _, forwarded := range j.Units {
		u, known := j.front.unitOf(forwarded)
		if !known {
			return answer
		}
		j.units = append(j.units, u)
		d.Keys = u.appendKeys(d.Keys)
	}
	if err := j.loadFunctions(ctx); err != nil {
		return answer
	}
	done, err := j.front.Executor.Do(ctx, d)
	if err != nil {
		return jobAnswer{Unknown: err.Is(op.ErrUnknownOutcome)}
	}
	for _, u := range j.units[:done] {
		j.front.Stats.CountScripts(u.scriptCalls)
	}
	answer.Results = j.receipt[len(j.Receipt.Header()):]
	answer.Stages = stagesOf(seen)
	answer.Seen = map[uint64]uint64{}
	for _, g := range j.front.Cluster.Map().Groups {
		if index := seen.Newest(g.ID); index != 0 {
			answer.Seen[g.ID] = index
		}
	}
	return answer
}

// loadFunctions lets the client fetch the libraries, so that no shared run waits for them.
func (j *hostedJob) loadFunctions(ctx context.Context) error {
	for _, u := range j.units {
		for q := range u.commands {
			if q.Program == command.FunctionName {
				_, err := j.client.Function(ctx, string(q.Args[0]))
				return err
			}
		}
	}
	return nil
}

// run executes a unit, and reports whether the next one may follow in the same commit.
func (j *hostedJob) run(t *exec.Tx, i int) (more bool) {
	if i == 0 {
		j.receipt = j.Receipt.Header()
		j.unserved = nil
	}
	t.Forwarding().Confine(j.Group)
	writes := t.WriteSet().Count()
	result := j.execute(t, j.units[i])
	j.receipt = result.appendTo(j.receipt)
	t.Memory().Hold(2 * len(result.Reply)) // the answer has a copy
	if t.WriteSet().Count() != writes {
		t.Forwarding().PutReceipt(j.Receipt, j.receipt)
	}
	if i+1 == len(j.units) || len(j.receipt) > exec.MaxReceipt*3/4 {
		return false
	}
	return j.units[i+1].mayFollow(j.unserved)
}

func (j *hostedJob) execute(t *exec.Tx, u *unit) unitResult {
	before := t.Savepoint()
	tx := command.NewTx(t, j.client)
	r := j.client.NewReply(j.Proto)
	defer r.Memory.Set(0)
	err := runAtomically(tx, &r, func() error { return u.execute(tx, &r) })
	if err != nil {
		r.Fail(err.Error())
	}
	u.scriptCalls = tx.ScriptCalls
	result := unitResult{Reply: r.B, Hits: tx.Reads.Hits, Misses: tx.Reads.Misses, Channels: t.Messages().Delegate(before)}

	lacks := j.client.Lacks()
	dropped := err != nil && wire.IsOutage(err) || tx.Unavailable() || t.Context().Err() != nil
	overtakes := j.Backlogged && len(result.Channels) > 0
	if lacks || dropped || overtakes || len(r.B) > maxForwardedBytes {
		t.Forwarding().Decline()
		return unitResult{}
	}
	if u.transaction != nil {
		result.Failures = u.transaction.Failures
	}
	if j.Tracked {
		result.Written = t.WriteSet().Keys()
	}
	if err == nil && u.pushes() {
		run := unitRun{unserved: slices.Clip(j.unserved)}
		run.handOff(t, j.front.Queues)
		result.Unserved = run.unserved[len(j.unserved):]
		j.unserved = run.unserved
	}
	return result
}
