package collection

import (
	"encoding/binary"
	"errors"
	"fmt"
	"strings"
)

// JobState is what a job waits for. It is also the first byte of the pair that has the job in order, see queue.go.
type JobState byte

// The states.
const (
	JobReady   JobState = 'r' // somebody may claim it
	JobDelayed JobState = 'd' // until its time
	JobClaimed JobState = 'c' // a worker has it until its time, when the lease ends
	JobBehind  JobState = 'o' // another one with its order key comes first
	JobDead    JobState = 'x' // it has failed too often
	JobDone    JobState = 'k' // it is kept until its time
)

var jobStates = []struct {
	state JobState
	name  string
}{{JobReady, "ready"}, {JobDelayed, "delayed"}, {JobClaimed, "claimed"}, {JobBehind, "behind"}, {JobDead, "dead"}, {JobDone, "done"}}

func (s JobState) String() string {
	for _, known := range jobStates {
		if known.state == s {
			return known.name
		}
	}
	return "unknown"
}

// ParseJobState returns the state with a name.
func ParseJobState(name string) (JobState, error) {
	var names []string
	for _, known := range jobStates {
		if known.name == name {
			return known.state, nil
		}
		names = append(names, known.name)
	}
	return 0, fmt.Errorf("%.40q is no state; there are %s", name, strings.Join(names, ", "))
}

// Job is a job of a queue. Whoever pushes one gives the fields from Body to Keep.
type Job struct {
	Body     []byte
	ID       []byte // there is one job with this id at a time; empty: none
	Order    []byte // of the jobs with this key, one is in work at a time, in the order in which they were pushed; empty: none
	Priority int64  // higher ones come first
	Delay    int64  // from the push on, in ms. In answers it serves [Job.Pushed]
	Due      int64  // when it may begin; later the time that its state waits for. In ms since the Unix epoch
	Most     int64  // attempts before it is dead; 0: any number
	Keep     int64  // how long it stays after it is done, in ms

	Number   uint64 // greater than those of the jobs before. No number comes again, also not in a new queue with the same name
	State    JobState
	Attempts int64
	Token    uint64 // of the last claim
	Worker   []byte // who has claimed it
	Note     []byte // why the last attempt has failed
	Result   []byte // what the work came to, or how far it is
	Schedule []byte // the name of the schedule that has made it

	// Of a claimed job that is the last one of its schedule: Cron is the schedule, and Fires was the time of the job, in ms since the Unix
	// epoch. Whoever has claimed the job makes the next one.
	Cron  []byte
	Fires int64
}

// Pushed returns the wall time at which a job of an answer was pushed, in µs since the Unix epoch.
func (j *Job) Pushed() int64 { return int64(j.Number) + j.Delay*perPush }

// Limits of jobs.
const (
	MaxJobText     = 255 // bytes of an id, an order key, a worker, or the name or text of a schedule
	MaxJobNote     = 1000
	MaxJobPriority = 100
	MaxJobAttempts = 1_000_000
	MaxJobTime     = 10 * 366 * 24 * 3600 * 1000 // ms
)

// Append appends the encoded job.
func (j *Job) Append(b []byte) []byte {
	p := packed(b)
	for _, text := range [...][]byte{j.Body, j.ID, j.Order} {
		p.text(text)
	}
	for _, n := range [...]int64{j.Priority, j.Delay, j.Due, j.Most, j.Keep, int64(j.Number), int64(j.State), j.Attempts, int64(j.Token)} {
		p.signed(n)
	}
	for _, text := range [...][]byte{j.Worker, j.Note, j.Result} {
		p.text(text)
	}
	if len(j.Schedule) > 0 {
		p.text(j.Schedule)
		p.text(j.Cron)
		p.signed(j.Fires)
	}
	return p
}

var errJob = errors.New("is no job of a queue, or one over its limits")

