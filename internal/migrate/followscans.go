package migrate

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/gomodule/redigo/redis"

	"github.com/ringraft/ringraft/internal/rdb"
	"github.com/ringraft/ringraft/internal/tasks"
)

// This file follows a source that forbids PSYNC.

const scanLimits = "following by SCAN, DUMP and keyspace notifications. That is no snapshot, and misses FLUSHALL, FLUSHDB, SWAPDB, " +
	"deliveries to consumer groups, and all changes while notifications are off. So ringraft migrate finish copies all keys once more"

func (f *follower) followByScans(ctx context.Context, c *Cluster) error {
	j, history := f.journal, "run "+f.source.info["run_id"]
	if j.Phase != copying && j.History != history {
		return fmt.Errorf("the cluster has an earlier copy, and cannot resume: %s %w", f.From.Address, errRestarted)
	}
	c.note(scanLimits)
	config, err := redis.StringMap(f.source.do(ctx, 0, "CONFIG", "GET", "notify-keyspace-events"))
	if events := config["notify-keyspace-events"]; err != nil || !strings.Contains(events, "A") || !strings.Contains(events, "E") {
		c.note("set notify-keyspace-events to AE at the source, or changes arrive only with ringraft migrate finish")
	}
	if err := f.beginScans(ctx, history); err != nil {
		return err
	}
	l, err := c.newLoader(ctx)
	if err != nil {
		return err
	}
	defer l.close()
	m := &mirror{from: f.source, to: c.keyspace(), status: &f.status}
	defer m.to.close()
	m.put = func(key Key, v value) error { return l.replace(ctx, key, v) }
	m.flush = func() error { return cmp.Or(l.flush(ctx), j.commit(ctx)) } // Finish sees that the follower lives
	j.History, j.Scans = history, true
	if err := j.commit(ctx); err != nil {
		return err
	}
	return f.mirrorSource(ctx, m)
}

// beginScans starts a new move, unless one is resumed. It reads the source an extra time only if the cluster's keys are at stake.
func (f *follower) beginScans(ctx context.Context, history string) error {
	if f.claimed {
		return nil
	}
	if f.Replace {
		if err := f.inspect(ctx, f.source.dataset(ctx)); err != nil {
			return err
		}
	}
	f.journal.Scans = true
	return f.begin(ctx, history)
}

func (f *follower) mirrorSource(ctx context.Context, m *mirror) error {
	j, events := f.journal, &notifications{from: f.From, changes: &m.changes}
	defer events.close()
	for {
		if err := retry(ctx, func() error { return events.subscribe(ctx) }); err != nil {
			return fmt.Errorf("subscribing to the notifications of %s: %w", f.From.Address, err)
		}
		_, current := f.confirmSource(ctx)
		j.Busy = events.written.Swap(false)
		round, last := m.round, j.finish && !j.Busy && current
		if last {
			m.addAll()
			round = m.lastRound
		}
		if err := round(ctx); err != nil {
			return err
		}
		if last && j.finish && !events.written.Load() {
			return f.end(ctx)
		}
		j.Phase = replaying
		if err := j.commit(ctx); err != nil {
			return err
		}
		tasks.Pause(ctx, beat)
	}
}

func (l *loader) replace(ctx context.Context, key Key, v value) error {
	found := false
	if err := v(func(p *rdb.Part) error { found = true; return l.store(ctx, p) }); err != nil || found {
		return err
	}
	return l.add(ctx, newCommand(key.DB, "DEL", key.Name))
}

// notifications turns the keyspace events of a server into changes.
type notifications struct {
	from    Server
	changes *changes
	written atomic.Bool // a client has changed a key
	conn    redis.Conn
	reader  sync.WaitGroup
}

// subscribe does nothing while the subscription stands. With a new one, all keys count as changed.
func (n *notifications) subscribe(ctx context.Context) (err error) {
	if n.conn != nil && n.conn.Err() == nil {
		return nil
	}
	n.close()
	if n.conn, _, err = n.from.connect(ctx); err != nil {
		return err
	}
	if _, err := n.conn.Do("PSUBSCRIBE", "__keyevent@*__:*"); err != nil {
		n.close()
		return err
	}
	n.changes.addAll()
	n.reader.Go(n.read)
	return nil
}

func (n *notifications) read() {
	defer n.conn.Close()
	for {
		m, ok := redis.PubSubConn{Conn: n.conn}.ReceiveWithTimeout(0).(redis.Message)
		if !ok {
			return
		}
		number, event, _ := strings.Cut(strings.TrimPrefix(m.Channel, "__keyevent@"), "__:")
		if db, err := strconv.Atoi(number); err == nil && event != "keymiss" {
			n.changes.add(Key{db, string(m.Data)})
			n.written.CompareAndSwap(false, !strings.HasSuffix(event, "expired"))
		}
	}
}

func (n *notifications) close() {
	if n.conn != nil {
		n.conn.Close()
	}
	n.reader.Wait()
}
