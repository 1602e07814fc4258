package collection

import (
	"bytes"
	"encoding/binary"
	"errors"
	"iter"

	"github.com/cespare/xxhash/v2"

	"github.com/ringraft/ringraft/internal/data/tree"
	"github.com/ringraft/ringraft/internal/sys/timeshift"
)

// A queue has jobs. Its commands are no commands of Redis: package queue sends them. Time is that of the entry. So nothing has to
// happen when a delay or a lease ends: the next claim judges it. See docs/decisions/0069-queues.md.
//
// Each job has one pair, which begins with the letter of its state. Its value is the job:
//
//	r priority number   ready. The pairs are in the order in which jobs are claimed
//	d time number       delayed
//	c number            claimed
//	k time number       done, and kept
//	o hash number       behind another one with its order key
//	x number            dead
//
// Some have a second pair:
//
//	l time number   claimed: when the lease ends
//	j number        of other jobs whose key does not follow from the number: the key
//
// The other pairs:
//
//	b number        the body of a job, if that is long
//	i id            the number of the job with this id
//	h hash          the number of the job whose turn it is among those with an order key. The hash is that of the key
//	a               is there while the queue is paused
//	s               the number of the newest job, which is mostly in the same page
//	t name          a schedule, see queueschedule.go

func queueVerbs() []verb[queue] {
	return []verb[queue]{
		{"queue|push", writes, 2, 1 + maxJobs, parsePush},
		{"queue|claim", removes, 2, 2 + maxJobs, parseClaimJobs},
		{"queue|settle", removes, 2, 1 + maxJobs, parseSettle},
		{"queue|save", writes, 2, 1 + maxJobs, parseSettle},
		{"queue|schedule", writes, 3, 3, parseSchedule},
		{"queue|next", writes, 2, 2, parseNext},
		{"queue|unschedule", removes, 1, 1, always(unschedule)},
		{"queue|pause", writes, 1, 1, always(pauseQueue)},
		{"queue|retry", removes, 0, maxJobs, jobsByNumber(queue.retry, JobDead)},
		{"queue|remove", removes, 1, maxJobs, jobsByNumber(queue.removeJob, 0)},
		{"queue|status", reads, 0, 0, always(queueStatus)},
		{"queue|jobs", reads, 3, 3, parseListJobs},
		{"queue|job", reads, 1, 1, parseJob},
		{"queue|find", reads, 1, 1, always(findJob)},
		{"queue|take", removes, 3, 3, parseTake},
	}
}

// maxJobs is how many jobs a command has at most.
const maxJobs = 1000

// Errors of queues.
var (
	// ErrQueueFull is the refusal of jobs over the limit that their sender has given.
	ErrQueueFull = errors.New("the queue has as many jobs as the sender allows")
	// ErrJobLost is the refusal of outcomes of jobs that somebody else has, or that are gone.
	ErrJobLost = errors.New("another worker has the job, or it is gone")
)

var (
	pausedKey = []byte{'a'}
	newestKey = []byte{'s'}
)

func (q queue) paused() bool {
	_, paused := q.Get(pausedKey)
	return paused
}

// newNumber returns the number of a new job.
func (q queue) newNumber() uint64 {
	newest, _ := q.Get(newestKey)
	number := max(wordAt(newest, 0)+1, q.firstNumber())
	q.putLater(newestKey, binary.BigEndian.AppendUint64(nil, number))
	return number
}

// longBody is from how many bytes on a body has a pair of its own, so that the others that change are short.
const longBody = 256

// job returns a job without its body, if that is long.
func (q queue) job(number uint64) (j Job, found bool) {
	for _, state := range [...]JobState{JobClaimed, JobDead, JobReady} { // those whose key follows from the number
		j = Job{State: state, Number: number}
		key := placeOf(&j)
		if v, found := q.Get(key); found {
			return jobIn(key, v), true
		}
	}
	key, found := q.Get(numberKey('j', number))
	if !found {
		return Job{}, false
	}
	v, found := q.Get(key)
	return jobIn(key, v), found
}

