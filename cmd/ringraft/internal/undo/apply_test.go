package undo

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/client/direct"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/server"
)

// repeat calls step on another goroutine, until stop is called.
func (c *cluster) repeat(step func() error) (stop func()) {
	var stopped atomic.Bool
	var loop sync.WaitGroup
	loop.Go(func() {
		for !stopped.Load() {
			if err := step(); err != nil {
				c.Error(err)
				return
			}
		}
	})
	stop = func() {
		stopped.Store(true)
		loop.Wait()
	}
	c.Cleanup(stop)
	return stop
}

func TestLargeKeyChangesAtOneInstant(t *testing.T) {
	c := newCluster(t, server.LocalConfig{})
	c.push("list", "x", 4500)
	past := c.save()
	c.do("LTRIM", "list", 0, 9)
	reader := c.dial()
	stop := c.repeat(func() error {
		length, err := reader.Do("LLEN", "list")
		if length != int64(10) && length != int64(4500) {
			return fmt.Errorf("length = %v, %v, want 10 or 4500", length, err)
		}
		return nil
	})
	c.expectCounts(c.undo(everything, past), Counts{Reverted: 1})
	stop()
	c.expect("4500", "LLEN", "list")
}

func TestBlockedClientsAndWatchersNotice(t *testing.T) {
	c := newCluster(t, server.LocalConfig{})
	c.do("RPUSH", "list", "job")
	past := c.save()
	c.do("DEL", "list")
	_, cursor, err := c.client.WatchBatch(t.Context(), "list", 1, 0)
	c.must(err)
	blocked := c.dial()
	c.must(blocked.Send("BLPOP", "list", 0))
	c.must(blocked.Flush())
	c.apply(c.plan(everything, past), Counts{Restored: 1})
	reply, err := blocked.Receive()
	if text(reply) != "[list job]" {
		t.Errorf("BLPOP = %s, %v, want the job", text(reply), err)
	}
	events, _, err := c.client.WatchBatch(t.Context(), "list", 1, patience, client.WatchFrom(cursor))
	if len(events) == 0 || events[0].Why != "set" {
		t.Errorf("events = %v, %v, want a set", events, err)
	}
}

// workScript moves a delayed job to the list, and runs one from there. It drops a job without data.
const workScript = `
local due = redis.call('ZPOPMIN', ARGV[1] .. 'delayed')[1]
if due then redis.call('LPUSH', ARGV[1] .. 'wait', due) end
local job = redis.call('RPOP', ARGV[1] .. 'wait')
if job and redis.call('EXISTS', ARGV[1] .. job) == 1 then redis.call('SADD', 'done', ARGV[1] .. job) end
return job`

func TestConnectedWorkersLoseNoJob(t *testing.T) {
	c := newCluster(t, server.LocalConfig{Groups: 4})
	queues := []string{"q:a:", "q:b:", "q:c:"}
	for _, queue := range queues {
		for job := range 10 {
			c.do("HSET", fmt.Sprint(queue, job), "data", job)
		}
		c.do("RPUSH", queue+"wait", 0, 1, 2, 3, 4)
		c.do("ZADD", queue+"delayed", 0, 5, 0, 6, 0, 7, 0, 8, 0, 9)
	}
	past := c.save()
	c.do("FLUSHALL")
	plan := c.plan(Scope{Prefix: []byte("q:")}, past)
	for _, queue := range queues {
		worker := c.dial()
		c.repeat(func() error {
			_, err := worker.Do("EVAL", workScript, 0, queue)
			return err
		})
	}
	c.apply(plan, Counts{Restored: 36})
	for i := range 30 {
		c.do("EVAL", workScript, 0, queues[i%3])
	}
	c.expect("30", "SCARD", "done")
}

// interruptedConn breaks at the write that exceeds the budget, and calls interrupt.
type interruptedConn struct {
	net.Conn
	budget    *atomic.Int64 // bytes
	interrupt func()
}

func (c interruptedConn) Write(b []byte) (int, error) {
	left := c.budget.Add(-int64(len(b)))
	if left < 0 && left+int64(len(b)) >= 0 {
		c.interrupt()
		c.Close()
	}
	return c.Conn.Write(b)
}

// applyInterrupted loses the connection and cancels the undo after so many bytes.
func (c *cluster) applyInterrupted(past instant, bytes int64) (Counts, error) {
	ctx, cancel := context.WithCancel(c.Context())
	defer cancel()
	var budget atomic.Int64
	budget.Store(1 << 60)
	c.connect(client.Config{Dial: func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(ctx, network, address)
		return interruptedConn{conn, &budget, cancel}, err
	}})
	plan := c.plan(everything, past)
	budget.Store(bytes)
	return plan.Apply(ctx, nil)
}

func TestRepeatFinishesAnInterruptedUndo(t *testing.T) {
	c := newCluster(t, server.LocalConfig{})
	c.do("EVAL", "for i = 1, 8000 do redis.call('SET', 'key' .. i, i) end", 0)
	past := c.save()
	c.do("FLUSHALL")
	first, err := c.applyInterrupted(past, 150_000)
	if !errors.Is(err, client.ErrUnknownOutcome) || first.Restored == 0 || first.Unknown == 0 {
		t.Errorf("got %+v, %v, want some restored keys and an unknown outcome", first, err)
	}
	second := c.plan(everything, past)
	if second.Unchanged < first.Restored || second.Unchanged > first.Restored+first.Unknown {
		t.Errorf("%d keys are back after %+v", second.Unchanged, first)
	}
	_, err = second.Apply(t.Context(), nil)
	c.must(err)
	c.expectCounts(c.plan(everything, past).Counts, Counts{Unchanged: 8000})
}

func TestInterruptedUploadChangesNothing(t *testing.T) {
	c := newCluster(t, server.LocalConfig{Groups: 1})
	c.do("SET", "large", make([]byte, inlineBytes+pieceBytes))
	past := c.save()
	c.do("SET", "large", "small")
	counts, err := c.applyInterrupted(past, inlineBytes+pieceBytes/2)
	if err == nil || errors.Is(err, client.ErrUnknownOutcome) {
		t.Errorf("err = %v, want a known failure", err)
	}
	c.expectCounts(counts, Counts{})
	_, err = direct.Of(c.client).Ask(t.Context(), op.Replace{Key: []byte("large"), Pieces: 1}, client.Fresh)
	if !errors.Is(err, client.ErrRefused) {
		t.Errorf("with missing pieces: err = %v, want a refusal", err)
	}
	c.expect("small", "GET", "large")
	c.expectCounts(c.undo(everything, past), Counts{Reverted: 1})
}
