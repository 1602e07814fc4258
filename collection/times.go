package collection

import (
	"bytes"
	"encoding/binary"

	"github.com/ringraft/ringraft/internal/sys/timeshift"
)

// Collections store group time. Arguments and answers have wall time. This file converts between them, and moves the stored times.
// See docs/decisions/0108-cluster-time.md.

// toWall and fromWall convert a deadline or a due time. 0 is none.
func (c *Call) toWall(stored int64) int64 { return timeshift.Add(stored, c.WallOffset) }
func (c *Call) fromWall(wall int64) int64 { return timeshift.Add(wall, -c.WallOffset) }

func (c *Call) wallNow() int64 { return c.toWall(c.Now) }

// firstNumber returns the lowest number of a job that is pushed now. Numbers follow the log time, which never goes back.
func (c *Call) firstNumber() uint64 { return uint64(c.Now+c.LogOffset) * perPush }

// numberOffset is the wall time less the time in the numbers of jobs, in ms.
func (c *Call) numberOffset() int64 { return c.WallOffset - c.LogOffset }

// encodeForClient returns a stored job as answers have it.
func (c *Call) encodeForClient(j Job) []byte {
	j.Due = c.toWall(j.Due)
	j.Fires = c.toWall(j.Fires)
	j.Delay = c.numberOffset()
	return j.Append(nil)
}

// ShiftTimes adds so many ms to all stored times, and reports whether there are any. Ids stay.
func (c *Call) ShiftTimes(by int64) bool {
	switch c.Type {
	case Hash:
		c.shiftFields(by)
	case Stream:
		c.shiftConsumers(by)
	case Queue:
		c.shiftJobs(by)
		c.shiftSchedules(by)
	}
	c.save()
	return c.changed
}

// keysUnder returns copies of the keys that begin with one of the letters.
func (c *Call) keysUnder(letters ...byte) (keys [][]byte) {
	for _, letter := range letters {
		for key := range c.From([]byte{letter}) {
			if key[0] != letter {
				break
			}
			keys = append(keys, bytes.Clone(key))
		}
	}
	return keys
}

func (c *Call) shiftFields(by int64) {
	if c.ending() == 0 {
		return
	}
	c.ShortenInnerPages()
	for _, key := range c.keysUnder('d') {
		c.setEnd(key[endingHead:], timeshift.Add(int64(wordAt(key, 1)), by))
	}
}

func (c *Call) shiftConsumers(by int64) {
	for _, key := range c.keysUnder('c', 'p') {
		value, _ := c.Get(key)
		c.set(key, shiftStreamPair(key, value, by))
	}
}

// shiftStreamPair returns the value of a pair with later times. Only consumers and pending entries have any.
func shiftStreamPair(key, value []byte, by int64) []byte {
	isConsumer := key[0] == 'c' && len(value) == consumerSize
	isPending := key[0] == 'p' && len(value) == pendingSize
	if by == 0 || !isConsumer && !isPending {
		return value
	}
	value = bytes.Clone(value)
	binary.BigEndian.PutUint64(value[8:], wordAt(value, 8)+uint64(by))
	if isConsumer {
		binary.BigEndian.PutUint64(value[16:], uint64(shiftActive(int64(wordAt(value, 16)), by)))
	}
	return value
}

func shiftActive(active, by int64) int64 {
	if active == unknown {
		return unknown
	}
	return active + by
}

func (c *Call) shiftJobs(by int64) {
	for _, key := range c.keysUnder(byte(JobReady), byte(JobDelayed), byte(JobClaimed), byte(JobBehind), byte(JobDone)) {
		value, _ := c.Get(key)
		j := jobIn(key, value)
		if j.Due != 0 {
			c.move(&j, j.State, timeshift.Add(j.Due, by))
		}
	}
}

func (c *Call) shiftSchedules(by int64) {
	for _, key := range c.keysUnder('t') {
		s, _ := c.schedule(key[1:])
		s.at = timeshift.Add(s.at, by)
		c.setSchedule(s)
	}
}
