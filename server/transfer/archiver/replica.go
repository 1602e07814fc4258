package archiver

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/server/transfer/archive"
	"github.com/ringraft/ringraft/shard/source"
)

const (
	// followPeriod is the time between two questions of a follower whose log is ahead of the archive.
	followPeriod = 2 * time.Second
	// progressLife is how long a new leader relies on what it has heard. Otherwise it lists the archive, which can take seconds.
	progressLife = 30 * time.Second
)

// progress is how much an archive has of a group. The zero value means that this is not known.
type progress struct {
	Archive string           `codec:"archive"` // its ID
	End     archive.Position `codec:"end"`
	First   uint64           `codec:"first"` // the index of the timeline's first base
	Base    archive.Position `codec:"base"`  // the newest
	// Replay is the work from Base to End, see replayCost.
	Replay int64 `codec:"replay"`
	// Gap is when the timeline began, if it follows a gap.
	Gap int64 `codec:"gap,omitempty"`
}

// replica is the archiver's state for one replica on this node.
type replica struct {
	*destination
	log   source.Log
	hurry tasks.Signal
	heard time.Time // when progress was last known to be current. followLog owns it

	uploads atomic.Bool // it leads its group
	// pending is a cluster time in ms. The store lacks entries, but none from before it. It is 0 between two uploads.
	pending atomic.Int64
	turn    chan struct{} // is full while its log is uploaded

	mu       sync.Mutex
	progress progress
}

// followLog works for one replica until ctx ends.
func (d *destination) followLog(ctx context.Context, log source.Log) {
	r := &replica{destination: d, log: log, hurry: tasks.NewSignal(), turn: make(chan struct{}, 1)}
	d.replicas.Store(log.Group(), r)
	defer d.replicas.CompareAndDelete(log.Group(), r)
	for ctx.Err() == nil {
		term, leads := log.Leads()
		if leads {
			r.lead(ctx, term)
		} else {
			r.follow(ctx)
		}
		pause := followPeriod
		if d.cluster.Leader(log.Group()) == d.cfg.Node {
			pause = pollPause // it is about to lead
		}
		tasks.Pause(ctx, pollPause) // the term of a closed replica is always over
		await(ctx, term.Done(), pause)
	}
}

// follow asks the leader for its progress.
func (r *replica) follow(ctx context.Context) {
	applied, _ := r.log.Applied()
	if r.current().End.Index >= applied {
		r.heard = time.Now()
		return
	}
	group := r.log.Group()
	reply, err := r.ask(ctx, r.cluster.Leader(group), call{Group: group})
	if err != nil || !reply.Leads || reply.Progress.Archive == "" {
		return
	}
	r.update(func(p *progress) { *p = reply.Progress })
	r.heard = time.Now()
}

// lead uploads until the term ends.
func (r *replica) lead(ctx, term context.Context) {
	if time.Since(r.heard) > progressLife {
		r.update(func(p *progress) { *p = progress{} })
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stop := context.AfterFunc(term, cancel)
	defer stop()
	r.uploads.Store(true)
	defer r.uploads.Store(false)
	var uploading sync.WaitGroup
	uploading.Go(func() { (&baseUploader{replica: r}).run(ctx) })
	(&logUploader{replica: r}).run(ctx)
	uploading.Wait()
	r.heard = time.Now()
}

func (r *replica) current() progress {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.progress
}

// update changes the progress, and lets the log drop what the archive has.
func (r *replica) update(change func(*progress)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	change(&r.progress)
	if r.progress.Archive != "" {
		r.log.Retain(r.progress.End.Index)
	}
}

// tell answers a call.
func (r *replica) tell(hurry bool) (p progress, leads bool) {
	if hurry {
		r.hurry.Send()
	}
	_, leads = r.log.Leads()
	return r.current(), leads
}
