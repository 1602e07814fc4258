package transfer

import (
	"bufio"
	"fmt"
	"strings"
	"testing"

	"github.com/gomodule/redigo/redis"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/clitest"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/internal/redis/rdb"
	"github.com/ringraft/ringraft/server"
)

func TestAnExportNamesWhatItLeavesOut(t *testing.T) {
	t.Parallel()
	must := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	node := clitest.StartNode(t, server.Config{Groups: 1, Redis: "127.0.0.1:0"})
	native, err := client.New(t.Context(), client.Config{Endpoints: []string{node.Native()}})
	must(nil, err)
	defer native.Close()
	must(native.Acquire(t.Context(), "seat\n7"))
	conn, err := redis.Dial("tcp", node.Redis())
	must(nil, err)
	defer conn.Close()
	must(conn.Do("FUNCTION", "LOAD", "#!lua name=math\nredis.register_function('one', function() return 1 end)"))
	must(conn.Do("SELECT", 2))
	must(conn.Do("HSET", "cart", "item", 1))
	must(conn.Do("HEXPIRE", "cart", 1000, "FIELDS", 1, "item"))
	s := &clitest.Shell{Env: map[string]string{"RINGRAFT_ENDPOINTS": node.Native(), "RINGRAFT_TIMEOUT": "2m"}}
	for command, want := range map[string]string{
		"export":                             `--format rdb has them: "math"`,
		"export --format rdb --for redis7.0": `does not support: "cart" in database 2`,
	} {
		o := s.Run(t, strings.Fields(command)...)
		if o.Code != 0 || !strings.Contains(o.Err, want) || !strings.Contains(o.Err, `snapshot save has them: "seat\n7"`) {
			t.Errorf("%s: exit code %d, %s; want the lock, and %s", command, o.Code, o.Err, want)
		}
	}
}

func TestTheDumpOfOneDatabaseHasItAsDatabase0(t *testing.T) {
	t.Parallel()
	node := clitest.StartNode(t, server.Config{Groups: 2, Redis: "127.0.0.1:0", Databases: 300, MaxMemoryPolicy: "volatile-allstrings-lru"})
	s := &clitest.Shell{Env: map[string]string{"RINGRAFT_ENDPOINTS": node.Native(), "RINGRAFT_TIMEOUT": "2m"}}
	sizes := map[string]int{"0": 2, "20": 3, "200": 4}
	for db, keys := range sizes {
		s.RunWith(t, inputsOf(t, keys)["dump"], "import", "-", "--db", db).Check(t, 0, fmt.Sprint(keys, " keys stored, 0 had expired, 0 commands replayed\n"), "rule set --db "+db)
	}
	for db, keys := range sizes {
		dump := s.Run(t, "export", "--format", "rdb", "--db", db).Out
		found := map[int]int{}
		_, err := rdb.Read(bufio.NewReader(strings.NewReader(dump)), func(p *rdb.Part) error {
			found[p.DB]++
			return nil
		})
		if err != nil || len(found) != 1 || found[0] != keys {
			t.Errorf("database %s: keys by database %v, %v; want %d in database 0", db, found, err, keys)
		}
	}
	s.Run(t, "export", "--db", "1").Check(t, console.ExitUsage, "", "needs --format rdb")
	s.Run(t, "export", "--db", "1024", "--format", "rdb").Check(t, console.ExitUsage, "", "1023")
	s.RunWith(t, inputsOf(t, 1)["JSON"], "import", "-", "--db", "1").Check(t, console.ExitUsage, "", "Redis files only")
	s.RunWith(t, inputsOf(t, 1)["dump"], "import", "-", "--from-db", "1").Check(t, console.ExitUsage, "", "needs --db")
}
