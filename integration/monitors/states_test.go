package monitors

import (
	"crypto/rand"
	"fmt"
	"strings"
	"syscall"
	"testing"

	"github.com/ringraft/ringraft/integration/testkit/livecluster"
	"github.com/ringraft/ringraft/integration/testkit/redisconn"
	"github.com/ringraft/ringraft/integration/testkit/suite"
)

// state is something that operators must see. It can be caused in Ringraft and in Redis.
type state struct {
	name      string
	atReplica bool // or else the master shows it
	// cause returns when a monitor could see the state. keep may be nil, and prolongs it.
	cause  func(s *servers, master, replica *livecluster.Node) (keep, end func())
	alerts []string
	// Telegraf must have this value in this field.
	field, value string
}

var states = []state{
	{name: "a crash", cause: crash, alerts: []string{"Down", "MissingReplica"}, field: "connected_slaves", value: "1"},
	{name: "a restart", atReplica: true, cause: restart, alerts: []string{"Restarted"}},
	{name: "a full copy", atReplica: true, cause: copyAll, alerts: []string{"Syncing", "LinkDown"}, field: "master_sync_in_progress", value: "1"},
	{name: "lag", cause: lag, alerts: []string{"ReplicaLags"}},
	{name: "a full disk", atReplica: true, cause: fillDisk, alerts: []string{"WritesToDiskFail"}, field: "aof_last_write_status", value: "err"},
	{name: "a full cache", cause: fillCache, alerts: []string{"MemoryNearlyFull", "Evicting"}, field: "maxmemory_policy", value: "allkeys-lru"},
	{name: "blocked clients", cause: block, alerts: []string{"BlockedClients"}, field: "blocked_clients", value: "1"},
	{name: "a slow command", cause: runSlowScript, alerts: []string{"SlowCommand"}},
	{name: "a lost quorum", cause: loseQuorum, alerts: []string{"MissingMaster", "LinkDown"}, field: "connected_slaves", value: "0"},
}

func crash(s *servers, master, replica *livecluster.Node) (keep, end func()) {
	replica.Kill()
	s.await(master, "connected_slaves", "1")
	return nil, replica.Start
}

func restart(s *servers, _, replica *livecluster.Node) (keep, end func()) {
	s.await(replica, "uptime_in_seconds", `[3-9]|\d\d+`) // or a reset of it could go unnoticed
	replica.Kill()
	replica.Start()
	s.await(replica, "master_link_status", "up")
	return nil, func() {}
}

func copyAll(s *servers, master, replica *livecluster.Node) (keep, end func()) {
	replica.Stop()
	replica.Wipe()
	writePages(s.t, master, 300)
	restoreSpeed := s.slowCopies(master)
	s.start(replica)
	s.await(replica, "master_sync_in_progress", "1")
	return nil, func() {
		restoreSpeed()
		s.await(replica, "master_link_status", "up")
		say(s.t, master, "FLUSHALL")
	}
}

func lag(s *servers, master, replica *livecluster.Node) (keep, end func()) {
	replica.Pause()
	keep = func() { say(s.t, master, "INCR visits") }
	suite.Eventually(s.t, "the master sees the lag", func() error {
		keep()
		return matches(master, "slave[01]", `.*lag=[1-9].*`)
	})
	return keep, func() { replica.Signal(syscall.SIGCONT) }
}

func fillDisk(s *servers, master, replica *livecluster.Node) (keep, end func()) {
	end = s.fillDisk(replica)
	say(s.t, master, "INCR visits")
	s.await(replica, "aof_last_write_status", "err")
	return nil, end
}

func fillCache(s *servers, master, _ *livecluster.Node) (keep, end func()) {
	say(s.t, master, "CONFIG SET maxmemory-policy allkeys-lru maxmemory 16mb")
	keep = func() { writePages(s.t, master, 200) }
	suite.Eventually(s.t, "keys are evicted", func() error {
		keep()
		return matches(master, "evicted_keys", `[1-9]\d*`)
	})
	return keep, func() { say(s.t, master, "FLUSHALL") }
}

func block(s *servers, master, _ *livecluster.Node) (keep, end func()) {
	err := redisconn.Dial(s.t, master.RESP).Send("BLPOP", "jobs", "0")
	if err != nil {
		s.t.Fatal(err)
	}
	s.await(master, "blocked_clients", "1")
	return nil, func() { say(s.t, master, "RPUSH jobs mail") }
}

func runSlowScript(s *servers, master, _ *livecluster.Node) (keep, end func()) {
	say(s.t, master, "CONFIG SET slowlog-log-slower-than 200000")
	say(s.t, master, "SLOWLOG RESET")
	conn := redisconn.Dial(s.t, master.RESP)
	for rounds := 1_000_000; !strings.Contains(strings.ToUpper(conn.Must(s.t, "SLOWLOG", "GET")), "EVAL"); rounds *= 2 {
		say(s.t, master, fmt.Sprint("EVAL for\ti=1,ARGV[1]do\tend 0 ", rounds))
	}
	return nil, func() { say(s.t, master, "SLOWLOG RESET") }
}

func loseQuorum(s *servers, master, _ *livecluster.Node) (keep, end func()) {
	replicas := s.Others(master)
	for _, replica := range replicas {
		replica.Kill()
	}
	s.await(master, "connected_slaves", "0")
	return nil, func() {
		for _, replica := range replicas {
			replica.Start()
		}
	}
}

// writePages writes so many values of about 100 KB.
func writePages(t *testing.T, node *livecluster.Node, count int) {
	t.Helper()
	conn := redisconn.Dial(t, node.RESP)
	defer conn.Socket.Close()
	for i := range count {
		conn.Must(t, "SET", fmt.Sprint("page:", i), strings.Repeat(rand.Text(), 4000))
	}
}
