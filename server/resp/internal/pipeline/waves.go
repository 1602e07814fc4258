package pipeline

import (
	"sync/atomic"

	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/server/resp/internal/wave"
	"github.com/ringraft/ringraft/transport/readbatch"
)

// This file decides which steps wait for a wave: those of pipelines whose keys are on other nodes too. See package wave.

const (
	// leastCrowd is from how many pipelines on waves pay, unless the cluster has more nodes than that.
	leastCrowd = 8
	// recentBatches is for how many batches behind a write a connection reads in waves. Other readers never wait for a disk.
	recentBatches = 16
	// In waves, a batch sends up to maxWaveSeries series in place of a transaction, while a hundred batches need usualSeriesLimit at most.
	maxWaveSeries    = 8
	usualSeriesLimit = 250
)

// step is the calls or the read batch of one pipeline.
type step struct {
	calls []*call
	reads *readbatch.Batch
}

// waves is what the pipelines of a node share for waves.
type waves struct {
	*wave.Scheduler[step]
	usualSeries atomic.Int32 // of a hundred batches
}

func newWaves(f *Front) *waves {
	return &waves{Scheduler: wave.New(wave.Config[step]{Crowd: f.crowd, Send: f.sendWave})}
}

func (f *Front) crowd() int { return max(leastCrowd, len(f.Cluster.Map().Nodes)) }

func (f *Front) sendWave(writes, reads []step) {
	var calls []*call
	for _, s := range writes {
		calls = append(calls, s.calls...)
	}
	f.sendCalls(calls)
	if len(reads) == 0 {
		return
	}
	batches := make([]*readbatch.Batch, len(reads))
	for i, s := range reads {
		batches[i] = s.reads
	}
	f.ReadBatches.Send(batches...)
}

// movesInWaves reports whether the batch is a pipeline in a cluster whose nodes lack replicas, and another node leads some keys. Waves
// trade time for processor time, so a node that has enough of that sends none.
func (p *Pipeline) movesInWaves() bool {
	if len(p.batch.units) == 1 || p.session.ClusterPort || p.front.Node.HasSpareProcessors() {
		return false
	}
	m := p.front.Cluster.Map()
	return len(m.Nodes) > m.Copies && !p.front.leadsAll(m)
}

func (f *Front) leadsAll(m *placement.Map) bool {
	for i := range m.Groups {
		if !f.Leader.Leads(m.Groups[i].ID) {
			return false
		}
	}
	return true
}

// sendWrites starts the calls of a step, now or with the next wave.
func (p *Pipeline) sendWrites(calls []*call) {
	taken := false
	if p.movesInWaves() {
		p.readsInWaves = recentBatches
		taken = p.front.waves.Add(&p.wave, step{calls: calls}, true)
	}
	if !taken {
		p.front.sendCalls(calls)
	}
}

// sendReads is sendWrites for a prepared read batch.
func (p *Pipeline) sendReads(b *readbatch.Batch) {
	taken := false
	if p.readsInWaves > 0 && b.AsksOthers() && p.movesInWaves() {
		taken = p.front.waves.Add(&p.wave, step{reads: b}, false)
	}
	if !taken {
		p.front.ReadBatches.Send(b)
	}
}

// mostSeries returns how many series a batch may send one after the other, if it wants so many. In waves, a further series costs no
// commit, and a transaction several. But if most batches need many series, a shared transaction is faster.
func (p *Pipeline) mostSeries(wanted int) int {
	b, w := p.batch, p.front.waves
	if b.mostSeries > 0 {
		return b.mostSeries
	}
	b.mostSeries = maxSeries
	if p.session.OrderByKey || !p.movesInWaves() {
		return b.mostSeries
	}
	usual := w.usualSeries.Load()
	w.usualSeries.Store(usual + (100*int32(min(wanted, maxWaveSeries))-usual)/32) // a lost update does no harm
	if w.Busy() && usual <= usualSeriesLimit {
		b.mostSeries = maxWaveSeries
	}
	return b.mostSeries
}
