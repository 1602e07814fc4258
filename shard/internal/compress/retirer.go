package compress

import (
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/internal/data/compressed"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/groupop"
	"github.com/ringraft/ringraft/placement/compresspolicy"
	"github.com/ringraft/ringraft/raftfsm"
	"github.com/ringraft/ringraft/shard/internal/group"
)

const (
	// A dictionary that no record needs is removed after some time, in which writes with it may still arrive. That is retiredTime if no
	// new value gets it, and otherwise idleTime.
	retiredTime = 2 * time.Second
	idleTime    = 10 * time.Minute
	// mostRetired is how many dictionaries a group retires at a time.
	mostRetired = 16
)

// retirer ends the dictionaries that are no longer wanted.
type retirer struct {
	unused   map[compressed.ID]time.Time // since when
	inFlight atomic.Int32
}

func (r *retirer) retire(g *group.Group, p *compresspolicy.Policy, stored []raftfsm.DictionaryStatus, now time.Time) {
	before := r.unused
	r.unused = nil
	for _, d := range stored {
		id := d.Dictionary.ID()
		var unused time.Duration
		if d.Records == 0 {
			unused = now.Sub(r.noteUnused(id, before[id], now))
		}
		due := d.Retired && unused >= retiredTime || !d.Retired && (unused >= idleTime || !p.Has(d.Dictionary.Scope()))
		if due && r.inFlight.Load() < mostRetired {
			delete(r.unused, id) // if a prepared transaction still needs it, the time begins again
			r.propose(g, id)
		}
	}
}

func (r *retirer) noteUnused(id compressed.ID, since, now time.Time) time.Time {
	if since.IsZero() {
		since = now
	}
	if r.unused == nil {
		r.unused = map[compressed.ID]time.Time{}
	}
	r.unused[id] = since
	return since
}

func (r *retirer) propose(g *group.Group, id compressed.ID) {
	r.inFlight.Add(1)
	o := groupop.RetireDictionary{ID: id}
	g.Propose(o, group.Encode(o), group.ReplyFunc(func(op.Result) { r.inFlight.Add(-1) }))
}
