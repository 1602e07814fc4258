package redisserver

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/ringraft/ringraft/integration/testkit/oracle"
	"github.com/ringraft/ringraft/integration/testkit/redis"
)

func appendOnlyFile(commands ...string) string {
	var file []byte
	for _, command := range commands {
		file = redis.AppendCommand(file, strings.Fields(command)...)
	}
	return string(file)
}

// runRedis leaves a dump, and newer append-only files.
func (s *site) runRedis() {
	redis := s.exec(oracle.Path(s), "--port", s.port, "--bind", "127.0.0.1", "--appendonly", "yes", "--save", "").ready()
	_, err := s.dial("tcp", "127.0.0.1:"+s.port).Do("FUNCTION", "LOAD", "#!lua name=l\nredis.register_function('f', function() return 7 end)")
	s.check(err)
	s.expect("SET from dump EXAT 3150000000 => OK", "SET large "+strings.Repeat("x", 3<<20)+" => OK", "SELECT 15 => OK", "RPUSH list a b => (2)",
		"SAVE => OK", "SELECT 0 => OK", "SET from aof KEEPTTL => OK")
	redis.stop(syscall.SIGTERM)
}

func TestOnlyTheFirstStartLoads(t *testing.T) {
	t.Parallel()
	for source, args := range map[string]string{"dump": "", "aof": "--appendonly yes"} {
		s := newSite(t)
		s.runRedis()
		files := func() string { return s.read("dump.rdb") + s.read("appendonlydir/appendonly.aof.1.incr.aof") }
		before := files()
		p := s.start(args).ready()
		s.expect("GET from => "+source, "EXPIRETIME from => (3150000000)", "FCALL f 0 => (7)", "INFO persistence => \nloading:0",
			"SELECT 15 => OK", "LRANGE list 0 -1 => [a b]", "DBSIZE => (1)", "FLUSHALL => OK")
		p.stop(os.Kill)
		s.start(args).ready()
		s.expect("DBSIZE => (0)")
		if files() != before {
			t.Error("Redis's files have changed")
		}
	}
}

func TestAFailedLoadNeverStartsEmpty(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.runRedis()
	dump := s.read("dump.rdb")
	s.start("--maxmemory 1mb").exits(false, "raise maxmemory")
	s.start("--maxmemory 1mb --maxmemory-policy volatile-lru --appendonly yes").exits(false, "raise maxmemory")
	for _, damaged := range []string{"", dump[:len(dump)/2], strings.Replace(dump, "from", "frog", 1)} {
		s.write("dump.rdb", damaged)
		s.start("").exits(false, "copy the file again")
	}
	s.check(os.Remove(s.path("dump.rdb")))
	s.start("").exits(false, "has not finished")
	s.startPlainServer().exits(false, "has not finished")
	s.write("dump.rdb", dump)
	s.start("--maxmemory-policy allkeys-lru").ready()
	s.expect("GET from => dump", "CONFIG GET maxmemory-policy => allkeys-lru")
}

func TestAFullCacheEvictsWhileItLoads(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	var commands []string
	for i := range 12 {
		commands = append(commands, fmt.Sprint("SET key", i, " ", strings.Repeat("x", 100_000)))
	}
	s.write("appendonly.aof", appendOnlyFile(commands...))
	s.start("--appendonly yes --maxmemory 1mb --maxmemory-policy allkeys-lfu").ready().prints("some were evicted").prints(`(RINGRAFT_MEMORY)" keys=2`).prints(`2 keys were evicted: \"key`)
	listed := regexp.MustCompile(`"key":"(\w+)"`).FindAllStringSubmatch(s.read("ringraft-data/evicted-keys.jsonl"), -1)
	if len(listed) != 2 {
		t.Fatalf("the list has %v, want 2 keys", listed)
	}
	s.expect("EXISTS " + listed[0][1] + " " + listed[1][1] + " => (0)")
	s.expect("DBSIZE => (10)", "CONFIG GET maxmemory => 1048576", "CONFIG GET maxmemory-policy => allkeys-lfu")
}

func TestAMaxmemoryThatDoesNotFitGetsAWarning(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.env = []string{"RINGRAFT_MEMORY=256MiB"}
	s.start("--maxmemory 200mb").ready().prints("maxmemory does not fit")
}

// The last file is a FIFO, so the load stops after it has stored the first.
func TestClientsWaitForALoadThatSurvivesAKill(t *testing.T) {
	t.Parallel()
	const args = "--appendonly yes --requirepass x"
	s := newSite(t)
	s.write("appendonlydir/appendonly.aof.manifest", "file first seq 1 type b\nfile last seq 1 type i\n")
	mark := "stored-before-the-kill" + strings.Repeat("x", 300<<10) // the load gathers shorter commands before it sends them
	s.write("appendonlydir/first", appendOnlyFile("INCRBY n 40", "APPEND mark "+mark))
	fifo := s.path("appendonlydir/last")
	s.check(syscall.Mkfifo(fifo, 0o600))
	p := s.start(args)
	s.expect("CONFIG GET * => NOAUTH")
	s.eventually("the check of the files", func() bool {
		f, err := os.OpenFile(fifo, os.O_WRONLY|syscall.O_NONBLOCK, 0)
		f.Close()
		return err == nil
	})
	s.eventually("the first keys", func() bool {
		segments, _ := os.ReadDir(s.path("ringraft-data/log"))
		return slices.ContainsFunc(segments, func(e os.DirEntry) bool {
			return strings.Contains(s.read("ringraft-data/log/"+e.Name()), "stored-before-the-kill")
		})
	})
	s.expect("INFO => NOAUTH", "AUTH x => OK", "INFO persistence => \nloading:1", "PING => LOADING", "GET n => LOADING", "SET n 0 => LOADING",
		"EVAL return 0 => LOADING", "MULTI => OK", "SET n 0 => LOADING", "EXEC => EXECABORT")
	p.stop(os.Kill)
	s.check(os.Remove(fifo))
	s.write("appendonlydir/last", appendOnlyFile("INCRBY n 2"))
	s.start(args).ready()
	s.expect("AUTH x => OK", "GET n => 42", fmt.Sprintf("STRLEN mark => (%d)", len(mark)), "SELECT 15 => OK", "DBSIZE => (0)")
}

func TestACutOffFileLoadsWithoutItsLastTransaction(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	file := appendOnlyFile("SET k complete", "MULTI", "SET k open", "EXEC")
	file = file[:len(file)-3]
	s.write("appendonly.aof", file)
	s.start("--appendonly yes --aof-load-truncated no").exits(false, "cut off")
	s.start("--appendonly yes").ready().prints("cut off")
	s.expect("GET k => complete")
	if s.read("appendonly.aof") != file {
		t.Error("the file has changed")
	}
}

func TestPlainServerWarnsOfADumpAndItsDataStays(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.write("dump.rdb", "never read")
	p := s.startPlainServer().prints("is not loaded")
	conn := s.dial("tcp", "127.0.0.1:"+s.port)
	s.eventually("a write", func() bool {
		_, err := conn.Do("SET", "k", "kept")
		return err == nil
	})
	p.stop(syscall.SIGTERM)
	s.start("").ready().prints("is not loaded")
	s.expect("GET k => kept")
	s.exec(s.bin+"/ringraft", "get", "k", "--endpoints", s.native()).exits(true, "kept")
}
