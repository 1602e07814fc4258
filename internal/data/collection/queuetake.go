package collection

// Commands for operators who correct a job by hand.

// findJob answers with the job that has an id.
func findJob(q queue, args [][]byte) { q.showJob(q.jobWithID(args[0])) }

func (q queue) jobWithID(id []byte) (j Job, found bool) {
	number, known := q.numberOf(id)
	if !known {
		return j, false
	}
	return q.job(number)
}

// parseTake reads the id of a job, for how long somebody wants it, and who that is. The answer has the job, unless somebody else works on it,
// it is behind others, or done. It can be dead or delayed.
func parseTake(args [][]byte) (do[queue], error) {
	want := unpacker{b: args[1]}
	count, lease := want.number(), want.signed()
	if !want.ok() || count != 1 || lease < 1 || lease > MaxJobTime || len(args[2]) > MaxJobText {
		return nil, errJob
	}
	return func(q queue) {
		q.Answer = Answer{Shape: Values}
		j, found := q.jobWithID(args[0])
		if !found {
			return
		}
		attempts := j.Attempts
		if q.retry(&j) {
			j.Attempts = attempts // they tell whether the work may have begun
		}
		if j.State == JobReady || j.State == JobClaimed && j.Due <= q.Now {
			q.lend(&j, q.body(&j), lease, args[2])
		}
	}, nil
}
