package pipeline

import (
	"slices"
	"time"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/sys/reuse"
	"github.com/ringraft/ringraft/internal/sys/usage"
	"github.com/ringraft/ringraft/server/resp/internal/command"
	"github.com/ringraft/ringraft/server/resp/internal/pause"
	"github.com/ringraft/ringraft/server/resp/internal/stats"
)

// LookUp answers the reads at the beginning of unparsed input, without making units of them. It returns their size in bytes, which may be
// 0. The reads are valid until the pipeline's next call.
func (p *Pipeline) LookUp(input []byte) (size int, answered []BurstRead) {
	s := p.session
	waits := p.Pending() || len(p.pushed) > 0 || p.halt.dropped
	special := s.InMulti() || s.Muted() || s.Tracking != nil && s.Tracking.Caching
	if waits || special || !p.burst.possible() {
		return 0, nil
	}
	return p.inputReads.answerFirst(input)
}

// EndsBefore reports whether the batch should run before the unparsed input, because that has only reads. Behind the commit, LookUp answers
// them without units. At a follower they become units, so that those of written keys can join the commit.
func (p *Pipeline) EndsBefore(input []byte) bool {
	if p.batch == nil || len(input) == 0 || !p.burst.possible() {
		return false
	}
	last := &p.batch.units[len(p.batch.units)-1]
	if last.kind != write || last.op == nil || !p.inputReads.scanner.hasOnlyReads(input) {
		return false
	}
	m := p.front.Cluster.Map()
	return p.front.Leader.Leads(m.Owner(m.SlotOf(last.Key())))
}

// inputReads fills a burst from a connection's input. It checks and counts the commands, as package resp and results.go do for units.
type inputReads struct {
	*burst
	client  Client
	scanner scanner

	ends     []int           // of each read in the input
	admitted []*command.Spec // in this burst
	recorded command.Request // memory for recordLargest
	bursts   int
	bypass   int // how many of the next reads are not tried, see refresh
}

func (in *inputReads) init(b *burst, client Client) {
	in.burst = b
	in.client = client
	in.scanner.catalog = b.front.Catalog
}

func (in *inputReads) answerFirst(input []byte) (size int, answered []BurstRead) {
	if in.bypass > 0 {
		in.bypass--
		return 0, nil
	}
	in.collect(input)
	defer in.release()
	if len(in.reads) == 0 {
		return 0, nil
	}
	in.bind() // before refresh: a split in between must stop the lookups
	current := in.level() != op.Linearizable || in.refresh()
	if !current {
		return 0, nil
	}
	answered = in.runAndCount()
	in.session.Account.EndRequest()
	if len(answered) == 0 {
		return 0, nil
	}
	last := len(answered) - 1
	in.session.LastCommand.Store(answered[last].Spec)
	return in.ends[last], answered
}

// collect adds the first reads to the burst. It stops at one that may have to wait or be refused.
func (in *inputReads) collect(input []byte) {
	in.reset()
	in.scanner.reset(in.session.DB())
	in.ends = reuse.Empty(in.ends)
	in.admitted = reuse.Empty(in.admitted)
	cached := in.session.Tracking != nil && in.session.Tracking.Keeps()
	for at := 0; at < len(input); {
		cmd, args, size := in.scanner.next(input[at:])
		added := cmd != nil && in.admit(cmd) && in.mayRead(cmd.Lookup.Keys(args)) && in.add(cmd, args, cached)
		if !added {
			return
		}
		at += size
		in.ends = append(in.ends, at)
	}
}

// admit runs the checks that do not depend on the arguments, once for each burst.
func (in *inputReads) admit(cmd *command.Spec) (admitted bool) {
	if slices.Contains(in.admitted, cmd) {
		return true
	}
	user := in.session.User()
	limited := !user.MayAll() && user.Rationed() // its commands are admitted one by one
	if limited || in.front.Pause.Mode() == pause.All {
		return false
	}
	admitted = in.client.Admits(cmd) && in.session.User() == user // the check may have logged in another user
	if admitted {
		in.admitted = append(in.admitted, cmd)
	}
	return admitted
}

func (in *inputReads) mayRead(keys [][]byte) bool {
	if len(keys) > 1 && (in.session.ClusterPort || in.level() == op.Linearizable) { // they need one slot, or one instant
		return false
	}
	user := in.session.User()
	if !user.MayAll() && slices.ContainsFunc(keys, func(key []byte) bool { return !user.Reads(key) }) {
		return false
	}
	return !in.session.ClusterPort || in.client.ServesReads(keys[0])
}

// refresh lets the lookups show the latest values without a lease. If this node's replica is behind, it is faster to ask the leader for
// the values, so the next reads do that.
func (in *inputReads) refresh() (current bool) {
	if in.session.Options.Level == op.Available { // it must not wait for a leader
		return false
	}
	in.replies.Send()
	current = in.front.Node.Refresh(in.session.Time.Connection(), in.asked)
	if !current {
		in.bypass = 16 * len(in.asked)
	}
	return current
}

// runAndCount reads the clock only for a sample of the bursts, and for those that may belong in the slow log.
func (in *inputReads) runAndCount() (answered []BurstRead) {
	in.bursts++
	sampled := in.bursts%usage.Measured == 0
	if !sampled && !slices.ContainsFunc(in.admitted, mayBeSlow) {
		answered = in.run()
		in.count(answered, 0)
		return answered
	}
	begun := in.client.Uptime()
	answered = in.run()
	ended := in.client.Uptime()
	in.recordLargest(answered, begun, ended)
	var took time.Duration
	if sampled {
		took = max(ended-begun, 1)
	}
	in.count(answered, took)
	return answered
}

func mayBeSlow(cmd *command.Spec) bool { return !cmd.Has(command.Fast) }

// recordLargest gives the time of a burst to its slow command with the largest reply.
func (in *inputReads) recordLargest(answered []BurstRead, begun, ended time.Duration) {
	var largest *BurstRead
	for i := range answered {
		r := &answered[i]
		if mayBeSlow(r.Spec) && (largest == nil || r.size > largest.size) {
			largest = r
		}
	}
	if largest != nil {
		in.recorded = command.Request{Spec: largest.Spec, Args: largest.Args, DB: in.session.DB(), Begun: begun}
		in.client.Record(&in.recorded, nil, largest.size, stats.Alone(ended-begun))
	}
}

// count gives each read the same part of a burst's time. That is 0 unless the burst is in the sample.
func (in *inputReads) count(answered []BurstRead, took time.Duration) {
	for _, cmd := range in.admitted {
		var outcome stats.Outcome
		for i := range answered {
			r := &answered[i]
			if r.Spec == cmd {
				outcome.Burst++
				outcome.Hits += r.Hits
				outcome.Misses += r.Misses
			}
		}
		if outcome.Burst == 0 {
			continue
		}
		if took > 0 {
			outcome.BurstBegun = time.Now().Add(-took * time.Duration(outcome.Burst) / time.Duration(len(answered)))
		}
		in.session.Stats.Count(cmd.Usage, &outcome)
	}
}
