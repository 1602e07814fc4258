package migrate

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ringraft/ringraft/internal/redis/rdb"
	"github.com/ringraft/ringraft/internal/sys/tasks"
)

// This file copies one shard, and replays its replication stream. See follow.go for its place in a move.

// follower follows one server. Only one goroutine may use it.
type follower struct {
	coordinator *coordinator
	stream      *stream
	from        shard
	source      *keyspace
	journal     *journal

	status         reporter
	state          shardState // for the next publish
	upstream       upstream
	written        time.Time // when the last write of the source's clients was replayed
	claimed        bool      // the journal belongs to this follower
	librariesStale bool      // the source's libraries must be read again
}

func newFollower(co *coordinator, s *stream, from shard) *follower {
	f := &follower{coordinator: co, stream: s, from: from, journal: co.cluster.journal(s.journal), state: s.currentState()}
	f.journal.scope = from.scope
	f.journal.Phase = copying
	f.state.master = from
	f.state.caughtUp = 0
	f.status = reporter{Status: f.state.status, to: func(Status) { f.publish() }}
	return f
}

// run returns nil when the coordinator ends the move.
func (f *follower) run(ctx context.Context) (err error) {
	defer f.journal.close()
	f.source, err = f.from.openScoped(ctx)
	if err != nil {
		return err
	}
	defer f.source.close()
	if err := f.from.scope.checkDatabases(f.source.info); err != nil {
		return err
	}
	f.state.policy = f.source.info["maxmemory_policy"]
	if f.coordinator.hasBegun() {
		if err := f.claim(ctx); err != nil {
			return err
		}
	}
	f.publish()
	defer f.publish()
	return f.follow(ctx)
}

// publish passes the follower's state to the coordinator.
func (f *follower) publish() {
	f.state.status = f.status.Status
	f.state.copied = f.journal.stored.Phase == replaying
	f.state.busy = f.journal.Busy
	urgent := f.stream.setState(f.state)
	if urgent {
		f.coordinator.wake.Send()
	}
}

// publishOutage keeps the move from finishing while the source is away.
func (f *follower) publishOutage(cause error) {
	f.state.caughtUp = 0
	f.status.Phase = f.journal.Phase
	f.status.Doubt = fmt.Sprintf("it is not connected: %v", cause)
	f.publish()
}

// claim takes the shard's journal over, or creates it.
func (f *follower) claim(ctx context.Context) error {
	j := f.journal
	f.claimed = true
	return j.claim(ctx, func() error {
		j.Phase = cmp.Or(j.Phase, copying)
		j.Source = f.from.Address
		return f.coordinator.checkOwner(ctx)
	})
}

// hasFailedOver reports whether the copy is from another node of the shard. A Redis Cluster has then chosen this one's data.
func (f *follower) hasFailedOver() bool { return f.from.node != f.journal.Node }

