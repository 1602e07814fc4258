package migrate

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/ringraft/ringraft/internal/redis/rdb"
)

// This file follows a source that forbids PSYNC.

const scanLimits = "following by SCAN, DUMP and keyspace notifications. That is no snapshot, and misses FLUSHALL, FLUSHDB, SWAPDB, " +
	"deliveries to consumer groups, and all changes while notifications are off. So ringraft migrate finish copies all keys once more"

func (f *follower) followByScans(ctx context.Context) error {
	j := f.journal
	c := j.cluster
	history := "run " + f.source.info["run_id"]
	if j.Phase != copying && j.History != history && !f.hasFailedOver() {
		return fmt.Errorf("the cluster has an earlier copy, and cannot resume: %s %w", f.from.Address, errRestarted)
	}
	c.note(scanLimits)
	config, err := redis.StringMap(f.source.do(ctx, 0, "CONFIG", "GET", "notify-keyspace-events"))
	if events := config["notify-keyspace-events"]; err != nil || !strings.Contains(events, "A") || !strings.Contains(events, "E") {
		c.note("set notify-keyspace-events to AE at the source, or changes arrive only with ringraft migrate finish")
	}
	if err := f.admitScans(ctx); err != nil {
		return err
	}
	l, err := j.newLoader(ctx)
	if err != nil {
		return err
	}
	defer l.close()
	m := &mirror{from: f.source, to: c.keyspaceOf(j.scope), status: &f.status}
	defer m.to.close()
	m.put = func(key Key, v value) error { return l.replace(ctx, key, v) }
	m.flush = func() error { return cmp.Or(l.flush(ctx), j.commit(ctx)) } // the commit fails after a takeover
	m.putLibraries = f.putLibraries
	if j.scope.isWhole() {
		m.putLibraries = m.to.setLibraries
	}
	j.Node = f.from.node
	j.History = history
	j.Scans = true
	if err := j.commit(ctx); err != nil {
		return err
	}
	return f.mirrorSource(ctx, m)
}

// admitScans waits for a new move to begin. It reads the source an extra time only if keys of the cluster or of other sources are at stake.
func (f *follower) admitScans(ctx context.Context) error {
	switch {
	case f.claimed:
		return nil
	case f.coordinator.Replace || !f.from.scope.isWhole():
		return f.admit(ctx, f.source.dataset(ctx))
	}
	return f.admit(ctx, func(rdb.Visitor) error { return nil })
}

func (f *follower) mirrorSource(ctx context.Context, m *mirror) error {
	events := &notifications{from: f.from, changes: &m.changes}
	defer events.close()
	subscribe := func() error {
		err := events.subscribe(ctx)
		if err != nil {
			f.publishOutage(err)
		}
		return err
	}
	for {
		if err := retry(ctx, subscribe); err != nil {
			return fmt.Errorf("subscribing to the notifications of %s: %w", f.from.Address, err)
		}
		if err := f.mirrorRound(ctx, m, events); err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-f.stream.wake:
		case <-time.After(beat):
		}
		if f.coordinator.ending.Load() {
			return nil
		}
	}
}

// mirrorRound copies the changed keys. For a finish request, it copies all keys once the source is quiet.
func (f *follower) mirrorRound(ctx context.Context, m *mirror, events *notifications) error {
	j := f.journal
	request := f.coordinator.request.Load()
	_, current := f.confirmSource(ctx, request != 0)
	j.Busy = events.written.Swap(false)
	mayFinish := request != 0 && !j.Busy && current
	if !mayFinish {
		f.state.caughtUp = 0
	}
	f.publish()
	round := m.round
	if mayFinish && f.state.caughtUp != request {
		m.addAll()
		round = m.lastRound
	}
	if err := round(ctx); err != nil {
		return err
	}
	j.Phase = replaying
	if err := j.commit(ctx); err != nil {
		return err
	}
	if mayFinish && !events.written.Load() {
		f.state.caughtUp = request
	}
	f.publish()
	return nil
}

func (l *loader) replace(ctx context.Context, key Key, v value) error {
	found := false
	if err := v(func(p *rdb.Part) error { found = true; return l.store(ctx, p) }); err != nil || found {
		return err
	}
	return l.delete(ctx, key)
}

// notifications turns the keyspace events of a server into changes.
type notifications struct {
	from    shard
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
			n.add(db, m.Data)
			n.written.CompareAndSwap(false, !strings.HasSuffix(event, "expired"))
		}
	}
}

func (n *notifications) add(sourceDB int, name []byte) {
	db, err := n.from.scope.clusterDB(sourceDB)
	if err != nil || !n.from.scope.slots.hasKey(name) {
		n.changes.addAll() // the scan reports a key outside the scope
		return
	}
	n.changes.add(Key{db, string(name)})
}

func (n *notifications) close() {
	if n.conn != nil {
		n.conn.Close()
	}
	n.reader.Wait()
}
