package redisclients

import (
	"bytes"
	"cmp"
	"errors"
	"flag"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"
)

var dumpFiles = flag.String("dumps", "", "run TestMigrateGivenDumps with the files of this `pattern`")

// TestMigrateFiles carries all types from a real server into a cluster and out again, in each format.
func TestMigrateFiles(t *testing.T) {
	t.Parallel()
	source, other, d := startRedis(t, "appendonly yes\n"), startRedis(t, "sanitize-dump-payload yes\n"), startNodes(t, 1)
	source.fill("base", 8300)
	source.must("BGREWRITEAOF")
	source.fill("later", 200)
	source.must("EVAL", `redis.call('SET', 'kept', 1, 'PX', 200) redis.call('EXPIRE', 'kept', 3600) redis.call('SET', 'gone', 1, 'PX', 1)`, 0)
	eventually(t, "the rewrite has ended", func() error {
		if info := source.Info(t.Context()).Val(); !strings.Contains(info, "aof_rewrite_in_progress:0") {
			return errors.New("not yet")
		}
		return source.Save(t.Context()).Err()
	})
	want, dump := contentsAt(t, source.address), filepath.Join(source.dir, "dump.rdb")

	d.ringraft(t, "import", dump).ends(0)
	wantContents(t, "a dump", d.address(1), want)
	d.ringraft(t, "import", dump).ends(1, "not empty", "--merge")
	d.ringraft(t, "import", filepath.Join(source.dir, "appendonlydir"), "--replace").ends(0)
	wantContents(t, "append-only files", d.address(1), want)

	lines := writeFile(t, filepath.Join(other.dir, "all.jsonl"), d.ringraft(t, "export").ends(0).out())
	d.client(t, 1).FlushAll(t.Context())
	d.ringraft(t, "import", lines).ends(0)
	d.ringraft(t, "import", lines, "--skip", "45").ends(0) // stores lines twice
	dialect := "redis7.4"
	if strings.Contains(*realServer, "valkey") {
		dialect = "valkey9"
	} else if strings.Contains(source.Info(t.Context()).Val(), "redis_version:8") {
		dialect = "redis8.8"
	}
	other.load(d.ringraft(t, "export", "--format", "rdb", "--for", dialect).ends(0).out())
	wantContents(t, "JSON and an exported dump", other.address, want)
	if dialect == "redis7.4" {
		startProcess(t, exec.Command("redis-cli", "-p", d.port(1), "--rdb", dump)).ends(0)
		other.load(readFile(t, dump))
		wantContents(t, "redis-cli --rdb", other.address, want)
	}
}

// TestMigrateCommandOfRedis moves keys by MIGRATE, and copies them back by DUMP.
func TestMigrateCommandOfRedis(t *testing.T) {
	t.Parallel()
	source, d, ctx := startRedis(t, ""), startNodes(t, 1), t.Context()
	source.fill("k", 4)
	source.must("DEL", "k3ending", "k3wide", "") // the dumps of the first two differ between servers
	source.must("HSET", "k3hash", "f1", "lasting")
	want, c := contentsAt(t, source.address), d.client(t, 1)
	for _, key := range source.Keys(ctx, "*").Val() {
		source.must("MIGRATE", "127.0.0.1", d.port(1), key, 0, 60_000)
		source.must("RESTORE", key, max(c.PTTL(ctx, key).Val().Milliseconds(), 0), c.Dump(ctx, key).Val())
	}
	wantContents(t, "MIGRATE and DUMP", source.address, want)
	payload := c.Dump(ctx, "k3hash").Val()
	for _, args := range [][]any{
		{"HKEYS", "k3hash"}, {"DUMP", "none"}, {"RESTORE", "k3", 0, payload}, {"RESTORE", "new", 0, payload + "x"}, {"RESTORE", "new", -1, payload},
		{"RESTORE", "new", 0, payload, "FREQ", 256}, {"RESTORE", "new", 0, payload, "FREQ", 1, "IDLETIME", 1},
		{"RESTORE", "k3", 1, payload, "REPLACE", "ABSTTL", "IDLETIME", 5}, {"EXISTS", "k3", "new"},
	} {
		if got, want := fmt.Sprint(c.Do(ctx, args...).Result()), fmt.Sprint(source.Do(ctx, args...).Result()); got != want {
			t.Errorf("%q: %s, want %s", args, got, want)
		}
	}
}

