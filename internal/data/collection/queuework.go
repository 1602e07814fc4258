package collection

import "strconv"

// parsePush reads the greatest number of jobs that the queue may have, 0 for any, and new jobs. The answer has their numbers.
// In front of the number of a job that was there before, with the same id, is a minus.
func parsePush(args [][]byte) (do[queue], error) {
	limit := unpacker{b: args[0]}
	most := limit.number()
	jobs := make([]Job, len(args)-1)
	for i := range jobs {
		var err error
		if jobs[i], err = readNewJob(args[1+i]); err != nil {
			return nil, err
		}
	}
	if !limit.ok() {
		return nil, errJob
	}
	return func(q queue) {
		q.Answer = Answer{Shape: Values}
		waiting := 0
		if most > 0 {
			waiting = q.waiting()
		}
		for i := range jobs {
			number, known := q.numberOf(jobs[i].ID)
			if !known {
				if most > 0 && waiting >= int(most) {
					q.fail(ErrQueueFull)
					return
				}
				waiting++
				number = q.newNumber()
				q.enqueue(jobs[i], number)
			}
			text := strconv.AppendUint(nil, number, 10)
			if known {
				text = append([]byte{'-'}, text...)
			}
			q.add(text)
		}
	}, nil
}

// numberOf returns the number of the job with an id.
func (q queue) numberOf(id []byte) (number uint64, known bool) {
	if len(id) == 0 {
		return 0, false
	}
	v, known := q.Get(jobIDKey(id))
	return wordAt(v, 0), known
}

// waiting counts the jobs that are not done and not dead.
func (q queue) waiting() (n int) {
	for _, state := range [...]JobState{JobReady, JobDelayed, JobClaimed, JobBehind} {
		n += q.countState(state)
	}
	return n
}

func (q queue) countState(state JobState) int {
	q.save()
	from, to := q.ranksUnder(byte(state))
	return to - from
}

func (q queue) enqueue(from Job, number uint64) {
	j := Job{
		Schedule: from.Schedule, ID: from.ID, Order: from.Order, Priority: from.Priority, Most: from.Most, Keep: from.Keep, Number: number,
		Due: max(q.fromWall(from.Due), q.Now+from.Delay),
	}
	q.setBody(&j, from.Body)
	if len(j.ID) > 0 {
		q.putLater(jobIDKey(j.ID), numberKey('j', number)[1:])
	}
	j.State = q.begin(&j)
	if j.State == JobReady {
		j.Due = 0
	}
	q.setJob(&j)
}

// parseClaimJobs reads how many jobs a worker wants and for how long, its name, and outcomes of jobs that it had. The answer has the
// jobs and, in Value, for each outcome whether it counts.
func parseClaimJobs(args [][]byte) (do[queue], error) {
	want := unpacker{b: args[0]}
	count, lease := want.number(), want.signed()
	if !want.ok() || count > maxJobs || lease < 1 || lease > MaxJobTime || len(args[1]) > MaxJobText {
		return nil, errJob
	}
	outcomes, err := parseOutcomes(args[2:], false)
	return func(q queue) {
		q.Answer = Answer{Shape: Values, Value: q.settleAll(outcomes)}
		if !q.paused() {
			q.claimJobs(int(count), lease, args[1])
		}
	}, err
}

// judgedBesides is how many more jobs a claim judges than it claims. So it also gets on if all were delayed until the same time.
const judgedBesides = 16

func (q queue) claimJobs(count int, lease int64, worker []byte) {
	q.judge(count + judgedBesides)
	size := 0
	for key, value := range q.first([]byte{byte(JobReady)}, count) {
		j := jobIn(key, value)
		body := q.body(&j)
		size += len(body) + len(j.Result)
		if size > answerSize && len(q.List) > 0 {
			return
		}
		q.lend(&j, body, lease, worker)
	}
}

// lend gives a job to a worker, and adds it to the answer.
func (q queue) lend(j *Job, body []byte, lease int64, worker []byte) {
	j.Attempts, j.Token, j.Worker = j.Attempts+1, max(q.Token, j.Token+1), worker
	q.move(j, JobClaimed, q.Now+lease)
	j.Body = body
	q.tellNext(j)
	q.add(q.encodeForClient(*j))
}

// parseSettle reads whether all outcomes must count, else none does, and the outcomes. The answer says in Value for each whether it
// counts, and in Number how many do.
func parseSettle(args [][]byte) (do[queue], error) {
	strict := unpacker{b: args[0]}
	all := strict.number() != 0
	outcomes, err := parseOutcomes(args[1:], true)
	if !strict.ok() {
		return nil, errOutcome
	}
	return func(q queue) {
		counts := q.settleAll(outcomes)
		q.Answer = Answer{Value: counts}
		for _, yes := range counts {
			q.Number += int64(yes)
		}
		if all && int(q.Number) < len(outcomes) {
			q.fail(ErrJobLost)
		}
	}, err
}

func parseOutcomes(args [][]byte, grow bool) (all []Outcome, err error) {
	all = make([]Outcome, len(args))
	for i, arg := range args {
		if all[i], err = readOutcome(arg); err != nil || !grow && all[i].Grows() {
			return nil, errOutcome
		}
	}
	return all, nil
}

func (q queue) settleAll(outcomes []Outcome) (counts []byte) {
	counts = make([]byte, len(outcomes))
	for i := range outcomes {
		if q.settle(&outcomes[i]) {
			counts[i] = 1
		}
	}
	return counts
}

// settle reports whether an outcome counts: that of the last worker that has claimed the job, also if its lease has ended.
func (q queue) settle(o *Outcome) bool {
	j, found := q.job(o.Number)
	if !found || o.Token == 0 || o.Token != j.Token {
		return false
	}
	switch {
	case j.State == JobDone, j.State == JobBehind && o.Step != StepDone: // there is nothing left to do, or others have their turn
		return o.Step == StepDone
	case j.State == JobDead && (o.Step != StepDone || len(j.Order) > 0): // the next one with its order key may be done
		return o.Step == StepDead
	}
	if len(o.Result) > 0 {
		j.Result = o.Result
	}
	switch o.Step {
	case StepDone:
		if j.Keep == 0 {
			q.forget(&j)
		} else {
			q.move(&j, JobDone, q.Now+j.Keep)
		}
		q.pass(&j)
	case StepExtend:
		q.move(&j, JobClaimed, q.Now+o.After)
	case StepReturn:
		if j.State == JobClaimed {
			j.Attempts--
			q.move(&j, JobReady, 0)
		}
	case StepDead:
		j.Note = o.Note
		q.kill(&j)
	case StepAgain:
		q.again(&j, o)
	}
	return true
}

// again lets a job be claimed once more.
func (q queue) again(j *Job, o *Outcome) {
	j.Note = o.Note
	if o.Next != nil {
		q.removeLater(numberKey('b', j.Number))
		q.setBody(j, o.Next)
		j.Attempts = 0
	}
	switch {
	case j.failed():
		q.kill(j)
	case o.After > 0:
		q.move(j, JobDelayed, q.Now+o.After)
	default:
		q.move(j, JobReady, 0)
	}
}
