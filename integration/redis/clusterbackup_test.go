package redis

import (
	"bufio"
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/integration/testkit/cluster"
	"github.com/ringraft/ringraft/integration/testkit/livecluster"
	"github.com/ringraft/ringraft/integration/testkit/redisconn"
	"github.com/ringraft/ringraft/integration/testkit/short"
	"github.com/ringraft/ringraft/internal/redis/rdb"
)

func TestClusterBackupOfRedisCliHasEachKeyOnce(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	if _, err := exec.LookPath("redis-cli"); err != nil {
		t.Skip("needs redis-cli")
	}
	const groups = 3
	ports := cluster.ReservePorts(t)
	seed := ports.Address(1)
	c := livecluster.Start(t, 1, "--replicas", "1", "--groups", fmt.Sprint(groups), "--resp-cluster", fmt.Sprint(seed, "-", ports.Base+groups+1))
	plain := redisconn.Dial(t, c.Nodes[0].RESP)
	keys := strings.Fields("a b c d e f g h i j k l m n o p")
	for _, key := range keys {
		plain.Must(t, "SET", key, key)
	}
	plain.Must(t, "FUNCTION", "LOAD", "#!lua name=l\nredis.register_function('f', function() return 7 end)")

	dir := t.TempDir()
	out, err := exec.CommandContext(t.Context(), "redis-cli", "--cluster", "backup", seed, dir).CombinedOutput()
	dumps, _ := filepath.Glob(dir + "/*.rdb") // the pattern is valid
	if err != nil || len(dumps) != groups {
		t.Fatalf("%v, %d dumps, want %d:\n%s", err, len(dumps), groups, out)
	}
	plain.Must(t, "FLUSHALL")
	plain.Must(t, "FUNCTION", "FLUSH")
	var dumped []string
	for _, path := range dumps {
		dumped = append(dumped, keysInDump(t, path)...)
		c.CommandLine().Want(nil, "import", "--merge", path)
	}
	slices.Sort(dumped)
	if !slices.Equal(dumped, keys) {
		t.Errorf("the dumps have %q, want %q", dumped, keys)
	}
	for _, key := range keys {
		c.Want(key, key)
	}
	if got := plain.Must(t, "FCALL", "f", "0"); got != ":7\r\n" {
		t.Errorf("the function answers %q, want 7", got)
	}

	replica := redisconn.Dial(t, seed)
	replica.Must(t, "REPLCONF", "capa", "eof", "capa", "psync2")
	for _, conn := range []*redisconn.Conn{replica, plain} {
		if got := conn.Must(t, "SYNC"); !strings.Contains(got, "feeds no Redis replicas") {
			t.Errorf("SYNC answers %q, want a refusal", got)
		}
	}
}

func keysInDump(t *testing.T, path string) (keys []string) {
	dump, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	_, err = rdb.Read(bufio.NewReader(bytes.NewReader(dump)), func(p *rdb.Part) error {
		if p.Type != rdb.Library {
			keys = append(keys, string(p.Key))
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return keys
}
