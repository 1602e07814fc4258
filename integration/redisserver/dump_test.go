package redisserver

import (
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/ringraft/ringraft/integration/testkit/oracle"
)

// inRedis runs lines, as expect does, in a Redis that has loaded a copy of the site's dump.
func (s *site) inRedis(lines ...string) {
	s.Helper()
	other := newSite(s.T)
	other.write("dump.rdb", s.read("dump.rdb"))
	p := other.exec(oracle.Path(s), "--port", other.port, "--bind", "127.0.0.1", "--save", "").ready()
	other.expect(lines...)
	p.stop(os.Kill)
}

func TestTheDumpFollowsTheKeysAtTheIntervalsOfSave(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.start("--save 1 1").ready()
	for _, key := range []string{"first", "second"} {
		s.expect("SET " + key + " v => OK")
		s.eventually("a dump with the key "+key, func() bool {
			dump, _ := os.ReadFile(s.path("dump.rdb"))
			return strings.Contains(string(dump), key)
		})
	}
	s.inRedis("MGET first second => [v v]")
}

func TestConfigSetRefusesProtectionsThatItLacks(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.start("--cache").ready()
	conn := s.dial("tcp", "127.0.0.1:"+s.port)
	for name, value := range map[string]string{"appendonly": "yes", "appendfsync": "always", "proto-max-bulk-len": "1mb"} {
		if _, err := conn.Do("CONFIG", "SET", name, value); !strings.Contains(fmt.Sprint(err), "CONFIG SET failed") {
			t.Errorf("%s %s: %v, want a refusal", name, value, err)
		}
	}
	s.expect("CONFIG SET proto-max-bulk-len 512mb hz 50 appendonly no => OK", "CONFIG GET hz => 50",
		"CONFIG SET durability disk => OK", "CONFIG SET appendfsync everysec => OK", "CONFIG GET appendfsync => always")
}

func TestSaveWritesTheDump(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.runRedis()
	p := s.start("").ready()
	s.expect("SET from save => OK", "SAVE => OK", "CONFIG GET dbfilename => dump.rdb", "CONFIG GET dir => "+s.dir)
	s.inRedis("GET from => save", "FCALL f 0 => (7)", "SELECT 15 => OK", "LRANGE list 0 -1 => [a b]")

	conn := s.dial("tcp", "127.0.0.1:"+s.port)
	before, err := redis.Int64(conn.Do("LASTSAVE"))
	s.check(err)
	s.expect("SET from bgsave => OK", "BGSAVE => Background saving started")
	s.eventually("a later LASTSAVE", func() bool {
		last, _ := redis.Int64(conn.Do("LASTSAVE"))
		return last > before
	})
	s.inRedis("GET from => bgsave")

	s.expect("SET from unsaved => OK")
	p.stop(syscall.SIGTERM)
	s.inRedis("GET from => bgsave")
	s.start("").ready()
	s.expect("GET from => unsaved")
}

func TestASaveThatFailsSaysSo(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	p := s.start("--save 60 1").ready()
	s.write("temp-dump.rdb.part/obstacle", "")
	s.expect("SAVE => ERR writing", "INFO persistence => rdb_last_bgsave_status:err")
	s.check(p.Signal(syscall.SIGTERM))
	p.exits(false, "dump.rdb")
}

func TestACleanStopWritesTheDump(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	p := s.start("--save 900 1").ready()
	s.expect("SET k signal => OK", "CONFIG GET save => 900 1")
	s.check(p.Signal(syscall.SIGTERM))
	p.exits(true, "DB saved on disk")
	s.inRedis("GET k => signal")

	p = s.start("--save 900 1").ready()
	s.expect("SET k nosave => OK", "SHUTDOWN NOSAVE")
	p.exits(true, "node has stopped")
	s.inRedis("GET k => signal")

	p = s.start("").ready()
	s.expect("SHUTDOWN SAVE")
	p.exits(true, "DB saved on disk")
	s.inRedis("GET k => nosave")
}

func TestNoStartBesideAnUnknownFile(t *testing.T) {
	t.Parallel()
	const refusal = "is not the file that this node has loaded or written"
	for _, args := range []string{"", "--appendonly yes"} {
		s := newSite(t)
		s.runRedis()
		p := s.start(args).ready()
		s.expect("SET from trial => OK")
		p.stop(os.Kill)

		p = s.exec(oracle.Path(s), "--port", s.port, "--bind", "127.0.0.1", "--appendonly", "yes", "--save", "").ready()
		s.expect("SET from later => OK", "SAVE => OK")
		p.stop(syscall.SIGTERM)
		s.start(args).exits(false, refusal)
		s.check(os.Rename(s.path("ringraft-data"), s.path("trial")))
		s.start(args).ready()
		s.expect("GET from => later")
	}

	s := newSite(t)
	p := s.start("").ready()
	s.expect("SET k monday => OK", "SAVE => OK")
	backup := s.read("dump.rdb")
	s.expect("SET k tuesday => OK", "SAVE => OK")
	p.stop(os.Kill)
	s.write("dump.rdb", backup)
	s.start("").exits(false, refusal)
	s.check(os.Remove(s.path("dump.rdb")))
	s.start("").ready().stop(os.Kill)
	s.port = s.ports.Next()
	s.start("--dbfilename second.rdb").exits(false, "give each instance its own dir")
}