// admit reads all data of the source, and returns when the cluster may load it. A new move waits for the data of all shards.
func (f *follower) admit(ctx context.Context, parts dataset) error {
	f.status.report(copying)
	inv := f.journal.cluster.newInventory()
	err := inv.addAll(ctx, parts)
	if err == nil {
		f.state.inventory = inv
		f.publish()
	}
	if err == nil && f.claimed {
		err = f.coordinator.checkInventories(ctx)
	}
	if err != nil {
		return fmt.Errorf("the cluster keeps its data: %w", err)
	}
	if f.claimed {
		return nil
	}
	select {
	case <-f.coordinator.begun:
		return f.claim(ctx)
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// discardCopy deletes this shard's earlier copy. No rule forbids that, since the source's keys come back.
func (f *follower) discardCopy(ctx context.Context) error {
	j := f.journal
	doomed, err := j.cluster.planReset(ctx, j.scope)
	if err != nil {
		return err
	}
	j.cluster.announce(doomed)
	return j.reset(ctx)
}

func (f *follower) connect(ctx context.Context) (r *replication, err error) {
	err = retry(ctx, func() (err error) {
		r, err = f.from.replicate(ctx, f.coordinator.PSYNC, f.journal.progress)
		if temporary(err) && ctx.Err() == nil {
			f.publishOutage(err)
		}
		return err
	})
	return r, err
}

func (f *follower) follow(ctx context.Context) error {
	j := f.journal
	copies := 0
	for !f.coordinator.Scan && !j.Scans {
		r, err := f.connect(ctx)
		if errors.Is(err, errNoPSYNC) && j.History == "" {
			j.cluster.note(err.Error())
			break
		}
		if err != nil {
			return fmt.Errorf("following %s from offset %d: %w; run the command again, with the new address after a failover", f.from.Address, j.Offset, err)
		}
		copies++
		if !r.full {
			copies = 0
		}
		err = f.session(ctx, r)
		r.close()
		if !temporary(err) || ctx.Err() != nil {
			return err
		}
		if j.Step != j.stored.Step { // the cluster is away, and the outcome is unknown
			return fmt.Errorf("%w; run the command again when the cluster is healthy", err)
		}
		if copies == 3 {
			return fmt.Errorf("%s has broken off three full copies (%w); raise its client-output-buffer-limit for replicas", f.from.Address, err)
		}
		j.cluster.note(fmt.Sprintf("the connection to %s is broken (%v); connecting again", f.from.Address, err))
		f.publishOutage(err)
		tasks.Pause(ctx, retryPause)
	}
	return f.followByScans(ctx)
}

func (f *follower) session(ctx context.Context, r *replication) error {
	j := f.journal
	if r.full {
		if err := f.copy(ctx, r); err != nil {
			return err
		}
	}
	j.Node = f.from.node
	j.History = r.history
	j.Phase = replaying
	j.Offset = r.offset
	j.DB = r.db
	f.librariesStale = true
	b := batch{end: j.Offset, db: j.DB}
	batches, failure := r.batches()
	for open := true; open; {
		if err := f.replay(ctx, b); err != nil {
			return err
		}
		r.acknowledge(j.Offset)
		if f.coordinator.ending.Load() {
			return nil
		}
		f.updateState(ctx)
		b.commands = nil
		select {
		case b, open = <-batches:
		case <-f.stream.wake:
		case <-time.After(beat):
		}
	}
	return *failure
}

func (f *follower) replay(ctx context.Context, b batch) error {
	if slices.ContainsFunc(b.commands, func(c command) bool { return !c.mayBeExpiry() }) {
		f.written = time.Now()
	}
	if slices.ContainsFunc(b.commands, func(c command) bool { return c.name() == "FUNCTION" }) {
		f.librariesStale = true
	}
	f.journal.Busy = time.Since(f.written) < 2*beat
	if f.journal.Busy {
		f.state.caughtUp = 0
		f.publish()
	}
	f.status.Commands += int64(len(b.commands))
	return f.journal.replay(ctx, b)
}

// mayBeExpiry reports whether a source sends such a command even without clients.
func (c command) mayBeExpiry() bool {
	return slices.Contains([]string{"DEL", "UNLINK", "HDEL"}, c.name())
}

// updateState measures the lag once in a beat, and after each batch if the move could finish.
func (f *follower) updateState(ctx context.Context) {
	j := f.journal
	request := f.coordinator.request.Load()
	mayFinish := request != 0 && !j.Busy
	if !mayFinish && !f.status.due() && f.status.Phase == replaying {
		return
	}
	f.source.info = nil // the replication id tells whether a restart has lost something
	replication, current := f.confirmSource(ctx, request != 0)
	if replication != nil {
		j.Lag = max(replication.number("master_repl_offset")-j.Offset, 0)
		f.status.LagBytes = j.Lag
	}
	switch {
	case !mayFinish || !current:
		f.state.caughtUp = 0
	case j.Lag == 0: // later lag from expiries does not undo it: many shards might never be without lag at the same time
		f.state.caughtUp = request
	}
	f.status.report(replaying)
	f.publish()
}

// confirmSource returns the source's INFO, or nil, and whether the source is current. The status says why it is not.
func (f *follower) confirmSource(ctx context.Context, finishing bool) (replication info, current bool) {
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
		err = cmp.Or(f.upstream.confirm(replication, finishing), f.refreshLibraries(ctx))
	}
	f.status.Doubt = ""
	if err != nil {
		f.status.Doubt = err.Error()
	}
	return replication, err == nil
}

// refreshLibraries reads the libraries of a source that shares the cluster, if they may have changed.
func (f *follower) refreshLibraries(ctx context.Context) error {
	if !f.librariesStale || f.from.scope.isWhole() {
		return nil
	}
	texts, err := f.source.libraries(ctx)
	if err != nil {
		return fmt.Errorf("its functions cannot be read: %w", err)
	}
	f.librariesStale = false
	return f.putLibraries(ctx, texts)
}

// putLibraries leaves the source's libraries for the coordinator to store.
func (f *follower) putLibraries(_ context.Context, texts []string) error {
	f.state.libraries = texts
	f.state.librariesKnown = true
	return nil
}

// copy replaces the shard's keys by the source's dump. It keeps a whole copy if the source has another history: that may be empty.
func (f *follower) copy(ctx context.Context, r *replication) error {
	j := f.journal
	if j.Phase != copying {
		if r.history != j.History && !f.hasFailedOver() {
			return fmt.Errorf("the cluster has the data up to offset %d, and cannot resume: %s %w", j.Offset, f.from.Address, errRestarted)
		}
		j.cluster.note(fmt.Sprintf("%s no longer has the commands from offset %d on, so all is copied again from it; a larger repl-backlog-size avoids that",
			f.from.Address, j.Offset))
	}
	mayHaveKeys := f.claimed
	if err := f.admit(ctx, j.scope.mapParts(r.previewDump)); err != nil {
		return err
	}
	select {
	case f.coordinator.loads <- struct{}{}:
		defer func() { <-f.coordinator.loads }()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	j.Phase = copying
	j.History = r.history
	if err := j.commit(ctx); err != nil {
		return err
	}
	f.publish()
	if mayHaveKeys {
		if err := f.discardCopy(ctx); err != nil {
			return err
		}
	}
	return r.readDump(func(in *bufio.Reader) (int, error) { return j.loadDump(ctx, in, f.preparePart) })
}

// preparePart holds the deadlines of a part, counts it, and reports whether to store it.
func (f *follower) preparePart(p *rdb.Part) bool {
	if p.Type == rdb.Library {
		return f.from.scope.isWhole()
	}
	f.journal.holdPart(p)
	if p.From == 0 {
		f.status.Keys++
	}
	f.status.report(copying)
	return true
}
