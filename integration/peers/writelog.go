package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/ringraft/ringraft/internal/sys/tasks"

	resp "github.com/ringraft/ringraft/integration/testkit/redis"
)

// This file is the open loop of the row large. It logs every write, because that row needs the latencies of any period, also while
// the load runs. ringraft bench prints only a summary at its end, and gives up after a pause of ten seconds.

const (
	writeRate        = 2000 // per second
	writeConnections = 50
	writePipeline    = 16  // writes that are due, and that a connection sends together
	writeValue       = 100 // bytes
	writeWait        = 5 * time.Minute
)

// write is an answered SET. Its times count from the start of the load.
type write struct {
	due, answered time.Duration
	err           error
}

type writes []write

// writeLog schedules the writes of one load, and keeps their outcomes.
type writeLog struct {
	start time.Time

	mu     sync.Mutex
	next   time.Duration // when the first write is due that no connection has claimed
	end    time.Duration // no write is due from then on
	writes writes        // in the order of their answers
}

func writeKey(n int) string { return numbered("small", n) }

// writeDuring writes until work has returned. It also waits for the writes that were due by then.
func (c *cluster) writeDuring(ctx context.Context, work func(context.Context, *writeLog) error) (writes, error) {
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil) // closes the connections
	var conns []*respConn
	for range writeConnections {
		conn, err := c.dialWriter(ctx)
		if err != nil {
			return nil, err
		}
		conns = append(conns, conn)
	}
	log := &writeLog{start: time.Now(), end: math.MaxInt64}
	var all sync.WaitGroup
	for _, conn := range conns {
		all.Go(func() {
			err := log.send(ctx, conn)
			if err != nil {
				stop(fmt.Errorf("writing: %w", err))
			}
		})
	}
	err := work(ctx, log)
	if err != nil {
		stop(err)
	}
	log.finish()
	all.Wait()
	return log.writes, context.Cause(ctx)
}

func (l *writeLog) elapsed() time.Duration { return time.Since(l.start) }

func (l *writeLog) pauseUntil(ctx context.Context, at time.Duration) error {
	tasks.Pause(ctx, at-l.elapsed())
	return ctx.Err()
}

func (l *writeLog) finish() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.end = l.elapsed()
}

// claim returns when the next writes are due. The first one may be in the future. The others are overdue.
func (l *writeLog) claim() (due []time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := l.elapsed()
	for l.next < l.end && len(due) < writePipeline {
		due = append(due, l.next)
		l.next += time.Second / writeRate
		if l.next > now {
			break
		}
	}
	return due
}

// send is the loop of one connection. It logs the server's errors, and returns those of the connection.
func (l *writeLog) send(ctx context.Context, conn *respConn) error {
	for {
		batch := l.claim()
		if len(batch) == 0 {
			return nil
		}
		var commands []byte
		for range batch {
			commands = resp.AppendCommand(commands, "SET", writeKey(rand.N(keySpace)), randomValue(writeValue))
		}
		err := l.pauseUntil(ctx, batch[0])
		if err != nil {
			return err
		}
		_ = conn.SetDeadline(time.Now().Add(writeWait)) // if it fails, Write does too
		_, err = conn.Write(commands)
		if err != nil {
			return err
		}
		for _, due := range batch {
			err := resp.Skip(conn.in)
			_, isAnswer := errors.AsType[resp.Error](err)
			if err != nil && !isAnswer {
				return err
			}
			l.add(due, err)
		}
	}
}

func (l *writeLog) add(due time.Duration, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.writes = append(l.writes, write{due, l.elapsed(), err})
}

// answered returns the writes so far. The caller must not change them.
func (l *writeLog) answered() writes {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.writes
}

func milliseconds(d time.Duration) float64 { return 1000 * d.Seconds() }

// latency returns a quantile of the acknowledged writes, in ms. It is 0 if there are none.
func (list writes) latency(share float64) float64 {
	var latencies []time.Duration
	for _, w := range list {
		if w.err == nil {
			latencies = append(latencies, w.answered-w.due)
		}
	}
	if len(latencies) == 0 {
		return 0
	}
	slices.Sort(latencies)
	return milliseconds(latencies[int(math.Ceil(share*float64(len(latencies))))-1])
}

// worstMinute returns the highest p99 of the writes that were due within one minute, in ms.
func (list writes) worstMinute(length time.Duration) (worst float64) {
	for from := time.Duration(0); from == 0 || from+time.Minute < length+progressEvery; from += progressEvery {
		var minute writes
		for _, w := range list {
			if w.due >= from && w.due < from+time.Minute {
				minute = append(minute, w)
			}
		}
		worst = max(worst, minute.latency(0.99))
	}
	return worst
}

// longestGap returns the longest time without an acknowledged write, in ms.
func (list writes) longestGap() float64 {
	var last, longest time.Duration
	for _, w := range list {
		longest = max(longest, w.answered-last)
		if w.err == nil {
			last = w.answered
		}
	}
	return milliseconds(longest)
}

func (list writes) failed() (n int) {
	for _, w := range list {
		if w.err != nil {
			n++
		}
	}
	return n
}

// period is a part of a load. The zero value is empty.
type period struct{ from, to time.Duration }

// failureOutside returns the error of the first failed write that did not overlap the period.
func (list writes) failureOutside(p period) error {
	for _, w := range list {
		overlaps := w.due < p.to && w.answered >= p.from
		if w.err != nil && !overlaps {
			return fmt.Errorf("a write failed %v after the start of the load: %w", w.answered.Round(time.Millisecond), w.err)
		}
	}
	return nil
}