// ReadJob returns the job that Append has encoded. It refers to b.
func ReadJob(b []byte) (j Job, err error) {
	u := unpacker{b: b}
	j.Body, j.ID, j.Order = u.text(), u.text(), u.text()
	j.Priority, j.Delay, j.Due, j.Most, j.Keep = u.signed(), u.signed(), u.signed(), u.signed(), u.signed()
	j.Number, j.State, j.Attempts, j.Token = uint64(u.signed()), JobState(u.signed()), u.signed(), uint64(u.signed())
	j.Worker, j.Note, j.Result, j.Schedule, j.Cron, j.Fires = u.text(), u.text(), u.text(), u.text(), u.text(), u.signed()
	if !u.ok() {
		return Job{}, errJob
	}
	return j, nil
}

func within(n, most int64) bool { return n >= 0 && n <= most }

// readNewJob is ReadJob for a job that is to be pushed: it must be within the limits.
func readNewJob(b []byte) (Job, error) {
	j, err := ReadJob(b)
	if len(j.ID) > MaxJobText || len(j.Order) > MaxJobText || !within(j.Priority+MaxJobPriority, 2*MaxJobPriority) ||
		!within(j.Delay, MaxJobTime) || j.Due < 0 || !within(j.Most, MaxJobAttempts) || !within(j.Keep, MaxJobTime) {
		return Job{}, errJob
	}
	return j, err
}

// JobStep is what becomes of a claimed job.
type JobStep byte

// The steps. Their numbers are in logs.
const (
	StepDone   JobStep = 1 // it is done
	StepAgain  JobStep = 2 // another attempt follows, after a time
	StepDead   JobStep = 3 // no other attempt would help
	StepExtend JobStep = 4 // the worker goes on, and its lease is longer
	StepReturn JobStep = 5 // the worker gives it back. That is no attempt
)

// Outcome is what a worker says of a job that it has claimed.
type Outcome struct {
	Number uint64
	Token  uint64
	Step   JobStep
	After  int64  // ms: of StepAgain the pause, of StepExtend the lease
	Note   []byte // why an attempt has failed
	Result []byte // of a job that is kept, or how far the work is; empty: as before
	// Next is a new body, with which the attempts are counted anew. nil is none.
	Next []byte
}

// Append appends the encoded outcome.
func (o *Outcome) Append(b []byte) []byte {
	p := packed(b)
	p.number(o.Number)
	p.number(o.Token)
	p.number(uint64(o.Step))
	p.signed(o.After)
	p.text(o.Note)
	p.text(o.Result)
	if o.Next != nil {
		p.text(o.Next)
	}
	return p
}

var errOutcome = errors.New("is no outcome of a job, or one over its limits")

func readOutcome(b []byte) (o Outcome, err error) {
	u := unpacker{b: b}
	o.Number, o.Token, o.Step, o.After = u.number(), u.number(), JobStep(u.number()), u.signed()
	o.Note, o.Result = u.text(), u.text()
	if len(u.b) > 0 {
		o.Next = u.text()
	}
	if !u.ok() || o.Step < StepDone || o.Step > StepReturn || !within(o.After, MaxJobTime) || len(o.Note) > MaxJobNote {
		return o, errOutcome
	}
	return o, nil
}

// Grows reports whether the outcome can take much more memory than the job has now.
func (o *Outcome) Grows() bool { return len(o.Result) > MaxJobNote || o.Next != nil }

// PushArgs, ClaimArgs and SettleArgs return the first arguments of the commands queue|push, queue|claim and queue|settle.
func PushArgs(most uint64) []byte { return binary.AppendUvarint(nil, most) }

// ClaimArgs has how many jobs a worker wants, and its lease in ms.
func ClaimArgs(count uint64, lease int64) []byte {
	return binary.AppendVarint(binary.AppendUvarint(nil, count), lease)
}

// SettleArgs has whether all outcomes must count, else none does.
func SettleArgs(all bool) []byte {
	if all {
		return []byte{1}
	}
	return []byte{0}
}
