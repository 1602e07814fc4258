package migrate

import (
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// randomCommands never fail. Keys have types by their names. Most are only used alone, and some deadlines have passed.
func randomCommands(seed uint64, n int) string {
	random := rand.New(rand.NewPCG(seed, 0))
	later := time.Now().Add(24 * time.Hour).UnixMilli()
	var lines []string
	for i := range n {
		a := random.IntN(40)
		b := random.IntN(8)
		choices := []string{
			fmt.Sprintf("INCRBY n%d %d", a, i),
			fmt.Sprintf("SET n%d %d", a, i),
			fmt.Sprintf("SET plain%d %d PXAT %d", a, i, later),
			fmt.Sprintf("DEL n%d", a),
			fmt.Sprintf("RPUSH list%d %d %d", a, i, i+1),
			fmt.Sprintf("LPOP list%d", a),
			fmt.Sprintf("RPOPLPUSH list%d list%d", a%8, b),
			fmt.Sprintf("HSET hash%d f%d %d", a, b, i),
			fmt.Sprintf("PEXPIREAT hash%d %d", a, later+int64(i)),
			fmt.Sprintf("PEXPIREAT hash%d %d", a, 1_700_000_000_000),
			fmt.Sprintf("PERSIST hash%d", a),
			fmt.Sprintf("ZINCRBY sorted%d 1 m%d", a, b),
			fmt.Sprintf("ZUNIONSTORE sorted%d 1 sorted%d", a%8, b),
			fmt.Sprintf("MOVE n%d %d", a, 2),
			fmt.Sprintf("SELECT %d", b%2),
		}
		lines = append(lines, choices[random.IntN(len(choices))])
		if seed%2 == 1 && i == n/2 { // no pipe takes it
			lines = append(lines, "FLUSHDB")
		}
	}
	return encode(lines...)
}

func TestPipesLoadWhatRedisLoads(t *testing.T) {
	t.Parallel()
	for seed := range uint64(2) {
		content := randomCommands(seed, 20_000)
		dir := t.TempDir()
		mustSucceed(t, os.WriteFile(filepath.Join(dir, "appendonly.aof"), []byte(content), 0o600))
		source := startRedis(t, "--dir", dir, "--appendonly", "yes")
		c := startCluster(t)
		mustSucceed(t, c.load(Import{Disposable: true}, content))
		c.wantEqual(source.whole(), 200)
		c.wantNoJournals()
	}
}

func TestCommandsOnOneKeyUseOnePipe(t *testing.T) {
	t.Parallel()
	l := &link{dial: startCluster(t).open().dial}
	defer l.close()
	r, err := newRouter(t.Context(), l)
	mustSucceed(t, err)
	for _, line := range []string{"RENAME a b", "DEL c d", "XGROUP CREATE e g 0", "ZUNIONSTORE f 1 @db3:g", "BITOP NOT h i", "INCR n", "DEL m"} {
		r.add(commandOf(line))
		if !r.takes(batch{commands: []command{commandOf(line)}}) {
			t.Errorf("no pipe takes %s", line)
		}
	}
	for key := range strings.FieldsSeq("a b c d e f g h i @db1:a") {
		if got := r.pipeOf(commandOf("PERSIST " + key)); got != 0 {
			t.Errorf("%s has pipe %d, want that of the commands on several keys", key, got)
		}
	}
	for _, key := range []string{"n", "m"} {
		own := r.pipeOf(commandOf("INCR " + key))
		if prefixed := r.pipeOf(commandOf("DEL @db1:@db2:" + key)); own == 0 || prefixed != own {
			t.Errorf("%s has pipe %d, and %d with prefixes", key, own, prefixed)
		}
	}
	for _, line := range []string{"BLPOP a 0", "FLUSHALL", "EVAL return 0", "SORT a STORE b", "FUNCTION FLUSH", "SUBSCRIBE a"} {
		if r.takes(batch{commands: []command{commandOf(line)}}) {
			t.Errorf("a pipe takes %s", line)
		}
	}
}

func TestAFailedCommandInAPipeIsNamed(t *testing.T) {
	t.Parallel()
	c := startCluster(t)
	wantTexts(t, c.load(Import{Disposable: true}, encode("INCR n", "SET a 1", "LPOP a")), `LPOP "a" in database 0 before offset`, "WRONGTYPE")
	c.want("1", "GET", "n")
}

func TestAReplayBeyondItsHorizonStartsAgain(t *testing.T) {
	t.Parallel()
	c := startCluster(t)
	path := filepath.Join(t.TempDir(), "file")
	mustSucceed(t, os.WriteFile(path, []byte(encode("INCR n", "PEXPIREAT n 1700000000000", "INCR n", "PERSIST n")), 0o600))
	cluster := c.open()
	var delay atomic.Int64
	cluster.now = func() int64 { return time.Now().UnixMilli() + delay.Load() }
	progress := func(phase string) io.Writer {
		if phase == "importing" {
			delay.Store((24 * time.Hour).Milliseconds())
		}
		return io.Discard
	}
	counts, err := Import{Paths: []string{path}, Disposable: true, Progress: progress}.Run(t.Context(), cluster)
	mustSucceed(t, err)
	c.wantNotes("keys may have expired too early; starting again")
	c.want("2", "GET", "n")
	if counts.Commands != 4 {
		t.Errorf("%d commands are counted, want 4", counts.Commands)
	}
}
