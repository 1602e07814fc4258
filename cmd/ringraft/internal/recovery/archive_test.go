package recovery

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode/utf16"

	"github.com/gomodule/redigo/redis"

	"github.com/ringraft/ringraft/cmd/ringraft/internal/clitest"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/integration/testkit/fakes3"
	"github.com/ringraft/ringraft/integration/testkit/testhash"
	"github.com/ringraft/ringraft/server"
)

// archivedShell has a node that archives into a directory.
type archivedShell struct {
	*clitest.Shell
	t     *testing.T
	dir   string
	redis redis.Conn
	node  *server.Node
}

func newArchivedShell(t *testing.T, cfg server.Config) *archivedShell {
	cfg.Archive = cmp.Or(cfg.Archive, filepath.Join(t.TempDir(), "archive"))
	cfg.Redis = "127.0.0.1:0"
	cfg.RedisMode = "standalone"
	node, err := server.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = node.Close() }) // some tests damage the archive
	for node.Map().Epoch == 0 && t.Context().Err() == nil {
		time.Sleep(time.Millisecond)
	}
	if node.Map().Archive.AwaitsRestore { // its archive has the keys of a predecessor
		return newShellOf(t, node, cfg.Archive)
	}
	if err := node.Ready(t.Context()); err != nil {
		t.Fatal(err)
	}
	return newShellOf(t, node, cfg.Archive)
}

func newShellOf(t *testing.T, node *server.Node, dir string) *archivedShell {
	conn, err := redis.Dial("tcp", node.Redis())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	shell := &clitest.Shell{Env: map[string]string{"RINGRAFT_ENDPOINTS": node.Native(), "RINGRAFT_TIMEOUT": "2m"}}
	return &archivedShell{shell, t, dir, conn, node}
}

// send runs Redis commands, which commas separate.
func (s *archivedShell) send(commands string) {
	s.t.Helper()
	for command := range strings.SplitSeq(commands, ",") {
		words := strings.Fields(command)
		if _, err := s.redis.Do(words[0], redis.Args{}.AddFlat(words[1:])...); err != nil {
			s.t.Fatalf("%s: %v", command, err)
		}
	}
}

func (s *archivedShell) run(line string) clitest.Outcome { return s.Run(s.t, strings.Fields(line)...) }

func (s *archivedShell) wantValues(keys, want string) {
	s.t.Helper()
	values, err := redis.Strings(s.redis.Do("mget", redis.Args{}.AddFlat(strings.Fields(keys))...))
	if got := strings.Join(values, ","); got != want {
		s.t.Errorf("%s: got %q, %v; want %q", keys, got, err, want)
	}
}

func wantOutput(t *testing.T, o clitest.Outcome, code int, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if o.Code != code || !strings.Contains(o.Out, part) {
			t.Errorf("got %+v; want exit code %d and %q", o, code, part)
		}
	}
}

func TestUndoBringsAPrefixBackAndCanBeUndone(t *testing.T) {
	t.Parallel()
	for _, groups := range []int{1, 3} {
		s := newArchivedShell(t, server.Config{Slots: testhash.Hash().String(), Groups: groups})
		const keys = "jobs:1 jobs:2 jobs:3 other"
		s.send("mset jobs:1 a jobs:2 b other c, hset jobs:h f v, flushall, flushall, mset jobs:2 x jobs:3 y")
		s.run("undo jobs: --to before-flush --dry-run").Check(t, 0, "nothing was changed\n", "2 to restore, 1 to revert, 1 to delete")
		s.run("undo jobs: --to before-flush").Check(t, console.ExitUsage, "", "the answer is not yes")
		s.wantValues(keys, ",x,y,")
		s.RunWith(t, "yes\n", "undo", "jobs:", "--to", "before-flush").Check(t, 0, "2 restored, 1 reverted, 1 deleted\n", "restore point: 2")
		s.wantValues(keys, "a,b,,")
		s.run("undo jobs: --to before-flush --yes").Check(t, 0, "nothing was changed\n", "3 unchanged")
		s.run("undo jobs: --to before-undo --yes").Check(t, 0, "1 restored, 1 reverted, 2 deleted\n", "to take this undo back")
		s.wantValues(keys, ",x,y,")
		s.run("undo --db 0 --to before-flush --missing-only --yes").Check(t, 0, "3 restored, 0 reverted, 0 deleted\n", "2 newer keys")
		s.wantValues(keys, "a,x,y,c")
		wantOutput(t, s.run("cluster events"), 0, `undo by user "default": prefix "jobs:" in database 0 back to 2`)
		wantOutput(t, s.run("history jobs:h"), 0, "deleted\n", `set      hash of 1: "f"="v"`)
		wantOutput(t, s.run("history jobs:2 -o json"), 0, `"event":"set"`, `"value":"x"`)
		wantOutput(t, s.run("archive status"), 0, "before flush", "before undo", "restorable      2")
		wantOutput(t, s.run("archive verify"), 0, "\nok\n")
	}
}

