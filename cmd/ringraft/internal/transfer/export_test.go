package transfer

import (
	"strings"
	"testing"

	"github.com/gomodule/redigo/redis"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/clitest"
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
