package pipeline

import (
	"slices"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/server/resp/internal/command"
	"github.com/ringraft/ringraft/server/resp/internal/exec"
	"github.com/ringraft/ringraft/server/resp/internal/stats"
	"github.com/ringraft/ringraft/server/resp/internal/waiting"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
	"github.com/ringraft/ringraft/transport/caller"
)

// This file gives units to the executor. Another goroutine may run them, several times, while the connection's goroutine waits.

// errWouldBlock takes back a blocking command that has found nothing.
const errWouldBlock = wire.Error("ERR the command would block")

// job is units in one transaction. Each can fail by itself.
type job struct {
	pipeline *Pipeline
	units    []*unit
	runs     []unitRun // the last one of each unit
	proto    int       // at the beginning: HELLO in a transaction changes it
	out      wire.Reply
	handsOff bool // pushes serve blocked clients
}

// unitRun is what a run of a unit has produced. It counts only after the commit.
type unitRun struct {
	start, end int // of the reply in job.out
	wrote      bool
	wouldBlock bool
	dropped    bool // the node could not run it now
	delivery   []byte
	reads      stats.Reads
	calls      stats.ScriptCalls
	guests     int      // blocked clients that it has served
	unserved   [][]byte // keys at which blocked clients must try by themselves
}

// runJob commits the first members, at least one.
func (p *Pipeline) runJob(members []*unit) {
	b := p.batch
	j := &job{pipeline: p, units: members, runs: make([]unitRun, len(members)), proto: p.session.Proto(), handsOff: b.singly == 0}
	j.out = p.NewReply(j.proto)
	j.out.MaySpool = true
	if members[0].kind == write {
		b.singly = max(b.singly-1, 0)
	}
	p.beginTracking(members)
	p.takeStages()
	description := j.describe()
	if j.handsOff { // otherwise a commit of these units was refused already
		ended := p.forward(members, description)
		if ended {
			return
		}
	}
	done, err := p.submit(description, &j.out)
	j.out.Memory.Set(0)
	defer j.out.Release()
	j.units = j.units[:done]
	switch {
	case err == nil:
		j.succeed()
	case err.Is(op.ErrRefused) && j.mayRunSingly():
		b.singly = done
	case err.Is(op.ErrUnavailable) && members[0].blocks:
		members[0].kind = barrier // it keeps waiting, because an error would end the worker of a job library
	default:
		j.fail(err)
	}
}

func (j *job) describe() *exec.Job {
	first := j.units[0]
	d := &exec.Job{Units: len(j.units), Run: j.run, ReadOnly: first.kind == read, Long: first.long, LargeAnswer: first.largeReply}
	arguments := 0
	for _, u := range j.units {
		arguments += min(len(u.Args), usualKeys)
	}
	d.Keys = make([][]byte, 0, arguments)
	d.ReadsNothingElse = true
	for _, u := range j.units {
		d.RequestBytes += u.size
		known := len(d.Keys)
		d.Keys = u.appendKeys(d.Keys)
		switch u.readSet() {
		case readsItsRecords:
			d.Reads = append(d.Reads, d.Keys[known:]...)
		case readsAnything:
			d.ReadsNothingElse = false
		}
		d.MayBeLong = d.MayBeLong || u.flags&command.Script != 0
	}
	available := j.pipeline.session.Options.Level == op.Available
	d.MayBeStale = available && d.ReadOnly && !d.MayBeLong && first.transaction == nil
	d.MayBeLong = d.MayBeLong || first.flags&command.MayBeLong != 0
	return d
}

// submit lets the executor run a job for this connection, which writes r. It returns as exec.Executor.Do does.
func (p *Pipeline) submit(j *exec.Job, r *wire.Reply) (done int, err *op.Error) {
	j.User = p.session.User()
	j.Publisher = p.publisher
	j.Seen = p.session.Options.Seen
	j.Level = p.session.Options.Level
	j.NoTouch = p.session.Options.NoTouch
	j.Memory = p.session.Account
	if p.tracked != nil {
		j.Observe = p.tracked.Note
	}
	shortage := p.withMemory(func() exec.Need {
		ctx, cancel := p.session.Time.For(j.Long || j.MayBeLong)
		defer cancel()
		done, err = p.front.Executor.Do(ctx, j)
		p.tx = nil
		if err != exec.ErrMemory {
			return exec.Need{}
		}
		r.Release()
		return j.Need
	})
	if shortage != nil {
		return done, wire.ShortageError(shortage)
	}
	return done, err
}