func TestUndoEvictsOnlyIfItMay(t *testing.T) {
	t.Parallel()
	s := newArchivedShell(t, server.Config{Slots: testhash.Hash().String(), Groups: 1, MaxMemory: 4 << 20, MaxMemoryPolicy: "allkeys-lru"})
	fill := func(prefix string) {
		for i := range 30 {
			s.send(fmt.Sprint("set ", prefix, i, " ", strings.Repeat("x", 100_000)))
		}
	}
	// An archive begins at the newest snapshot. These writes cause snapshots, so it must have begun before them.
	s.run("archive base").Check(t, 0, "each group has a new base\n", "")
	fill("old:")
	s.send("flushall, set oldest x")
	fill("new:")
	s.run("undo old: --to before-flush --yes").Check(t, console.ExitCondition, "", "--may-evict")
	s.wantValues("old:0", "")
	s.run("undo old: --to before-flush --yes --may-evict").Check(t, 0, "30 restored, 0 reverted, 0 deleted\n", `keys were evicted: "oldest", "new:0", `)
	s.wantValues("oldest", "")
}

// TestUndoBringsLongValuesBack, whose entries go from the log to the archive in parts.
func TestUndoBringsLongValuesBack(t *testing.T) {
	t.Parallel()
	for name, cfg := range map[string]server.Config{"shared": {Log: "shared"}, "cache": {Cache: true}, "bolt": {Log: "bolt"}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			cfg.Data = t.TempDir()
			cfg.Init = []server.Member{{ID: "n1", Peer: "127.0.0.1:1"}}
			cfg.Groups = 2
			cfg.Slots = testhash.Hash().String()
			s := newArchivedShell(t, cfg)
			s.run("archive base").Check(t, 0, "each group has a new base\n", "")
			values := []string{strings.Repeat("first", 2<<20), strings.Repeat("second", 2<<20)}
			s.send(fmt.Sprint("set short 1, set k0 ", values[0], ", set short 2, set k1 ", values[1], ", flushall"))
			s.run("undo k --to before-flush --yes").Check(t, 0, "2 restored, 0 reverted, 0 deleted\n", "restore point")
			restored, err := redis.Strings(s.redis.Do("mget", "k0", "k1"))
			if err != nil || !slices.Equal(restored, values) {
				t.Errorf("the values differ, with the error %v", err)
			}
			wantOutput(t, s.run("archive verify"), 0, "\nok\n")
		})
	}
}

func TestUndoRefusesBadInput(t *testing.T) {
	t.Parallel()
	s := newArchivedShell(t, server.Config{Slots: testhash.Hash().String(), Groups: 1})
	s.send("set a 1, flushall")
	s.run("undo --to 1m").Check(t, console.ExitUsage, "", "name the keys")
	s.Run(t, "undo", "", "--to", "1m").Check(t, console.ExitUsage, "", "name the keys")
	s.run("undo a").Check(t, console.ExitUsage, "", "--to needs a time")
	s.run("undo a --to noonish").Check(t, console.ExitUsage, "", "is not a time")
	s.run("undo a --to 2d --yes").Check(t, console.ExitFailed, "", "the nearest good time is 2")
	s.run("undo a* --to before-flush").Check(t, 0, "nothing was changed\n", "no pattern")
	other := clitest.NewShell(t)
	other.Run(t, "undo", "a", "--to", "1s").Check(t, console.ExitCondition, "", "has no archive")
	other.Run(t, "undo", "a", "--to", "1s", "--archive", s.dir).Check(t, console.ExitFailed, "", "is the archive of cluster")

	s.send("acl setuser default on nopass ~* &* +@all, acl setuser app on >a-long-password ~* +@read +@write")
	s.Env["RINGRAFT_SECRET"] = "a-long-password"
	s.run("undo a --to before-flush --yes --user app").Check(t, console.ExitFailed, "", "undo is refused")
	s.wantValues("a", "")
}

