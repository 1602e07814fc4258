package migrate

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ringraft/ringraft/internal/rdb"
	"github.com/ringraft/ringraft/internal/tasks"
)

// beat is how often a follower stores and reports its progress at least.
const beat = 500 * time.Millisecond

// Status is how far a copy has come.
type Status struct {
	Phase    string `json:"phase"`     // copying or following
	Keys     int64  `json:"keys"`      // copied by this process
	Commands int64  `json:"commands"`  // replayed by this process
	LagBytes int64  `json:"lag_bytes"` // of commands that wait
	LagKeys  int64  `json:"lag_keys"`  // that wait, without PSYNC
	// Doubt says why the source may lack writes of its clients.
	Doubt string `json:"doubt,omitempty"`
}

// reporter passes a status on, once in a beat.
type reporter struct {
	Status
	to   func(Status)
	last time.Time
}

func (r *reporter) due() bool { return time.Since(r.last) >= beat }

func (r *reporter) report(phase string) {
	if r.due() || phase != r.Phase {
		r.Phase, r.last = phase, time.Now()
		r.to(r.Status)
	}
}

// Follow copies a server into a cluster, and then repeats its writes until [Finish] is called. It resumes where an earlier process has
// stopped.
type Follow struct {
	From    Server
	Replace bool   // delete the cluster's keys, and begin again
	Scan    bool   // do not try PSYNC
	PSYNC   string // the name of that command
	Report  func(Status)
}

// follower is a run of a Follow.
type follower struct {
	Follow
	status   reporter
	journal  *journal
	source   *keyspace
	written  time.Time // when the last write of the source's clients was replayed
	upstream upstream
	claimed  bool // the journal belongs to this run
}

// Run returns nil when the cluster has all of the source's data.
func (f Follow) Run(ctx context.Context, c *Cluster) error {
	source, err := f.From.openWhole(ctx)
	if err != nil {
		return err
	}
	defer source.close()
	run := &follower{Follow: f, status: reporter{to: f.Report}, journal: c.journal(journalName), source: source}
	defer run.journal.close()
	if err := run.prepare(ctx, c); err != nil {
		return err
	}
	return run.journal.noteFailure(ctx, run.follow(ctx, c))
}

// prepare takes over an earlier move. For a new one, it only checks the cluster, which stays as it is until begin.
func (f *follower) prepare(ctx context.Context, c *Cluster) error {
	j := f.journal
	if err := j.load(ctx); err != nil {
		return err
	}
	if f.Replace || j.History == "" && j.Phase != complete {
		j.progress = progress{Step: j.Step, Phase: copying}
		_, err := f.planDeletion(ctx, c)
		return err
	}
	f.claimed = true
	return j.claim(ctx, func() error {
		switch {
		case j.Phase == complete:
			return errors.New("the cluster has all data; run ringraft migrate finish again")
		case j.History == "":
			return errTakenOver
		}
		return j.failure()
	})
}

// planDeletion returns an error if a new move may not delete the cluster's data.
func (f *follower) planDeletion(ctx context.Context, c *Cluster) (deletion, error) {
	if f.Replace {
		return c.planReplace(ctx)
	}
	doomed, err := c.planReset(ctx)
	if err == nil && !doomed.isEmpty() {
		err = fmt.Errorf("the cluster is not empty: it has %v; add --replace to delete them", doomed)
	}
	return doomed, err
}

// inspect reads all data of the source, and returns why the cluster could not load it.
func (f *follower) inspect(ctx context.Context, parts dataset) error {
	f.status.report(copying)
	inv := f.journal.cluster.newInventory()
	err := inv.addAll(ctx, parts)
	if err == nil {
		err = inv.check(ctx)
	}
	if err != nil {
		return fmt.Errorf("the cluster keeps its data: %w", err)
	}
	return nil
}

// begin empties the cluster, and starts a new journal.
func (f *follower) begin(ctx context.Context, history string) error {
	j := f.journal
	doomed, err := f.planDeletion(ctx, j.cluster)
	if err != nil {
		return err
	}
	if f.Replace {
		if err := j.replace(ctx, doomed); err != nil {
			return err
		}
	}
	f.claimed = true
	first := progress{Source: f.From.Address, Phase: copying, History: history, Scans: j.Scans}
	return j.claim(ctx, func() error {
		j.progress = first
		return j.adoptPolicy(ctx, f.source.info)
	})
}

// discardCopy deletes this move's earlier copy. No rule forbids that, since the source's keys come back.
func (f *follower) discardCopy(ctx context.Context, history string) error {
	j := f.journal
	doomed, err := j.cluster.planReset(ctx)
	if err != nil {
		return err
	}
	j.cluster.announce(doomed)
	j.Phase = copying
	j.History = history
	if err := j.commit(ctx); err != nil {
		return err
	}
	return j.reset(ctx)
}

