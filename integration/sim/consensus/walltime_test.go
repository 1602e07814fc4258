package consensus

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/simcluster"
	"github.com/ringraft/ringraft/integration/testkit/workload"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/server/transfer/archive"
	"github.com/ringraft/ringraft/server/transfer/backup"
)

// timedCommands send or show absolute times. SEC and MSEC are in the future, and PAYLOAD is the last dump.
const timedCommands = `time
eval return(redis.call('time')) 0
set k v exat SEC
pttl k
getex k pxat MSEC
pexpiretime k
expireat k SEC lt
pttl k
msetex 1 k v pxat MSEC
pttl k
expire k 100
expiretime k
dump k
restore k MSEC PAYLOAD absttl replace
pttl k
set k v pxat 1
exists k
hset h a 1 b 2 c 3
hexpireat h SEC fields 1 a
hexpire h 100 fields 1 b
hgetex h pxat MSEC fields 1 c
hsetex h keepttl fields 1 a 2
dump h
restore h 0 PAYLOAD replace
hpttl h fields 3 a b c
hpexpiretime h fields 3 a b c
xadd s 1-1 f v
xadd s * f v
xgroup create s g 0
xreadgroup group g ann streams s >
xclaim s g bob 0 1-1 time 5
xinfo stream s full
dump s
restore s 0 PAYLOAD replace
xpending s g - + 9
xinfo consumers s g
del h s`

// timedReplies runs them alone and in MULTI, in a cluster with a wall offset, at a node whose own clock is wrong.
func timedReplies(t *testing.T, offset time.Duration) (replies []string) {
	next := time.Now().Add(time.Minute + 500*time.Microsecond)
	future := next.Add(time.Hour)
	c := leaseCluster{Cluster: simcluster.NewUnformed(t, 3, 1)}
	c.setClocks(-offset)
	c.Form()
	c.setClocks(offset/2, 0, 0)
	conn := c.ServeRedis("n1").Dial()
	var payload string
	for _, multi := range []bool{false, true} {
		for line := range strings.Lines(timedCommands) {
			args := strings.Fields(line)
			values := strings.NewReplacer("MSEC", fmt.Sprint(future.UnixMilli()+7), "SEC", fmt.Sprint(future.Unix()), "PAYLOAD", payload)
			for i := range args {
				args[i] = values.Replace(args[i])
			}
			if multi {
				conn.Must(t, "multi")
				conn.Must(t, args...)
				args = []string{"exec"}
			}
			next = next.Add(100 * time.Millisecond)
			time.Sleep(time.Until(next))
			reply := strings.TrimPrefix(conn.Must(t, args...), "*1\r\n")
			if reply[0] == '-' {
				t.Errorf("%s: %s", line, reply)
			}
			if strings.HasPrefix(line, "dump") {
				_, payload, _ = strings.Cut(strings.TrimSuffix(reply, "\r\n"), "\r\n")
			}
			replies = append(replies, line+reply)
		}
	}
	if got := c.ClusterMap().WallOffset; got != offset.Milliseconds() {
		t.Errorf("the offset is %d ms, want %v", got, offset)
	}
	return replies
}

func TestSimRedisClientsSeeOnlyWallTime(t *testing.T) {
	t.Parallel()
	var want []string
	simcluster.InFakeTime(t, func(t *testing.T) { want = timedReplies(t, 0) })
	for _, offset := range []time.Duration{simcluster.Year, -simcluster.Year} {
		simcluster.InFakeTime(t, func(t *testing.T) {
			for i, got := range timedReplies(t, offset) {
				if got != want[i] {
					t.Errorf("with an offset of %v: got %q, want %q", offset, got, want[i])
				}
			}
		})
	}
}

// write gives the key of each group a value, and returns a later time that the archive has.
func (c leaseCluster) write(value string) time.Time {
	for _, g := range c.ClusterMap().Groups {
		c.Do(op.Set{Key: workload.KeyOf(c.ClusterMap(), g.ID), Value: []byte(value), TTL: time.Until(c.ends).Milliseconds()}, op.Local)
	}
	time.Sleep(time.Second)
	point := c.Nodes["n1"].Ask(op.Request{Op: clusterop.RestorePoint{Reason: clusterop.PointRequested}})
	time.Sleep(time.Second)
	return time.UnixMilli(point.Number)
}