func TestAnEncryptedArchiveRestoresIntoAnotherCluster(t *testing.T) {
	t.Parallel()
	offline, key, wrong := clitest.Invocation{}, filepath.Join(t.TempDir(), "key"), filepath.Join(t.TempDir(), "key")
	public := offline.Run(t, "archive", "keygen", key).Out
	offline.Run(t, "archive", "keygen", wrong)
	offline.Run(t, "archive", "keygen", key).Check(t, console.ExitUsage, "", "exists")
	saveAsWindowsDoes(t, key)
	s := newArchivedShell(t, server.Config{Slots: testhash.Hash().String(), Groups: 2, ArchiveRecipient: []string{public}})
	s.send("config set maxmemory-policy noeviction, mset a 1 b 2, flushall")
	s.run("history a").Check(t, console.ExitFailed, "", "is encrypted; name the file")
	wantOutput(t, offline.Run(t, "archive", "status", "--archive", s.dir), 0, "before flush")

	other := newArchivedShell(t, server.Config{Slots: testhash.Hash().String(), Groups: 1})
	restore := []string{"snapshot", "restore", s.dir, "--to", "before-flush", "--identity"}
	other.Run(t, append(restore, wrong)...).Check(t, console.ExitFailed, "", "with another key")
	wantOutput(t, other.Run(t, append(restore, key)...), 0, "2 records restored", "maxmemory-policy noeviction")
	other.wantValues("a b", "1,2")
	other.run("undo --all --to before-restore --yes").Check(t, 0, "0 restored, 0 reverted, 2 deleted\n", "restore point")
	other.run("undo --all --to before-undo --yes").Check(t, 0, "2 restored, 0 reverted, 0 deleted\n", "restore point")

	if err := os.RemoveAll(filepath.Join(s.dir, "bases", "0002")); err != nil {
		t.Fatal(err)
	}
	wantOutput(t, offline.Run(t, "archive", "status", "--archive", s.dir), console.ExitDegraded, "lacks a base")
	wantOutput(t, offline.Run(t, "archive", "verify", "--archive", s.dir, "--identity", key), console.ExitFailed, "lacks a base")
}

// saveAsWindowsDoes rewrites a file in UTF-16, with a BOM and CRLF.
func saveAsWindowsDoes(t *testing.T, path string) {
	text, err := os.ReadFile(path)
	if err == nil {
		units := utf16.Encode([]rune("\ufeff" + strings.ReplaceAll(string(text), "\n", " \r\n")))
		text, _ = binary.Append(nil, binary.LittleEndian, units)
		err = os.WriteFile(path, text, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
}

func TestBackupsGoThroughS3AndPipes(t *testing.T) {
	t.Parallel()
	s3, env := fakes3.New(t), map[string]string{}
	for _, variable := range s3.Env() {
		name, value, _ := strings.Cut(variable, "=")
		env[name] = value
	}
	s, url := clitest.NewShell(t), s3.URL("backups/monday.ringraft")
	maps.Copy(s.Env, env)
	s.Put(t, "", "a", "1")
	s.Run(t, "snapshot", "verify", url).Check(t, console.ExitUsage, "", "has no backup and no archive")
	s.Run(t, "snapshot", "save", url).Check(t, 0, "", "")
	for source, stdin := range map[string]string{url: "", "-": s.Run(t, "snapshot", "save", "-").Out} {
		other := clitest.NewShell(t)
		maps.Copy(other.Env, env)
		other.RunWith(t, stdin, "snapshot", "verify", source).Check(t, 0, "ok\n", "")
		wantOutput(t, other.RunWith(t, stdin, "snapshot", "restore", source), 0, "1 records restored")
	}
	s.Run(t, "snapshot", "restore", "-", "--replace").Check(t, console.ExitUsage, "", "add --confirm")
	s3.Set(fakes3.Full)
	s.Run(t, "snapshot", "save", url).Check(t, console.ExitFailed, "", "monday.ringraft")
	s.Run(t, "snapshot", "verify", url).Check(t, 0, "ok\n", "")
}

func TestAMisplacedSecretIsNotRepeated(t *testing.T) {
	t.Parallel()
	const secret = "AGE-SECRET-KEY-1HUNTER2"
	for _, cfg := range []server.Config{{Archive: "s3://user:" + secret + "@bucket/prod"}, {Archive: t.TempDir(), ArchiveRecipient: []string{secret}}} {
		if _, err := server.New(cfg); err == nil || strings.Contains(err.Error(), secret) {
			t.Errorf("got %v, want a refusal without the secret", err)
		}
	}
	for _, args := range [][]string{{"s3://user:" + secret + "@bucket/prod"}, {t.TempDir(), "--identity", secret}} {
		o := clitest.Invocation{}.Run(t, append([]string{"snapshot", "verify"}, args...)...)
		if o.Code != console.ExitUsage || strings.Contains(o.Err, secret) {
			t.Errorf("got %+v, want a refusal without the secret", o)
		}
	}
}
