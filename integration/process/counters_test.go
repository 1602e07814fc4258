package process

import (
	"bufio"
	"context"
	"math/rand/v2"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/livecluster"
	"github.com/ringraft/ringraft/integration/testkit/redis"
	"github.com/ringraft/ringraft/integration/testkit/short"
	"github.com/ringraft/ringraft/integration/testkit/suite"
)

// busyCounters are counted up through all nodes, and read there in pipelines. No answer may be lower than
// one that had arrived anywhere before the question was sent.
type busyCounters struct {
	t     *testing.T
	gets  []byte // the commands that read all counters
	shown [256]atomic.Int64
	reads atomic.Int64
}

// saw notes what a finished call has shown.
func (w *busyCounters) saw(i int, value int64) {
	for old := w.shown[i].Load(); value > old && !w.shown[i].CompareAndSwap(old, value); old = w.shown[i].Load() {
	}
}

// TestOrderHoldsForFreshReads while processes die, stand still and hand over.
func TestOrderHoldsForFreshReads(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	c := livecluster.Start(t, 3)
	readers := 1
	if *suite.SoakFlag > 0 {
		readers = 4
	}
	underFewFaults(c, freshReads(c, readers))
}

// freshReads has so many readers at each node.
func freshReads(c *livecluster.Cluster, readers int) feature {
	w := &busyCounters{t: c.T}
	for i := range w.shown {
		w.gets = redis.AppendCommand(w.gets, "GET", w.key(i))
	}
	return feature{activities: append(atEachNode(c, 1, w.count), atEachNode(c, readers, w.read)...), healed: func() {
		before := w.reads.Load()
		c.T.Logf("%d fresh reads", before)
		if !suite.ComesTrue(suite.Timeout, func() bool { return w.reads.Load() > before }) { // a paused coordinator can lock counters for seconds
			c.T.Error("nothing is read after the faults")
		}
	}}
}

// count counts some counters up.
func (w *busyCounters) count(ctx context.Context, conn *bufio.ReadWriter) error {
	const together = 8
	first := rand.IntN(len(w.shown))
	var commands []byte
	for i := range together {
		commands = redis.AppendCommand(commands, "INCR", w.key(first+i))
	}
	if err := send(conn, commands); err != nil {
		return err
	}
	for i := range together {
		value, err := readNumber(conn.Reader)
		if err != nil {
			return err
		}
		w.saw((first+i)%len(w.shown), value)
	}
	return suite.Sleep(ctx, time.Duration(rand.IntN(100))*time.Millisecond)
}

// read reads all counters.
func (w *busyCounters) read(_ context.Context, conn *bufio.ReadWriter) error {
	var least [len(w.shown)]int64
	for i := range w.shown {
		least[i] = w.shown[i].Load()
	}
	if err := send(conn, w.gets); err != nil {
		return err
	}
	for i := range w.shown {
		value, err := readNumber(conn.Reader)
		if err != nil {
			return err
		}
		if value >= 0 && value < least[i] {
			w.t.Errorf("%s is %d after %d was shown", w.key(i), value, least[i])
		}
		w.saw(i, value)
	}
	w.reads.Add(int64(len(w.shown)))
	return nil
}

func (w *busyCounters) key(i int) string { return "busy-" + strconv.Itoa(i%len(w.shown)) }

func send(conn *bufio.ReadWriter, commands []byte) error {
	if _, err := conn.Write(commands); err != nil {
		return err
	}
	return conn.Flush()
}

// readNumber reads an answer that is a number or its text. It returns 0 for none, and -1 for an error.
func readNumber(from *bufio.Reader) (int64, error) {
	reply, err := redis.Read(from)
	switch {
	case err != nil || reply.IsNil():
		return 0, err
	case reply.Text[0] == '-':
		return -1, nil
	case reply.Text[0] == '$':
		return strconv.ParseInt(reply.Content(), 10, 64)
	}
	return strconv.ParseInt(reply.Line()[1:], 10, 64)
}