func TestMigrateResumesAnInterruptedImport(t *testing.T) {
	t.Parallel()
	d := startNodes(t, 1)
	c, file := d.client(t, 1), writeFile(t, filepath.Join(t.TempDir(), "pipe"), bytes.Repeat([]byte("*2\r\n$4\r\nINCR\r\n$1\r\nn\r\n"), 100_000))
	first := d.ringraft(t, "import", file)
	eventually(t, "it has begun", func() error { return c.Get(t.Context(), "n").Err() })
	first.Kill()
	progress := c.Eval(t.Context(), "redis.call('select', 15) return redis.call('exists', 'ringraft:migration')", nil)
	if progress.Val() == int64(1) { // else it was too fast
		d.ringraft(t, "import", file).ends(0)
	}
	if got := c.Get(t.Context(), "n").Val(); got != "100000" {
		t.Errorf("n is %s", got)
	}
}

func TestMigrateNamesBadInput(t *testing.T) {
	t.Parallel()
	source, d := startRedis(t, "databases 20\nuser ops on >right ~* &* +@all\n"), startNodes(t, 1)
	source.must("EVAL", `for i = 1, 30 do redis.call('SET', '{one}' .. i, string.rep('x', 1e5)) end redis.call('SWAPDB', 1, 2)`, 0)
	source.must("SAVE")
	dump := readFile(t, source.dir, "dump.rdb")
	importing := func(content []byte, flags ...string) *process {
		return d.ringraft(t, append([]string{"import", writeFile(t, filepath.Join(source.dir, "file"), content)}, flags...)...)
	}
	importing(dump[:len(dump)-100]).ends(1, "nothing was stored", "offset", `key "{one}`, "cut off")
	importing(bytes.Replace(dump, []byte("{one}"), []byte("{two}"), 1)).ends(1, "checksum")
	if err := d.client(t, 1).RandomKey(t.Context()).Err(); err != redis.Nil {
		t.Errorf("a bad file has left a key (%v)", err)
	}
	importing([]byte("*2\r\n$8\r\nJSON.DEL\r\n$1\r\nk\r\n")).ends(1, `JSON.DEL "k"`, "offset 25")
	wrong := []byte("*2\r\n$4\r\nINCR\r\n$1\r\nk\r\n*2\r\n$4\r\nLPOP\r\n$1\r\nk\r\n")
	importing(wrong).ends(1, `LPOP "k"`, "WRONGTYPE")
	importing(wrong).ends(1, "incomplete", "WRONGTYPE")
	d.ringraft(t, "migrate", "follow", "redis://ops:wrong@"+source.address).ends(1, "WRONGPASS", "password")
	d.ringraft(t, "migrate", "follow", "redis://ops:right@"+source.address).ends(1, "not empty", "--replace")
	d.ringraft(t, "migrate", "back", d.address(1)).ends(1, "is a node of Ringraft")

	d.ringraft(t, "cluster", "config", "set", "max-bytes", "1MiB").ends(0)
	eventually(t, "the limit is in force", func() error {
		if d.client(t, 1).Set(t.Context(), "{one}", make([]byte, 1<<20), 0).Err() == nil {
			return errors.New("not yet")
		}
		return nil
	})
	importing(dump, "--replace").ends(1, "too small", "max-bytes")

	source.must("MOVE", "{one}1", 17)
	source.must("EVAL", "redis.call('SADD', 'huge', string.rep('x', ARGV[1]))", 0, 65<<20)
	d.ringraft(t, "migrate", "check", source.address).ends(4, "31 keys", "command SWAPDB", "20 databases", `"huge"`, "default, ops", "MiB of data", "2 problems")
}

// TestMigrateGivenDumps compares what the cluster and a real server have after loading each file.
func TestMigrateGivenDumps(t *testing.T) {
	files, _ := filepath.Glob(*dumpFiles)
	if len(files) == 0 {
		t.Skip("run it with -dumps 'DIR/*.rdb'")
	}
	d := startNodes(t, 1)
	for _, file := range files {
		t.Run(filepath.Base(file), func(t *testing.T) {
			check := &exec.Cmd{Path: cmp.Or(*realServer, "/usr/bin/redis-check-rdb"), Args: []string{"redis-check-rdb", file}}
			if check.Run() != nil {
				t.Skip("the server refuses it")
			}
			source := startRedis(t, "")
			source.load(readFile(t, file))
			d.ringraft(t, "import", file, "--replace").ends(0)
			wantContents(t, "the import", d.address(1), contentsAt(t, source.address))
		})
	}
}
