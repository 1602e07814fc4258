package pipeline

import (
	"slices"

	"github.com/ringraft/ringraft/internal/memory/budget"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/sys/reuse"
	"github.com/ringraft/ringraft/server/resp/internal/command"
	"github.com/ringraft/ringraft/server/resp/internal/stats"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
	"github.com/ringraft/ringraft/transport/readbatch"
)

// A read of a group without a replica here takes the reads behind it into one read batch, up to the next write or barrier. Like a burst,
// that never refuses a command: it leaves that one to the other ways of reads.go. See docs/decisions/0120-read-batches.md.

// remoteReads is the read batch of the running step.
type remoteReads struct {
	batch *readbatch.Batch // or nil
	units []*unit          // by command
}

func (f *Front) lacksReplicaOf(key []byte) bool {
	m := f.Cluster.Map()
	return f.Replicas.Applied(m.GroupOf(m.SlotOf(key))) == 0
}

func (p *Pipeline) beginsReadBatch(u *unit) bool {
	if p.front.ReadBatches == nil || !u.fitsReadBatch() || !slices.ContainsFunc(u.Lookup.Keys(u.Args), p.front.lacksReplicaOf) {
		return false
	}
	level := p.burst.level()
	return (level == op.Fresh || level == op.Local) && p.burst.possible()
}

func (u *unit) fitsReadBatch() bool {
	return u.fitsBurst() && !u.declined && u.lacks == 0 && (u.op != nil || u.Lookup.HasManyKeys())
}

func (p *Pipeline) startReadBatch(units []unit) (started bool) {
	if !p.beginsReadBatch(&units[0]) {
		return false
	}
	r := &p.batch.remote
	r.batch = p.front.ReadBatches.NewBatch()
	for i := range units {
		u := &units[i]
		if u.done {
			continue
		}
		added := u.fitsReadBatch() && p.addToReadBatch(u)
		if !added {
			break
		}
		r.units = append(r.units, u)
	}
	if len(r.units) == 0 {
		r.close()
		return false
	}
	p.beginTracking(nil)
	p.inFlight.add()
	r.batch.Prepare(p.inFlight.done)
	p.sendReads(r.batch)
	return true
}

func (p *Pipeline) addToReadBatch(u *unit) (added bool) {
	c := readbatch.Command{
		Keys:    u.Lookup.Keys(u.Args),
		Stat:    u.Lookup == command.LookUpStat || u.Lookup == command.LookUpCount,
		NoTouch: !u.Touches(p.session.Options.NoTouch),
		Fresh:   p.burst.level() == op.Fresh,
	}
	c.Atomic = c.Fresh && !p.session.OrderByKey
	if slices.ContainsFunc(c.Keys, func(key []byte) bool { return len(key) == 0 || len(key) > op.MaxKey }) {
		return false
	}
	if u.Lookup != command.LookUpValue && !u.Lookup.HasManyKeys() {
		o, isRead := u.op.(op.Read)
		if !isRead || op.Check(o, p.front.Cluster.Map().Limits()) != nil {
			return false
		}
		c.Op = o
	}
	return p.batch.remote.batch.Add(c)
}

// endReadBatch gives the units their replies. It stops at one that must not overtake an earlier unit without a reply.
func (p *Pipeline) endReadBatch() {
	r := &p.batch.remote
	if r.batch == nil {
		return
	}
	defer r.close()
	size := r.batch.Bytes()
	reserved := size <= budget.Allowance || p.session.Account.TryReserve(size)
	if !reserved {
		for _, u := range r.units {
			u.declined = true
		}
		return
	}
	out := wire.Reply{B: make([]byte, 0, size), Proto: p.session.Proto()}
	unread := map[string]bool{}
	stopped := false
	for i, u := range r.units {
		outcome, reads := r.batch.Outcome(i)
		stopped = stopped || len(unread) > 0 && (p.tracked != nil || p.ordersReads() || readsAnyOf(reads, unread)) // the replies of a tracked step must have no gap
		u.declined = outcome == readbatch.Declined || i == 0                                                       // each step must get further
		if outcome == readbatch.Answered && !stopped {
			p.acceptReads(u, reads, &out)
		}
		for k := 0; k < len(reads) && !u.done && !stopped; k++ {
			unread[string(reads[k].Key)] = true
		}
	}
}

func readsAnyOf(reads []readbatch.Read, keys map[string]bool) bool {
	for i := range reads {
		if keys[string(reads[i].Key)] {
			return true
		}
	}
	return false
}

// acceptReads ends a unit, whose reply it appends to out.
func (p *Pipeline) acceptReads(u *unit, reads []readbatch.Read, out *wire.Reply) {
	start := len(out.B)
	counts := u.renderReads(reads, out)
	reply := slices.Clip(out.B[start:])
	if len(reply) > p.front.MaxReply {
		u.declined = true
		return
	}
	u.reads = counts
	u.setReply(reply, p.session.Account)
	p.trackRead(u, &u.Request)
	for i := range reads {
		r := &reads[i]
		p.session.Options.Seen.Note(r.Group, r.Result.Index)
		switch {
		case p.tracked == nil:
		case u.op != nil:
			p.tracked.NoteRead(u.op, &r.Result)
		default:
			p.tracked.NoteRead(op.Get{Key: r.Key}, &r.Result)
		}
	}
}

func (u *unit) renderReads(reads []readbatch.Read, out *wire.Reply) (counts stats.Reads) {
	for i := range reads {
		counts.NoteResult(&reads[i].Result)
	}
	switch u.Lookup {
	case command.LookUpValues:
		out.Array(len(reads))
		for i := range reads {
			res := &reads[i].Result
			out.Record(res.Value, res.Found && res.Err == nil) // a collection counts as missing
		}
	case command.LookUpCount:
		out.Integer(int64(counts.Hits))
	default:
		u.render(out, reads[0].Result)
	}
	return counts
}

func (r *remoteReads) close() {
	r.batch.Close()
	r.batch = nil
	r.units = reuse.Empty(r.units)
}