// wantArchived checks the keys as a new cluster would get them from the archive.
func wantArchived(c *simcluster.ArchivedCluster, at time.Time, value string, ends time.Time, slack time.Duration) {
	c.T.Helper()
	check := func(err error) {
		c.T.Helper()
		if err != nil {
			c.T.Fatalf("the state %q: %v", value, err)
		}
	}
	opened, err := archive.Open(c.T.Context(), c.Store, archive.Keys{})
	check(err)
	instant, err := archive.NewReader(opened).Choose(c.T.Context(), archive.When{Time: at.UnixMilli()})
	check(err)
	var file bytes.Buffer
	check(instant.WriteBackup(c.T.Context(), &file, nil))
	r, err := backup.NewReader(bytes.NewReader(file.Bytes()))
	check(err)
	summary, err := r.Summarize()
	check(err)
	r, err = backup.NewReader(&file)
	check(err)
	r.Shift = summary.ShiftFor(placement.Map{FeatureLevel: op.ClusterTime})
	missing := len(summary.Groups)
	check(r.EachSlot(func(_ uint16, records []op.Adopted) error {
		for _, rec := range records {
			if string(rec.Value) == value && time.UnixMilli(rec.Deadline).Sub(ends).Abs() <= slack {
				missing--
			}
		}
		return nil
	}))
	if missing != 0 || instant.WallTime != at.UnixMilli() {
		c.T.Errorf("at %v, the archive lacks %d keys with %q and their deadline; asked for %v", time.UnixMilli(instant.WallTime), missing, value, at)
	}
}

func TestSimTheArchiveFollowsStepsOfTheClocks(t *testing.T) {
	simcluster.RunWithArchive(t, 1, func(t *testing.T, a *simcluster.ArchivedCluster) {
		a.Form()
		c := leaseCluster{a.Cluster, time.Now().Add(30 * time.Minute)}
		first := c.write("first")
		c.setClocks(time.Hour)
		time.Sleep(20 * time.Second)
		second := c.write("second")
		wantArchived(a, first, "first", c.ends.Add(time.Hour), time.Second)
		wantArchived(a, first.Add(time.Hour), "first", c.ends.Add(time.Hour), time.Second)
		wantArchived(a, second, "second", c.ends.Add(time.Hour), time.Second)
		c.setClocks(0)
		time.Sleep(20 * time.Second)
		wantArchived(a, c.write("third"), "third", c.ends, time.Second)
		wantArchived(a, second.Add(-time.Hour), "second", c.ends, time.Second)
	})
}

// A node with Config.Clock stamps entries as release 1.2 does.
func TestSimAGroupThatIsAheadIsSetBack(t *testing.T) {
	t.Parallel()
	for nodes, groups := range map[int]int{1: 1, 3: 3} {
		simcluster.InFakeTime(t, func(t *testing.T) {
			a := simcluster.NewArchivedCluster(t, nodes, groups)
			c := leaseCluster{a.Cluster, time.Now().Add(30 * time.Minute)}
			for _, s := range c.Nodes {
				s.Clock = func() int64 { return time.Now().Add(time.Duration(s.Skew.Load())).UnixMilli() }
			}
			c.Form()
			time.Sleep(3 * time.Second)
			before := c.write("before")
			time.Sleep(10 * time.Second)
			c.Nodes[c.Leader(1)].Skew.Store(int64(simcluster.Year))
			pushed := time.Now()
			ahead := c.write("ahead")
			c.setClocks(0)
			for _, s := range c.Nodes {
				s.Clock = nil
			}
			c.RestartAll()
			time.Sleep(3 * time.Second) // for the elections
			c.wantHealth("ahead of the cluster's: its leader sets it right")
			time.Sleep(15 * time.Second)
			c.wantHealth("healthy")
			uncounted := time.Since(pushed) // at most: the group's time has stood still, and then run at half speed
			c.wantLeases(uncounted)
			c.RestartAll()
			after := c.write("after")
			c.wantLeases(0)
			c.wantWallTime(0)
			time.Sleep(10 * time.Second) // for the pruner
			wantArchived(a, before, "before", c.ends, time.Second)
			wantArchived(a, ahead.Add(-time.Duration(c.ClusterMap().LogOffset)*time.Millisecond), "ahead", c.ends, uncounted)
			wantArchived(a, after, "after", c.ends, time.Second)
			c.CheckDigests()
		})
	}
}

func TestSimAStartWithAWrongClockPrunesNothing(t *testing.T) {
	t.Parallel()
	for _, nodes := range []int{1, 3} {
		for _, restarts := range []bool{true, false} { // to set the clocks right
			simcluster.InFakeTime(t, func(t *testing.T) {
				a := simcluster.NewArchivedCluster(t, nodes, nodes)
				a.Form()
				c := leaseCluster{a.Cluster, time.Now().Add(2 * simcluster.Year)}
				restartWith := func(skew time.Duration) {
					c.Stop()
					c.setClocks(skew)
					c.RestartAll()
				}
				good := c.write("good")
				c.write("bad")
				restartWith(simcluster.Year)
				time.Sleep(30 * time.Second)
				if restarts {
					restartWith(0)
				}
				c.setClocks(0)
				time.Sleep(30 * time.Second)
				wantArchived(a, good, "good", c.ends.Add(-simcluster.Year), time.Minute) // the outage counts against deadlines
				wantArchived(a, c.write("later"), "later", c.ends, time.Second)
			})
		}
	}
}
