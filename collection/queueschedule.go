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

func (c *Call) schedule(name []byte) (s schedule, found bool) {
	v, found := c.Get(scheduleKey(name))
	u := unpacker{b: v}
	return schedule{name, u.text(), u.number(), u.signed(), u.text()}, found
}

// fire makes the next job, for a wall time.
func (c *Call) fire(s schedule, at int64) {
	j, _ := ReadJob(s.job)
	j.Due, j.Schedule = at, s.name
	s.number = c.newNumber()
	s.at = c.fromWall(at)
	c.enqueue(j, s.number)
	c.setSchedule(s)
}

func (c *Call) setSchedule(s schedule) {
	var p packed
	p.text(s.cron)
	p.number(s.number)
	p.signed(s.at)
	p.text(s.job)
	c.set(scheduleKey(s.name), p)
}

// cancel removes the last job of a schedule, if nobody has claimed it.
func (c *Call) cancel(s schedule) {
	if j, found := c.job(s.number); found && (j.State == JobDelayed || j.State == JobReady || j.State == JobBehind) {
		c.removeJob(&j)
	}
}

// parseSchedule reads the name of a schedule, its text, and its first job. If there is this schedule already, it stays as it is.
func parseSchedule(args [][]byte) (do, error) {
	j, err := readNewJob(args[2])
	if err != nil || len(j.ID) > 0 || j.Due == 0 || len(args[0]) > MaxJobText || len(args[0]) == 0 || len(args[1]) > MaxJobText {
		return nil, errJob
	}
	at := j.Due
	j.Due = 0
	s := schedule{name: args[0], cron: args[1], job: j.Append(nil)}
	return func(c *Call) {
		old, found := c.schedule(s.name)
		last, there := c.job(old.number)
		same := found && bytes.Equal(old.cron, s.cron) && bytes.Equal(old.job, s.job)
		if same && (there && last.State != JobDead && last.State != JobDone || c.fromWall(at) <= old.at) {
			c.flag(false)
			return
		}
		c.cancel(old)
		c.fire(s, at)
		c.flag(true)
	}, nil
}

// parseNext reads the name of a schedule, the number of its last job, and when the next one is due.
func parseNext(args [][]byte) (do, error) {
	u := unpacker{b: args[1]}
	number, at := u.number(), u.signed()
	if !u.ok() || at <= 0 {
		return nil, errJob
	}
	return func(c *Call) {
		s, found := c.schedule(args[0])
		if found = found && s.number == number; found { // else somebody was faster
			c.fire(s, at)
		}
		c.flag(found)
	}, nil
}

// tellNext tells whoever has claimed a job that it has to make the next one of its schedule.
func (c *Call) tellNext(j *Job) {
	if len(j.Schedule) == 0 {
		return
	}
	if s, found := c.schedule(j.Schedule); found && s.number == j.Number {
		j.Cron, j.Fires = s.cron, s.at
	}
}

func unschedule(c *Call, args [][]byte) {
	s, found := c.schedule(args[0])
	if found {
		c.cancel(s)
		c.unset(scheduleKey(s.name))
	}
	c.flag(found)
}

func (c *Call) shiftSchedules(by int64) {
	for _, key := range c.keysUnder('t') {
		s, _ := c.schedule(key[1:])
		s.at = timeshift.Add(s.at, by)
		c.setSchedule(s)
	}
}
