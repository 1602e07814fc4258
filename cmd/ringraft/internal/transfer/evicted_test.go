package transfer

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/cmd/ringraft/internal/clitest"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/redis/rdb"
	"github.com/ringraft/ringraft/server"
	"github.com/ringraft/ringraft/server/transfer"
)

// newSmallCache has room for about 2,000 of the keys of inputsOf. Its feed of changes has fewer.
func newSmallCache(t *testing.T) *clitest.Shell {
	node := clitest.StartNode(t, server.Config{Groups: 2, Redis: "127.0.0.1:0", MaxMemory: 2 << 20, MaxMemoryPolicy: "allkeys-lru"})
	return &clitest.Shell{Env: map[string]string{"RINGRAFT_ENDPOINTS": node.Native(), "RINGRAFT_TIMEOUT": "2m"}}
}

func loadedKey(i int) string { return fmt.Sprint("key\x1b", i) }

// inputsOf returns the same keys in each format.
func inputsOf(t *testing.T, keys int) map[string]string {
	value := strings.Repeat("x", 1000)
	var lines, commands, dump bytes.Buffer
	w := rdb.NewWriter(&dump, rdb.Redis)
	for i := range keys {
		key := loadedKey(i)
		_ = console.WriteJSON(&lines, map[string]string{"key": key, "value": value})
		fmt.Fprintf(&commands, "*3\r\n$3\r\nSET\r\n$%d\r\n%s\r\n$%d\r\n%s\r\n", len(key), key, len(value), value)
		_, err := w.WriteParts(func(visit rdb.Visitor) error {
			return visit(&rdb.Part{Key: []byte(key), Type: rdb.String, Value: []byte(value)})
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return map[string]string{"JSON": lines.String(), "commands": commands.String(), "dump": dump.String()}
}

// keysIn returns the keys of lines of JSON.
func keysIn(t *testing.T, lines string) (keys []string) {
	t.Helper()
	for line := range strings.Lines(lines) {
		var doc transfer.KeyDocument
		if err := json.Unmarshal([]byte(line), &doc); err != nil || doc.Key == nil {
			t.Fatalf("the line %.100q has no key: %v", line, err)
		}
		keys = append(keys, *doc.Key)
	}
	return keys
}

// importListing imports the standard input. It checks that the message and the JSON begin as the list of evicted keys does.
func importListing(t *testing.T, s *clitest.Shell, input string, code int, flags ...string) (listed []string) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "evicted")
	o := s.RunWith(t, input, append([]string{"import", "-", "--evicted-keys", path, "-o", "json"}, flags...)...)
	var doc transfer.EvictedDocument
	if err := json.Unmarshal([]byte(o.Out), &doc); err != nil || o.Code != code {
		t.Fatalf("got %+v, %v, want JSON and exit code %d", o, err, code)
	}
	lines, _ := os.ReadFile(path)
	listed = keysIn(t, string(lines))
	if doc.Evicted != int64(len(listed)) || len(doc.Keys) != 10 || doc.Gap != "" {
		t.Fatalf("the output is %s, and the list has %d keys", o.Out, len(listed))
	}
	for i, first := range doc.Keys {
		if *first.Key != listed[i] || !strings.Contains(o.Err, fmt.Sprintf("%q", listed[i])) {
			t.Errorf("%q is not key %d of %s, or is not in %s", listed[i], i, o.Out, o.Err)
		}
	}
	return listed
}

func TestEachKeyOfAnImportIsThereOrNamedAsEvicted(t *testing.T) {
	t.Parallel()
	const keys = 8000
	for format, input := range inputsOf(t, keys) {
		t.Run(format, func(t *testing.T) {
			s := newSmallCache(t)
			flags := []string{"--may-evict"}
			want := map[string]bool{}
			if format != "commands" { // these would be rehearsed
				s.Put(t, "", "older", "x")
				want["older"] = true
				flags = append(flags, "--merge")
			}
			for i := range keys {
				want[loadedKey(i)] = true
			}
			got := importListing(t, s, input, console.ExitDone, flags...)
			got = append(got, keysIn(t, s.Run(t, "export").Out)...)
			slices.Sort(got)
			if !slices.Equal(got, slices.Sorted(maps.Keys(want))) {
				t.Errorf("%d keys are named or there, want each of the %d once", len(got), len(want))
			}
		})
	}
}

func TestAnImportThatAnEvictionEndsNamesTheKeys(t *testing.T) {
	t.Parallel()
	for format, input := range inputsOf(t, 3000) {
		t.Run(format, func(t *testing.T) {
			s := newSmallCache(t)
			listed := importListing(t, s, input, console.ExitFailed, "--may-evict=false")
			for _, key := range keysIn(t, s.Run(t, "export").Out) {
				if slices.Contains(listed, key) {
					t.Fatalf("%q is named as evicted, but is there", key)
				}
			}
		})
	}
}

func TestAUserLearnsNoEvictedKeysOfOthers(t *testing.T) {
	t.Parallel()
	s := newSmallCache(t)
	s.Put(t, "", "secret", "x")
	logIn := func(user string, rights ...string) {
		secret := s.Run(t, append([]string{"user", "add", user}, rights...)...).Out
		s.Env["RINGRAFT_USER"] = user
		s.Env["RINGRAFT_SECRET"] = strings.TrimSpace(secret)
	}
	logIn("ops", "--may", "admin")
	logIn("shop", "--writes", "key")
	o := s.RunWith(t, inputsOf(t, 3000)["JSON"], "import", "-", "--may-evict", "-o", "json")
	var doc transfer.EvictedDocument
	o.Parse(t, &doc)
	if doc.Evicted == 0 || len(doc.Keys) > 0 || !strings.Contains(doc.Gap, "may read all keys") || strings.Contains(o.Err, "secret") {
		t.Errorf("got %+v, want a count, no names, and the reason", o)
	}
}

func TestAnImportThatMayNotEvictReadsNoFeed(t *testing.T) {
	t.Parallel()
	s := clitest.NewShell(t)
	s.RunWith(t, inputsOf(t, 10)["JSON"], "import", "-").Check(t, console.ExitDone, "10 lines done, 10 records stored, 0 lines failed\n", "")
	if reads := s.Cluster.Served(op.CodeFollow); reads != 0 {
		t.Errorf("%d reads of a feed, want none", reads)
	}
}

func TestOnlyAnAllKeysPolicyLetsAnImportEvictUnasked(t *testing.T) {
	t.Parallel()
	inputs := inputsOf(t, 3000)
	inputs["mixed"] = `{"key":"order","value":"1"}` + "\n" + inputs["JSON"]
	const policy, cacheRule = "cluster config set maxmemory-policy ", "rule set key --evict lru --max-bytes 1MiB"
	for _, c := range []struct {
		setup, input  string
		piped, evicts bool
	}{
		{policy + "allkeys-lru", "JSON", false, true},
		{policy + "allkeys-lfu", "JSON", true, true},
		{policy + "allkeys-random", "dump", false, true},
		{policy + "volatile-allstrings-lru", "JSON", false, false},
		{policy + "volatile-lru", "dump", false, false},
		{policy + "noeviction", "JSON", false, false},
		{cacheRule, "JSON", false, true},
		{cacheRule, "JSON", true, true},
		{cacheRule, "mixed", false, false},
		{cacheRule, "mixed", true, false},
	} {
		t.Run(fmt.Sprint(c), func(t *testing.T) {
			s := newSmallCache(t)
			for _, line := range []string{policy + "volatile-allstrings-lru", c.setup} {
				if o := s.Run(t, strings.Fields(line)...); o.Code != console.ExitDone {
					t.Fatalf("%s: %+v", line, o)
				}
			}
			path := "-"
			if !c.piped {
				path = filepath.Join(t.TempDir(), "input")
				if err := os.WriteFile(path, []byte(inputs[c.input]), 0o600); err != nil {
					t.Fatal(err)
				}
			}
			code, text := console.ExitFailed, "too small"
			if c.evicts {
				code, text = console.ExitDone, `keys were evicted: "key`
			}
			if o := s.RunWith(t, inputs[c.input], "import", path); o.Code != code || !strings.Contains(o.Err, text) {
				t.Errorf("got %+v, want exit code %d and %q", o, code, text)
			}
		})
	}
}