// jobIn returns the job in a pair.
func jobIn(key, value []byte) Job {
	j, _ := ReadJob(value)
	j.Number = numberIn(key)
	return j
}

// body returns the body of a job.
func (q queue) body(j *Job) []byte {
	if len(j.Body) > 0 {
		return j.Body
	}
	long, _ := q.Get(numberKey('b', j.Number))
	return long
}

func (q queue) setBody(j *Job, body []byte) {
	if j.Body = body; len(body) > longBody {
		j.Body = nil
		q.putLater(numberKey('b', j.Number), body)
	}
}

func orderHash(j *Job) uint64 { return xxhash.Sum64(j.Order) }

// placeOf returns the key of the pair that has the job.
func placeOf(j *Job) []byte {
	switch letter := byte(j.State); j.State {
	case JobReady:
		return binary.BigEndian.AppendUint64([]byte{letter, byte(MaxJobPriority - j.Priority)}, j.Number)
	case JobBehind:
		return binary.BigEndian.AppendUint64(numberKey(letter, orderHash(j)), j.Number)
	case JobDead, JobClaimed:
		return numberKey(letter, j.Number)
	default:
		return binary.BigEndian.AppendUint64(numberKey(letter, uint64(j.Due)), j.Number)
	}
}

// leases is the letter of the pairs that have claimed jobs in the order in which their leases end.
const leases = 'l'

// second returns the other pair of a job. key is nil if it has none.
func second(j *Job) (key, value []byte) {
	switch {
	case j.State == JobClaimed:
		return binary.BigEndian.AppendUint64(numberKey(leases, uint64(j.Due)), j.Number), nil
	case j.State == JobDead, j.State == JobReady && j.Priority == 0:
		return nil, nil
	}
	return numberKey('j', j.Number), placeOf(j)
}

// numberIn returns the number of the job in such a key.
func numberIn(key []byte) uint64 { return wordAt(key, len(key)-8) }

// setJob writes the pairs of a job, and unsetJob removes them, before the job changes.
func (q queue) setJob(j *Job) {
	stored := *j
	stored.Number = 0 // the key has it
	q.putLater(placeOf(j), stored.Append(make([]byte, 0, 64+len(j.Body)+len(j.Order))))
	if key, value := second(j); key != nil {
		q.putLater(key, value)
	}
}

func (q queue) unsetJob(j *Job) {
	q.removeLater(placeOf(j))
	if key, _ := second(j); key != nil {
		q.removeLater(key)
	}
}

// move gives a job that has a place another one.
func (q queue) move(j *Job, to JobState, due int64) {
	q.unsetJob(j)
	j.State, j.Due = to, due
	q.setJob(j)
}

// begin returns where a job belongs that nobody has: behind others, delayed or ready.
func (q queue) begin(j *Job) JobState {
	if len(j.Order) > 0 {
		turn := numberKey('h', orderHash(j))
		if first, found := q.Get(turn); found && wordAt(first, 0) != j.Number {
			return JobBehind
		}
		q.putLater(turn, binary.BigEndian.AppendUint64(nil, j.Number))
	}
	if j.Due > q.Now {
		return JobDelayed
	}
	return JobReady
}

// pass lets the next job with the order key begin.
func (q queue) pass(j *Job) {
	if len(j.Order) == 0 {
		return
	}
	hash := orderHash(j)
	if first, _ := q.Get(numberKey('h', hash)); wordAt(first, 0) != j.Number {
		return
	}
	q.removeLater(numberKey('h', hash))
	for key, value := range q.first(numberKey(byte(JobBehind), hash), 1) {
		next := jobIn(key, value)
		q.unsetJob(&next)
		next.State = q.begin(&next)
		q.setJob(&next)
	}
}

// forget removes a job.
func (q queue) forget(j *Job) {
	q.unsetJob(j)
	if len(j.Body) == 0 {
		q.removeLater(numberKey('b', j.Number))
	}
	if len(j.ID) > 0 {
		q.removeLater(jobIDKey(j.ID))
	}
}

