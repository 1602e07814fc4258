package redisload

import "sync"

// Jobs are those that are sent, and how often each was done.
type Jobs struct {
	Mu      sync.Mutex
	Sent    []string // and acknowledged
	Done    map[string]int
	Failure string // the last one of a worker on processes
}

func (j *Jobs) Lost() (lost []string) {
	j.Mu.Lock()
	defer j.Mu.Unlock()
	for _, job := range j.Sent {
		if j.Done[job] == 0 {
			lost = append(lost, job)
		}
	}
	return lost
}

// Again is how often a job was done that had been done before.
func (j *Jobs) Again() (n int) {
	j.Mu.Lock()
	defer j.Mu.Unlock()
	for _, times := range j.Done {
		n += times - 1
	}
	return n
}