func (f *follower) follow(ctx context.Context, c *Cluster) error {
	j, copies := f.journal, 0
	for !f.Scan && !j.Scans {
		var r *replication
		err := retry(ctx, func() (err error) {
			r, err = f.From.replicate(ctx, f.PSYNC, j.progress)
			return err
		})
		if errors.Is(err, errNoPSYNC) && j.History == "" {
			c.note(err.Error())
			break
		} else if err != nil {
			return fmt.Errorf("following %s from offset %d: %w; run the command again, with the new address after a failover", f.From.Address, j.Offset, err)
		}
		if copies++; !r.full {
			copies = 0
		}
		err = f.session(ctx, r)
		if r.close(); !temporary(err) || ctx.Err() != nil {
			return err
		}
		if j.Step != j.stored.Step { // the cluster is away, and the outcome is unknown
			return fmt.Errorf("%w; run the command again when the cluster is healthy", err)
		}
		if copies == 3 {
			return fmt.Errorf("%s has broken off three full copies (%w); raise its client-output-buffer-limit for replicas", f.From.Address, err)
		}
		c.note(fmt.Sprintf("the connection to %s is broken (%v); connecting again", f.From.Address, err))
		tasks.Pause(ctx, retryPause)
	}
	return f.followByScans(ctx, c)
}

func (f *follower) session(ctx context.Context, r *replication) error {
	j := f.journal
	if r.full {
		if err := f.copy(ctx, r); err != nil {
			return err
		}
	}
	j.Source, j.History, j.Phase, j.Offset, j.DB = f.From.Address, r.history, replaying, r.offset, r.db
	batches, failure := r.batches()
	for b, ok := (batch{end: j.Offset, db: j.DB}), true; ok; {
		if slices.ContainsFunc(b.commands, func(c command) bool { return !slices.Contains([]string{"DEL", "UNLINK", "HDEL"}, c.name()) }) { // keys still expire
			f.written = time.Now()
		}
		j.Busy = time.Since(f.written) < 2*beat
		if err := j.replay(ctx, b); err != nil {
			return err
		}
		r.acknowledge(j.Offset)
		if f.status.Commands += int64(len(b.commands)); f.status.due() || j.finish && !j.Busy {
			if f.measureLag(ctx) && j.finish && !j.Busy {
				return f.end(ctx)
			}
		}
		select {
		case b, ok = <-batches:
		case <-time.After(beat):
			b.commands = nil
		}
	}
	return *failure
}

// measureLag reports the status, and whether the cluster is known to have all writes of the source's clients.
func (f *follower) measureLag(ctx context.Context) (none bool) {
	f.source.info = nil // the replication id tells whether a restart has lost something
	replication, current := f.confirmSource(ctx)
	if replication != nil {
		f.status.LagBytes = max(replication.number("master_repl_offset")-f.journal.Offset, 0)
	}
	f.status.report(replaying)
	return current && f.status.LagBytes == 0
}

// confirmSource returns the source's INFO, or nil, and whether the source is current. The status and the progress say why it is not.
func (f *follower) confirmSource(ctx context.Context) (replication info, current bool) {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	j := f.journal
	replication, err := f.source.replication(ctx)
	switch id := replication["master_replid"]; {
	case err != nil:
		replication = nil
		err = fmt.Errorf("it does not answer INFO: %w", err)
	case !j.Scans && id != "" && id != j.History:
		err = errors.New("it has restarted or failed over")
	default:
		err = f.upstream.confirm(replication, j.finish)
	}
	j.Doubt = ""
	if err != nil {
		j.Doubt = err.Error()
	}
	f.status.Doubt = j.Doubt
	return replication, err == nil
}

func (f *follower) end(ctx context.Context) error {
	if err := f.journal.cluster.checkEvictions(ctx, 0); err != nil {
		return err
	}
	f.journal.Phase = complete
	return f.journal.commit(ctx)
}

// copy replaces the cluster's keys by the source's dump. It keeps a whole copy if the source has another history: that may be empty.
func (f *follower) copy(ctx context.Context, r *replication) error {
	j := f.journal
	if j.Phase != copying {
		if r.history != j.History {
			return fmt.Errorf("the cluster has the data up to offset %d, and cannot resume: %s %w", j.Offset, f.From.Address, errRestarted)
		}
		j.cluster.note(fmt.Sprintf("the source no longer has the commands from offset %d on, so all is copied again; a larger repl-backlog-size avoids that", j.Offset))
	}
	if err := f.inspect(ctx, r.previewDump); err != nil {
		return err
	}
	makeRoom := f.begin
	if f.claimed {
		makeRoom = f.discardCopy
	}
	if err := makeRoom(ctx, r.history); err != nil {
		return err
	}
	return r.readDump(func(in *bufio.Reader) (int, error) {
		return j.cluster.loadDump(ctx, in, func(p *rdb.Part) bool {
			if j.holdPart(p); p.From == 0 && p.Type != rdb.Library {
				f.status.Keys++
			}
			f.status.report(copying)
			return true
		})
	})
}