// fetchDump returns the file that redis-cli --rdb would write.
func (s *site) fetchDump() string {
	s.Helper()
	conn, err := net.Dial("tcp", "127.0.0.1:"+s.port)
	s.check(err)
	defer conn.Close()
	s.check(conn.SetDeadline(time.Now().Add(patience)))
	_, err = io.WriteString(conn, "REPLCONF rdb-only 1\r\nSYNC\r\n")
	s.check(err)
	replies, err := io.ReadAll(conn)
	s.check(err)
	mark, dump, _ := strings.Cut(strings.TrimPrefix(string(replies), "+OK\r\n$EOF:"), "\r\n")
	return strings.TrimSuffix(dump, mark)
}

func TestARestartBesideADumpThatTheNodeHasSent(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	p := s.start("").ready()
	s.expect("SET k sent => OK")
	sent := s.fetchDump()
	s.expect("SET k later => OK")
	for _, dump := range []string{"", sent[:len(sent)-12], sent} {
		p.stop(os.Kill)
		s.write("dump.rdb", dump)
		p = s.start("").ready()
		s.expect("GET k => later")
	}
	p.prints("has sent is not loaded")

	other := newSite(t)
	other.start("").ready().stop(os.Kill)
	other.write("dump.rdb", sent)
	other.start("").exits(false, "is not the file")
	s.inRedis("GET k => sent")
}

func TestAnUpgradeBesideADumpThatTheOldReleaseHasSent(t *testing.T) {
	t.Parallel()
	withoutFields := func(value string) string {
		return "REDIS0010\xfe\x00\x00\x01k\x03" + value + "\xff" + strings.Repeat("\x00", 8)
	}
	for release, state := range map[string]string{"1.2": `{}`, "1.3.0": `{"known_files":{"dbfilename":"dump.rdb"}}`} {
		t.Run(release, func(t *testing.T) {
			s := newSite(t)
			s.start("").ready().stop(os.Kill)
			s.write("ringraft-data/redis-server.json", state)
			s.write("dump.rdb", withoutFields("own"))
			s.check(os.Chtimes(s.path("dump.rdb"), time.Time{}, time.Now().Add(time.Hour)))
			s.start("").ready().prints("has sent is not loaded").stop(os.Kill)
			s.start("").ready().stop(os.Kill)
			s.write("dump.rdb", withoutFields("new"))
			s.start("").exits(false, "is not the file")
		})
	}
}

func TestOldAppendOnlyFilesAreNotLoadedBesideALaterDump(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.runRedis()
	p := s.start("--appendonly yes").ready()
	s.expect("SET from save => OK", "SAVE => OK")
	p.stop(os.Kill)
	s.check(os.RemoveAll(s.path("ringraft-data")))
	s.start("--appendonly yes").exits(false, "start with appendonly no")
	s.start("").ready()
	s.expect("GET from => save")
}

func TestAStartWithAppendOnlyFilesDoesNotAcceptAnotherDump(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.runRedis()
	backup := s.read("dump.rdb")
	p := s.start("--appendonly yes").ready()
	s.expect("SAVE => OK")
	p.stop(os.Kill)
	s.write("dump.rdb", backup)
	s.start("--appendonly yes").ready().stop(os.Kill) // Redis ignores the dump, too
	s.start("").exits(false, "is not the file")
}

// Release 1.2 has recorded no fingerprints.
func TestAnOlderDataDirectoryGoesByTheFilesAge(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.runRedis()
	s.start("").ready().stop(os.Kill)
	s.write("ringraft-data/redis-server.json", fmt.Sprintf(`{"loaded":%q}`, s.path("dump.rdb")))
	s.check(os.Chtimes(s.path("dump.rdb"), time.Time{}, time.Now().Add(time.Hour)))
	s.start("").exits(false, "is not the file")
	s.check(os.Chtimes(s.path("dump.rdb"), time.Time{}, time.Now().Add(-time.Hour)))
	s.start("").ready()
	s.expect("GET from => dump")
}

func TestDirectivesOfCommonCharts(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	secret := strings.Repeat("b840fc02", 5)
	s.write("redis.conf", `rename-command FLUSHDB ""
rename-command flushall ""
rename-command SWAPDB ""
rename-command CONFIG `+secret+`
user app on >a-password ~config %R~rates ~jobs:* +@all
`)
	p := s.start("redis.conf").ready()
	s.expect("SET rates 1 => OK", "SET rates:eur 1 => OK", "FLUSHDB => unknown command", "flushall => unknown command",
		"EVAL return(redis.pcall('flushall')) 0 => ERR", "CONFIG GET databases => unknown command", secret+" GET databases => 16", "DBSIZE => (2)",
		"ACL LIST => ~jobs:* ~config %R~rates")
	s.expect("AUTH app a-password => OK", "SET config 1 => OK", "GET config => 1", "SET config2 1 => NOPERM", "GET rates => 1", "SET rates 2 => NOPERM",
		"GET rates:eur => NOPERM", "KEYS rates* => [rates]", "SET jobs:1 1 => OK")
	p.stop(os.Kill)

	s.start("redis.conf --min-replicas-to-write 1").ready().prints("writes are refused")
	s.expect("SET k 1 => NOREPLICAS", "EVAL return(1) 0 => NOREPLICAS", "GET rates => 1")
}
