package redisserver

import (
	"fmt"
	"net"
	"os"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/ringraft/ringraft/integration/testkit/oracle"
	"github.com/ringraft/ringraft/server/redisconf"
)

func TestTwoInstancesHaveTheirOwnSettings(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.write("input", "maxmemory 64MB\nmaxmemory-policy allkeys-lfu\ntimeout 300\ntcp-keepalive 45\nnotify-keyspace-events Ex\nslowlog-max-len 7\nmaxclients 50\n")
	p := s.start("- --save 60 1 --hz 20").ready().prints(`directives=hz`)
	s.expect("CONFIG GET maxmemory* => [maxmemory 67108864 maxmemory-policy allkeys-lfu]", "CONFIG GET timeout => 300",
		"CONFIG GET notify* => xE", "CONFIG GET slowlog-max-len => 7", "CONFIG GET tcp-keepalive => 45", "CONFIG GET maxclients => 50]")
	other := newSite(t)
	other.exec(s.bin+"/ringraft", "redis-server", "--port", other.port).ready().expect("CONFIG GET maxmemory-policy => noeviction")
	p.stop(os.Kill)
	s.start("").ready()
	s.expect("CONFIG GET maxmemory-policy => noeviction", "CONFIG GET timeout => [timeout 0]", "CONFIG GET notify* => events ]")
}

func TestAClientFlagIsNoDirective(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.exec(s.bin+"/ringraft", "--user", "ops", "redis-server", "--port", s.port).exits(false, "no flags before")
}

func TestTheEnvironmentFormsACluster(t *testing.T) {
	t.Parallel()
	sites := []*site{newSite(t), newSite(t), newSite(t)}
	var members []string
	for i, s := range sites {
		peer := s.ports.NextAddress()
		members = append(members, fmt.Sprintf("n%d=%s", i, peer))
		s.env = []string{fmt.Sprint("RINGRAFT_ID=n", i), "RINGRAFT_PEER=" + peer, "RINGRAFT_NATIVE=127.0.0.1:0", "RINGRAFT_REQUIREPASS=x"}
	}
	var nodes []*process
	for _, s := range sites {
		s.env = append(s.env, "RINGRAFT_INIT="+strings.Join(members, ","))
		s.write("dump.rdb", "")
		s.start("").exits(false, "ringraft import")
		nodes = append(nodes, s.start("--dbfilename none"))
		if len(nodes) == 1 {
			s.expect("PING => LOADING", "AUTH x => LOADING", "SUBSCRIBE c => LOADING", "CONFIG GET dir => LOADING")
		}
	}
	for i, p := range nodes {
		p.ready().expect("GET n => NOAUTH", "AUTH x => OK", fmt.Sprintf("INCR n => (%d)", i+1), "CONFIG GET maxmemory-policy => noeviction")
	}
}

func TestAWitnessLeavesTheSettingsToTheDataNodes(t *testing.T) {
	t.Parallel()
	sites := []*site{newSite(t), newSite(t), newSite(t)}
	var members []string
	for i, s := range sites {
		peer := s.ports.NextAddress()
		members = append(members, fmt.Sprintf("n%d=%s", i, peer))
		s.env = []string{fmt.Sprint("RINGRAFT_ID=n", i), "RINGRAFT_PEER=" + peer, "RINGRAFT_NATIVE=127.0.0.1:0", fmt.Sprint("RINGRAFT_WITNESS=", i == 2)}
	}
	var nodes []*process
	for i, s := range sites {
		s.env = append(s.env, "RINGRAFT_INIT="+strings.Join(members, ","))
		nodes = append(nodes, s.start("--min-replicas-to-write 2 --maxmemory "+[]string{"70000000", "70000000", "2000000"}[i]))
	}
	for _, p := range nodes {
		p.ready()
	}
	nodes[2].prints("leaves these settings").stop(os.Interrupt)
	sites[2].start("").ready().expect("CONFIG GET maxmemory => 70000000", "ROLE => slave")
	conn := sites[0].dial("tcp", "127.0.0.1:"+sites[0].port)
	sites[0].eventually("a write with two replicas", func() bool {
		_, err := conn.Do("SET", "k", "v")
		return err == nil
	})
}

func TestAllSettingsOfRedisAreKnown(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.exec(oracle.Path(t), "--port", s.port, "--bind", "127.0.0.1").ready()
	settings, err := redis.StringMap(s.dial("tcp", "127.0.0.1:"+s.port).Do("CONFIG", "GET", "*"))
	s.check(err)
	for name, value := range settings {
		if _, err := redisconf.Load([]string{"--" + name, value}, nil); err != nil {
			t.Errorf("%s %q: %v", name, value, err)
		}
	}
}

func TestSystemdIsNotified(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	systemd, err := net.ListenPacket("unixgram", s.path("notify"))
	s.check(err)
	defer systemd.Close()
	s.check(systemd.SetDeadline(time.Now().Add(patience)))
	s.env = []string{"NOTIFY_SOCKET=" + s.path("notify")}
	s.write("lib/redis.conf", "daemonize yes\npidfile pid\nlogfile log\ndir lib\n")
	p := s.start("lib/redis.conf --supervised systemd --daemonize no")
	for message := make([]byte, 200); !strings.Contains(string(message), "READY=1"); {
		_, _, err := systemd.ReadFrom(message)
		s.check(err)
	}
	s.expect("PING => PONG")
	s.start("lib/redis.conf").exits(false, "locked")
	if got := s.read("lib/pid"); got != fmt.Sprintln(p.Pid()) {
		t.Errorf("the pidfile has %q", got)
	}
	s.check(os.Remove(s.path("lib/log"))) // as logrotate does
	p.stop(syscall.SIGTERM)
	p.exits(true, "")
	if s.read("lib/pid") != "" || !strings.Contains(s.read("lib/log"), "stopped") {
		t.Errorf("after the stop: pidfile %q, log %q", s.read("lib/pid"), s.read("lib/log"))
	}
}

func TestADaemonOutlivesItsCommand(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.write("input", "pidfile pid\nrequirepass x")
	s.start("- --daemonize yes").exits(true, "")
	pid, err := strconv.Atoi(strings.TrimSpace(s.read("pid")))
	s.check(err)
	defer syscall.Kill(pid, syscall.SIGKILL)
	s.expect("AUTH x => OK")
}

func TestAConfigurationWithoutPersistenceLearnsOfTheCache(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.write("input", "save \"\"\nappendonly no\n")
	s.start("-").ready().prints("emptied at the exit")
	s.expect("CONFIG GET on-data-loss => wait", "CONFIG GET maxmemory-policy => noeviction")
	cache := newSite(t)
	cache.start("--cache --maxmemory 64mb").ready()
	cache.expect("CONFIG GET on-data-loss => reset", "CONFIG GET durability => os", "CONFIG GET maxmemory-policy => allkeys-lru")
}
