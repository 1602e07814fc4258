package recovery

import (
	"bytes"
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/gomodule/redigo/redis"

	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/integration/testkit/cachevalue"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/rule"
	"github.com/ringraft/ringraft/server"
)

// cachedKey uses few slots, since a restore sends a request for each.
func cachedKey(number int) string { return fmt.Sprintf("cache:%d{%d}", number, number%200) }

// cachedValue shrinks to about a third with a dictionary.
func cachedValue(number int) string {
	return fmt.Sprintf("%s%x", cachevalue.Model(1).Value(uint64(number), 600), cachevalue.Noise(uint64(number), 200))
}

// newCompressingShell has groups of 1 MiB, and compresses the keys under cache:.
func newCompressingShell(t *testing.T, hash op.Hash, groups int) *archivedShell {
	s := newArchivedShell(t, server.Config{Slots: hash.String(), Groups: groups, MaxMemoryPolicy: "volatile-allstrings-lru"})
	wantOutput(t, s.run("cluster config set max-bytes 1MiB"), console.ExitDone, "")
	s.run("rule set cache: --compress").Check(t, console.ExitDone, "", "compress")
	return s
}

func (s *archivedShell) importCached(keys int, flags ...string) {
	s.t.Helper()
	var lines bytes.Buffer
	for i := range keys {
		_ = console.WriteJSON(&lines, map[string]string{"key": cachedKey(i), "value": cachedValue(i)})
	}
	o := s.RunWith(s.t, lines.String(), append([]string{"import", "-"}, flags...)...)
	if o.Code != console.ExitDone {
		s.t.Fatalf("import: %+v", o)
	}
}

// cachedKeys checks the values of an export, and returns its keys in order.
func (s *archivedShell) cachedKeys(export string) (keys []string) {
	s.t.Helper()
	o := s.run(export)
	for line := range strings.Lines(o.Out) {
		var record struct{ Key, Value string }
		var number int
		err := json.Unmarshal([]byte(line), &record)
		_, _ = fmt.Sscanf(record.Key, "cache:%d", &number)
		if err != nil || record.Value != cachedValue(number) {
			s.t.Fatalf("%s has a wrong value: %.200s, %v", export, line, err)
		}
		keys = append(keys, record.Key)
	}
	if o.Code != console.ExitDone {
		s.t.Fatalf("%s: %s", export, o.Err)
	}
	slices.Sort(keys)
	return keys
}

func (s *archivedShell) cacheUsage() (used rule.Usage) {
	s.t.Helper()
	first, _, _ := strings.Cut(s.run("rule list -o json").Out, "\n")
	if err := json.Unmarshal([]byte(first), &used); err != nil {
		s.t.Fatal(err)
	}
	return used
}

func TestAFullCompressedClusterIsRestored(t *testing.T) {
	t.Parallel()
	source := newCompressingShell(t, op.XXHash, 2)
	source.importCached(6000, "--may-evict")
	want, used := source.cachedKeys("export"), source.cacheUsage()
	if used.Evicted == 0 || used.Ratio() < 1.8 {
		t.Fatalf("the source has %+v, want a full and compressed cache", used)
	}
	file := filepath.Join(t.TempDir(), "backup")
	wantOutput(t, source.run("snapshot save "+file), console.ExitDone, "")
	for name, target := range map[string]*archivedShell{
		"an equal cluster": newCompressingShell(t, op.XXHash, 2),
		"other slots":      newCompressingShell(t, op.RedisHash, 3),
	} {
		wantOutput(t, target.run("snapshot restore "+file), console.ExitDone, "records restored")
		got := target.cachedKeys("export --prefix cache:")
		if !slices.Equal(got, want) || target.cacheUsage().Ratio() < 1.8 {
			t.Errorf("%s has %d of %d keys, and %+v", name, len(got), len(want), target.cacheUsage())
		}
	}
	small := newCompressingShell(t, op.XXHash, 1)
	small.run("snapshot restore "+file).Check(t, console.ExitCondition, "", "too small")
}

func TestCompressedKeysComeBackFromTheArchive(t *testing.T) {
	t.Parallel()
	const keys = 1700 // they do not fit without a dictionary
	s := newCompressingShell(t, op.RedisHash, 1)
	s.importCached(keys)
	s.send("flushall")
	s.run("undo --all --to before-flush --yes").Check(t, console.ExitDone, "1700 restored, 0 reverted, 0 deleted\n", "before the flush")
	if got := s.cachedKeys("export"); len(got) != keys {
		t.Fatalf("the undo has left %d of %d keys", len(got), keys)
	}
	wantOutput(t, s.run("history "+cachedKey(1699)+" --since 1h -o json"), console.ExitDone, cachedValue(1699)[1:20])
	s.stop()

	rebuilt := newCompressingShell(t, op.RedisHash, 1)
	wantOutput(t, rebuilt.run("snapshot restore "+s.dir), console.ExitDone, "1700 records restored")
	if got := rebuilt.cachedKeys("export"); len(got) != keys {
		t.Errorf("the restore has brought %d of %d keys", len(got), keys)
	}
	dump := rebuilt.run("export --format rdb")
	for _, number := range []int{0, 900, 1699} {
		payload, err := redis.String(rebuilt.redis.Do("dump", cachedKey(number)))
		if !strings.Contains(payload, cachedValue(number)) || !strings.Contains(dump.Out, cachedValue(number)) {
			t.Errorf("DUMP or the RDB file lacks the plain value %d: %v, %s", number, err, dump.Err)
		}
	}
}
