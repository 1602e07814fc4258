package exec

import (
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/transport/readbatch"
)

// Without a replica here, each record that a run reads takes a round trip. So the records that its jobs announce come in one read batch.
// The commit compares their versions like all others.

// prefetchedBytes is how many bytes of values may come with the heads of one batch. The jobs may never read them.
const prefetchedBytes = 1 << 20

// prefetch reads the remote records of the jobs that fit into the transaction. named is Events.Named.
func (s *source) prefetch(jobs []*Job, named bool) {
	if s.cfg.ReadBatches == nil || s.fresh || s.cfg.Cluster.Served(op.Fresh) != op.Fresh {
		return
	}
	keys := s.remoteReadsOf(jobs, named)
	if len(keys) > 1 {
		s.prefetched = s.inspectTogether(keys)
	}
}

func (s *source) remoteReadsOf(jobs []*Job, named bool) (keys [][]byte) {
	used := 0
	for _, j := range jobs {
		reads := j.Reads
		if named && j.ReadsNothingElse { // the events of a write depend on the old record
			reads = j.Keys
		}
		for _, key := range reads {
			if len(key) > 0 && len(key) <= op.MaxKey && s.cfg.Replicas.Applied(s.groupOfKey(key)) == 0 {
				keys = append(keys, key)
			}
		}
		used += len(j.Keys)
		if used > sharedKeys {
			break
		}
	}
	return keys
}

// inspectTogether leaves out the keys that no node can answer at once.
func (s *source) inspectTogether(keys [][]byte) map[string]op.Result {
	batch := s.cfg.ReadBatches.NewBatch()
	defer batch.Close()
	most := min(max(prefetchedBytes/len(keys), op.HeadBytes), cheapValue.remoteBytes())
	commands := 0
	for i, key := range keys {
		added := batch.Add(readbatch.Command{Keys: keys[i : i+1], Op: s.inspection(key, most), Stat: true, NoTouch: true, Fresh: true})
		if added {
			commands++
		}
	}
	done := make(chan struct{})
	batch.Start(func() { close(done) })
	<-done // each call has a time limit
	results := make(map[string]op.Result, commands)
	for i := range commands {
		outcome, reads := batch.Outcome(i)
		if outcome == readbatch.Answered {
			results[string(reads[0].Key)] = reads[0].Result
		}
	}
	return results
}