func jobIDKey(id []byte) []byte { return append([]byte{'i'}, id...) }

// kill makes a job dead.
func (q queue) kill(j *Job) {
	q.move(j, JobDead, 0)
	q.pass(j)
}

var noteLost = []byte("the worker did not renew its lease")

// inTime returns the prefix of the pairs that have the jobs of a state in the order of their times.
func inTime(state JobState) []byte {
	if state == JobClaimed {
		return []byte{leases}
	}
	return []byte{byte(state)}
}

// soonest returns the first of the times that the jobs of a state wait for.
func (q queue) soonest(state JobState) (at int64, found bool) {
	for key := range q.first(inTime(state), 1) {
		return int64(wordAt(key, 1)), true
	}
	return 0, false
}

// judge gives jobs whose time has come their next state, at most so many of each.
func (q queue) judge(most int) {
	for _, state := range [...]JobState{JobDelayed, JobClaimed, JobDone} {
		if at, found := q.soonest(state); !found || at > q.Now {
			continue
		}
		for key, value := range q.first(inTime(state), most) {
			if int64(wordAt(key, 1)) > q.Now {
				break
			}
			j := jobIn(key, value)
			if state == JobClaimed {
				j, _ = q.job(j.Number)
			}
			switch {
			case state == JobDone:
				q.forget(&j)
			case state == JobClaimed && j.failed():
				j.Note = noteLost
				q.kill(&j)
			default:
				q.move(&j, JobReady, 0)
			}
		}
	}
}

// NextJob returns when a job can be claimed, in ms since the Unix epoch. It is 0 if one is ready. found is false if there is none, or if
// the queue is paused.
func NextJob(t *tree.Tree) (at int64, found bool) {
	q := queue{&Call{Tree: t}}
	if q.paused() {
		return 0, false
	}
	for range q.first([]byte{byte(JobReady)}, 1) {
		return 0, true
	}
	for _, state := range [...]JobState{JobDelayed, JobClaimed} {
		if due, waits := q.soonest(state); waits && (!found || due < at) {
			at, found = due, true
		}
	}
	return at, found
}

// failed reports whether the job has had all of its attempts.
func (j *Job) failed() bool { return j.Most > 0 && j.Attempts >= j.Most }

// first returns the first pairs whose keys begin with a prefix, so many at most.
func (q queue) first(prefix []byte, most int) iter.Seq2[[]byte, []byte] {
	q.save()
	var pairs []tree.Change // changes while the caller looks at them do no harm
	for key, value := range q.From(prefix) {
		if len(pairs) == most || !bytes.HasPrefix(key, prefix) {
			break
		}
		pairs = append(pairs, tree.Change{Key: key, Value: value})
	}
	return func(yield func(key, value []byte) bool) {
		for _, pair := range pairs {
			if !yield(pair.Key, pair.Value) {
				return
			}
		}
	}
}

// firstNumber returns the lowest number of a job that is pushed now. Numbers follow the log time, which never goes back.
func (q queue) firstNumber() uint64 { return uint64(q.Now+q.LogOffset) * perPush }

// numberOffset is the wall time less the time in the numbers of jobs, in ms.
func (q queue) numberOffset() int64 { return q.WallOffset - q.LogOffset }

// encodeForClient returns a stored job as answers have it.
func (q queue) encodeForClient(j Job) []byte {
	j.Due = q.toWall(j.Due)
	j.Fires = q.toWall(j.Fires)
	j.Delay = q.numberOffset()
	return j.Append(nil)
}

func (q queue) shiftJobs(by int64) {
	for _, key := range q.keysUnder(byte(JobReady), byte(JobDelayed), byte(JobClaimed), byte(JobBehind), byte(JobDone)) {
		value, _ := q.Get(key)
		j := jobIn(key, value)
		if j.Due != 0 {
			q.move(&j, j.State, timeshift.Add(j.Due, by))
		}
	}
}
