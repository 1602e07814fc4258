package resp

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/server/resp/internal/admin"
)

// eachNewer calls check for each line of testdata/newer.txt.
func eachNewer(t *testing.T, check func(command, answer string, events []string)) {
	text, err := os.ReadFile("testdata/newer.txt")
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(text)) {
		if parts := append(strings.Split(strings.TrimSpace(line), " => "), ""); line[0] != '#' {
			check(parts[0], parts[1], strings.Fields(parts[2]))
		}
	}
}

func TestNewerCommandsHaveTheAnswersAndEventsOfRedis(t *testing.T) {
	t.Parallel()
	_, addr := startServer(t, ServerConfig{Node: newTestNode(t)})
	c, listener := dial(t, addr), dial(t, addr)
	c.want("CONFIG SET notify-keyspace-events KA", "+OK")
	listener.do("PSUBSCRIBE __keyspace*")
	eachNewer(t, func(command, answer string, want []string) {
		c.want(command, answer)
		var got []string
		for range want {
			got = append(got, strings.Fields(strings.Trim(listener.read(), "[]"))[3])
		}
		slices.Sort(got) // those of different keys have no order
		if slices.Sort(want); !slices.Equal(got, want) {
			t.Fatalf("%s: events %q, want %q", command, got, want)
		}
	})
}

func TestNewerCommandsWorkInTransactionsAndOtherDatabases(t *testing.T) {
	t.Parallel()
	c := connect(t, newTestNode(t))
	c.want("SELECT 3", "+OK")
	eachNewer(t, func(command, answer string, _ []string) {
		if got := c.transaction(command); got != "["+answer+"]" {
			t.Errorf("%s: %s, want [%s]", command, got, answer)
		}
	})
	c.want("SELECT 0", "+OK")
	c.want("KEYS *", "[]")
}

func TestAReaderWaitsForTheLastEntryOfAnEmptyStream(t *testing.T) {
	t.Parallel()
	s, addr := startServer(t, ServerConfig{Node: newTestNode(t)})
	reader := dial(t, addr)
	reader.send("XREAD BLOCK 0 STREAMS s +")
	awaitBlocked(t, s, 1)
	dial(t, addr).want("XADD s 1 f v", "1-0")
	if got, want := reader.read(), "[[s [[1-0 [f v]]]]]"; got != want {
		t.Errorf("%s, want %s", got, want)
	}
}

func TestASearchReadsAllPagesOfACell(t *testing.T) {
	t.Parallel()
	c := connect(t, newTestNode(t))
	c.want("GEOADD g"+numbers("10.00%04[1]d 50 %[1]d", 2500), ":2500")
	c.want("GEOSEARCHSTORE to g FROMLONLAT 10 50 BYRADIUS 100 km", ":2500")
}

func TestANodeWithoutADumpReportsNoSave(t *testing.T) {
	t.Parallel()
	before := time.Now().Unix()
	c := connect(t, newTestNode(t))
	after := time.Now().Unix()
	c.wantPrefix("SAVE", "-ERR this node writes no dump")
	c.wantPrefix("BGSAVE SCHEDULE", "-ERR this node writes no dump")
	saved, _ := strconv.ParseInt(c.do("LASTSAVE")[1:], 10, 64)
	if saved < before || saved > after {
		t.Errorf("LASTSAVE is %d, want the server's start between %d and %d", saved, before, after)
	}
}

func TestChangesOfRedis74(t *testing.T) {
	t.Parallel()
	c := connect(t, newTestNode(t))
	c.want("CLIENT KILL MAXAGE 86400 SKIPME no", ":0")
	c.wantPrefix("BITCOUNT none x y", "-ERR value is not an integer")
	c.want("BITPOS none 1 0 1 words", "-ERR syntax error")
	c.wantEval("number", "return type(os.clock())", "0")
	c.do("XADD log 1-1 a b")
	c.want("XGROUP CREATE log readers $ ENTRIESREAD 9", "+OK")
	if got := c.do("XINFO GROUPS log"); !strings.Contains(got, "entries-read :1 lag :0") {
		t.Errorf("%s, want one entry read, and no lag", got)
	}
}

func TestMemoryStatsCountKeys(t *testing.T) {
	t.Parallel()
	c := connect(t, newTestNode(t))
	c.want("SET a 1", "+OK")
	if got := c.do("MEMORY STATS"); !strings.Contains(got, "keys.count :1 ") {
		t.Errorf("%s, want one key", got)
	}
}

func TestRulesCanNameTheMissingCommandsOfTheDocs(t *testing.T) {
	t.Parallel()
	doc, err := os.ReadFile("../../docs/reference/redis-commands.md")
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(strings.ToLower(string(doc)), "## missing commands\n")
	section, _, _ = strings.Cut(section, "\n#")
	var listed []string
	for _, row := range regexp.MustCompile("(?m)^\\| (?:`(.+)`|[^|]+) \\| (.+) \\|$").FindAllStringSubmatch(section, -1) {
		for name := range strings.FieldsSeq(row[2]) {
			listed = append(listed, strings.TrimPrefix(row[1]+"|"+name, "|"))
		}
	}
	if slices.Sort(listed); !slices.Equal(listed, strings.Fields(admin.MissingCommands)) {
		t.Errorf("docs/reference/redis-commands.md lists %s, but missing.go %s", listed, admin.MissingCommands)
	}
	if i := slices.IndexFunc(listed, catalogOf(commandTable()).Has); i >= 0 {
		t.Errorf("%s is not missing: take it from docs/reference/redis-commands.md and missing.go", listed[i])
	}
}

func TestAStreamsReaderGetsAllThatItAsksFor(t *testing.T) {
	t.Parallel()
	c := connect(t, newTestNode(t))
	body := strings.Repeat("v", 500_000)
	add := func(key string, first, last int) {
		for id := first; id <= last; id++ {
			c.do(fmt.Sprintf("XADD %s %d f %s", key, id, body))
		}
	}
	want := func(line string, entries int) {
		t.Helper()
		if reply := c.do(line); strings.Count(reply, body) != entries {
			t.Errorf("%s: %d entries, want %d: %.100s", line, strings.Count(reply, body), entries, reply)
		}
	}
	add("a", 1, 20)
	add("b", 1, 3)
	c.want("XGROUP CREATE a g 0", "+OK")
	want("XREAD STREAMS a 0", 20)
	want("XREAD COUNT 7 STREAMS a 0", 7)
	want("XREAD BLOCK 1 STREAMS a b 0 0", 23)
	want("XREADGROUP GROUP g me COUNT 6 STREAMS a >", 6)
	want("XREADGROUP GROUP g me STREAMS a 0", 6)
	want("XCLAIM a g you 0 1 2 3 4 5", 5)
	add("a", 21, 45)
	want("XREAD STREAMS a 0", 45)
	want("XREADGROUP GROUP g me BLOCK 1 STREAMS a >", 39) // more than an answer of the log can have
	want("XREADGROUP GROUP g me STREAMS a 0", 40)
	want("XREADGROUP GROUP g me STREAMS a >", 0)
	c.want("SET text v", "+OK")
	c.wantPrefix("XREAD STREAMS b text 0 0", "-WRONGTYPE")
}
