package collection

import (
	"bytes"

	"github.com/ringraft/ringraft/internal/sys/timeshift"
)

// schedule makes jobs again and again. The store does not know what its text means: whoever claims a job of it works out the next time.
// There is always one job that is to come, or has just been claimed. So a schedule goes on whoever dies, and makes each job once, however
// many processes have it.
type schedule struct {
	name   []byte
	cron   []byte
	number uint64 // of the last job
	at     int64  // its time, in ms since the Unix epoch
	job    []byte // encoded: what all its jobs are like
}

func scheduleKey(name []byte) []byte { return append([]byte{'t'}, name...) }

func (q queue) schedule(name []byte) (s schedule, found bool) {
	v, found := q.Get(scheduleKey(name))
	u := unpacker{b: v}
	return schedule{name, u.text(), u.number(), u.signed(), u.text()}, found
}

// fire makes the next job, for a wall time.
func (q queue) fire(s schedule, at int64) {
	j, _ := ReadJob(s.job)
	j.Due, j.Schedule = at, s.name
	s.number = q.newNumber()
	s.at = q.fromWall(at)
	q.enqueue(j, s.number)
	q.setSchedule(s)
}

func (q queue) setSchedule(s schedule) {
	var p packed
	p.text(s.cron)
	p.number(s.number)
	p.signed(s.at)
	p.text(s.job)
	q.putLater(scheduleKey(s.name), p)
}

// cancel removes the last job of a schedule, if nobody has claimed it.
func (q queue) cancel(s schedule) {
	if j, found := q.job(s.number); found && (j.State == JobDelayed || j.State == JobReady || j.State == JobBehind) {
		q.removeJob(&j)
	}
}

// parseSchedule reads the name of a schedule, its text, and its first job. If there is this schedule already, it stays as it is.
func parseSchedule(args [][]byte) (do[queue], error) {
	j, err := readNewJob(args[2])
	if err != nil || len(j.ID) > 0 || j.Due == 0 || len(args[0]) > MaxJobText || len(args[0]) == 0 || len(args[1]) > MaxJobText {
		return nil, errJob
	}
	at := j.Due
	j.Due = 0
	s := schedule{name: args[0], cron: args[1], job: j.Append(nil)}
	return func(q queue) {
		old, found := q.schedule(s.name)
		last, there := q.job(old.number)
		same := found && bytes.Equal(old.cron, s.cron) && bytes.Equal(old.job, s.job)
		if same && (there && last.State != JobDead && last.State != JobDone || q.fromWall(at) <= old.at) {
			q.flag(false)
			return
		}
		q.cancel(old)
		q.fire(s, at)
		q.flag(true)
	}, nil
}

// parseNext reads the name of a schedule, the number of its last job, and when the next one is due.
func parseNext(args [][]byte) (do[queue], error) {
	u := unpacker{b: args[1]}
	number, at := u.number(), u.signed()
	if !u.ok() || at <= 0 {
		return nil, errJob
	}
	return func(q queue) {
		s, found := q.schedule(args[0])
		if found = found && s.number == number; found { // else somebody was faster
			q.fire(s, at)
		}
		q.flag(found)
	}, nil
}

// tellNext tells whoever has claimed a job that it has to make the next one of its schedule.
func (q queue) tellNext(j *Job) {
	if len(j.Schedule) == 0 {
		return
	}
	if s, found := q.schedule(j.Schedule); found && s.number == j.Number {
		j.Cron, j.Fires = s.cron, s.at
	}
}

func unschedule(q queue, args [][]byte) {
	s, found := q.schedule(args[0])
	if found {
		q.cancel(s)
		q.removeLater(scheduleKey(s.name))
	}
	q.flag(found)
}

func (q queue) shiftSchedules(by int64) {
	for _, key := range q.keysUnder('t') {
		s, _ := q.schedule(key[1:])
		s.at = timeshift.Add(s.at, by)
		q.setSchedule(s)
	}
}
