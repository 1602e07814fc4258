package reconcile

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"iter"

	"github.com/ringraft/ringraft/internal/data/collection"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/sys/reuse"
	"github.com/ringraft/ringraft/queue"
)

// Job is the body of a job that somebody has to do about a difference. The queue knows how old it is.
type Job struct {
	Difference Difference `json:"difference"`
	Run        string     `json:"run"`
	Owner      string     `json:"owner,omitempty"` // who should do it
	Cut        bool       `json:"cut,omitempty"`   // a value is longer than the 4 KiB that Difference has of it
}

// maxShown is how many bytes of a value a job has. Two whole values may not fit into a job.
const maxShown = 4 << 10

// ReadJob reads the body of a job. ok is false if the job is not about a difference.
func ReadJob(body []byte) (j Job, ok bool) {
	err := json.Unmarshal(body, &j)
	return j, err == nil && j.Run != "" && j.Difference.Kind != ""
}

// Open makes a job of each difference, and calls each for it. The id of a job is RUN/KEY. So a difference that the next comparison with
// the same run finds again stays one job, with its age. opened is how many are new.
func Open(
	ctx context.Context, q queue.Queue, run, owner string, differences iter.Seq2[Difference, error], each func(Difference) error,
) (opened int, err error) {
	if run == "" {
		return 0, op.Invalid("run", "is empty")
	}
	var jobs []queue.Job
	push := func() error {
		if len(jobs) == 0 {
			return nil
		}
		pushed, err := q.PushAll(ctx, jobs)
		for _, p := range pushed {
			if !p.Existed {
				opened++
			}
		}
		jobs = reuse.Empty(jobs)
		return err
	}
	for d, err := range differences {
		if err == nil {
			err = each(d)
		}
		if err != nil {
			_ = push() // the first error is the one to report
			return opened, err
		}
		cut := max(len(d.Here), len(d.There)) > maxShown
		d.Here, d.There = d.Here[:min(len(d.Here), maxShown)], d.There[:min(len(d.There), maxShown)]
		body, err := json.Marshal(Job{d, run, owner, cut})
		if err != nil {
			return opened, err
		}
		jobs = append(jobs, queue.Job{ID: jobID(run, d), Body: body, Attempts: queue.Endless})
		if len(jobs) == maxDoubts {
			if err := push(); err != nil {
				return opened, err
			}
		}
	}
	return opened, push()
}

// jobID is RUN/KEY. A line that comes once more is another difference.
func jobID(run string, d Difference) string {
	id := run + "/" + d.Key
	if d.Kind == Repeated {
		id += "/repeated"
	}
	if len(id) > collection.MaxJobText {
		sum := sha256.Sum256([]byte(id))
		id = hex.EncodeToString(sum[:])
	}
	return id
}