// run executes a unit, and reports whether the next one may follow in the same commit.
func (j *job) run(t *exec.Tx, i int) (more bool) {
	p := j.pipeline
	u := j.units[i]
	var run unitRun
	if i > 0 {
		run.start = j.runs[i-1].end
		run.unserved = slices.Clip(j.runs[i-1].unserved)
	}
	j.out.Truncate(run.start)
	j.out.Proto = j.proto
	writes := t.WriteSet().Count()
	p.running = u
	tx := p.newTx(t)
	err := runAtomically(tx, &j.out, func() error { return u.execute(tx, &j.out) })
	if err != nil {
		j.out.Fail(err.Error())
	} else if u.pushes() && j.handsOff {
		run.handOff(t, p.front.Queues)
	}
	run.end = len(j.out.B)
	run.wrote = t.WriteSet().Count() != writes
	run.wouldBlock = err == errWouldBlock
	run.dropped = err != nil && wire.IsOutage(err) || tx.Unavailable()
	run.delivery = tx.Delivery
	run.reads = tx.Reads
	run.calls = tx.ScriptCalls
	j.runs[i] = run
	if run.wouldBlock || run.dropped || run.end >= batchBytes || j.out.Spools() || i+1 == len(j.units) {
		return false
	}
	return j.units[i+1].mayFollow(run.unserved)
}

// mayFollow reports whether the unit may run before the blocked clients at some keys have tried.
func (u *unit) mayFollow(unserved [][]byte) bool { return u.pushes() || !u.mayUse(unserved) }

// newTx returns t for the running unit.
func (p *Pipeline) newTx(t *exec.Tx) *command.Tx {
	p.tx = t
	tx := command.NewTx(t, p.client)
	if p.running.delivers {
		tx.Deliver = p.front.Deliveries.Pop
	}
	return tx
}

func (u *unit) execute(tx *command.Tx, r *wire.Reply) error {
	if u.transaction != nil {
		return u.transaction.Run(tx, r)
	}
	start := len(r.B)
	err := tx.Execute(u.Request, r)
	if err == nil && u.blocks && wire.IsNull(r.B[start:]) {
		return errWouldBlock
	}
	return err
}

// runAtomically calls body, which appends to r. If it fails, its writes and its part of r are dropped.
func runAtomically(tx *command.Tx, r *wire.Reply, body func() error) error {
	before := tx.Savepoint()
	start := len(r.B)
	err := body()
	if err == nil && r.Over {
		err = r.Overflow()
		if start > 0 { // it may fit without the replies before it
			tx.Alone()
		}
	}
	if err != nil {
		tx.Rollback(before)
		tx.Delivery = nil
		r.Truncate(start)
		r.Over = false
	}
	return err
}

func (run *unitRun) handOff(t *exec.Tx, queues *waiting.Queues) {
	if !queues.Any() {
		return
	}
	guests, unserved := queues.HandOff(t)
	run.guests = guests
	for _, key := range unserved {
		if !containsKey(run.unserved, key) {
			run.unserved = append(run.unserved, key)
		}
	}
}

// mayRunSingly reports whether the first unit could succeed without the others, or as a direct operation.
func (j *job) mayRunSingly() bool {
	first := j.units[0]
	return j.handsOff && first.kind == write && (len(j.runs) > 1 || first.op != nil || j.runs[0].guests > 0)
}

func (j *job) succeed() {
	p := j.pipeline
	stages := p.takeStages()
	for i, u := range j.units {
		run := &j.runs[i]
		if run.wouldBlock {
			u.kind = barrier
			continue
		}
		u.stages = stages
		u.reads = run.reads
		u.scriptCalls = run.calls
		u.delivery = run.delivery
		u.setReply(slices.Clip(j.out.B[run.start:run.end]), p.session.Account)
		u.dropped = run.dropped
		if i == len(j.units)-1 {
			j.out.Truncate(run.end)
			u.spooled = j.out.TakeSpooled(run.start)
		}
	}
	for _, key := range j.runs[len(j.units)-1].unserved {
		p.notePush(key)
	}
}

func (j *job) fail(err *op.Error) {
	for i, u := range j.units {
		if u.kind == message && j.pipeline.ordersByGroup() && !err.Is(op.ErrUnknownOutcome) {
			continue // it belongs to no group, and is sent by itself
		}
		if j.runs[i].wrote {
			u.failWith(wire.ErrorOf(err))
		} else {
			u.failWith(wire.ErrorOf(errorOfRead(err)))
		}
		j.pipeline.noteReply(u)
	}
}

// takeStages returns where the time of the connection's commits went since the last call.
func (p *Pipeline) takeStages() clusterop.Stages { return stagesOf(p.session.Options.Seen) }

func stagesOf(seen *caller.Seen) clusterop.Stages {
	log, apply := seen.Spent()
	return clusterop.Stages{Log: log.Microseconds(), Apply: apply.Microseconds()}
}
