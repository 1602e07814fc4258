package resp

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/internal/redis/database"
	"github.com/ringraft/ringraft/rule"
	"github.com/ringraft/ringraft/transport/caller"
)

func TestTheSettingDatabasesBoundsEveryCommand(t *testing.T) {
	t.Parallel()
	const outOfRange = "-ERR DB index is out of range"
	c := connect(t, newTestNode(t))
	c.want("SELECT 16", outOfRange)
	for _, value := range []string{"15", "1025", "1k"} {
		c.wantPrefix("CONFIG SET databases "+value, "-ERR")
	}
	c.want("CONFIG SET databases 64", "+OK")
	c.want("CONFIG GET databases", "[databases 64]")
	c.want("SELECT 63", "+OK")
	c.want("SET k v", "+OK")
	for _, line := range []string{"SELECT 64", "MOVE k 64", "COPY k k DB 64", "EVAL return(redis.call('select',64)) 0"} {
		c.wantPrefix(line, outOfRange)
	}
}

func TestHighDatabasesKeepTheirKeysApart(t *testing.T) {
	t.Parallel()
	_, addr := startServer(t, ServerConfig{Node: newTestNode(t)})
	c := dial(t, addr)
	c.want("CONFIG SET databases 1024", "+OK")
	for _, step := range [][2]string{
		{"SET @db16:k zero", "+OK"}, {"SELECT 16", "+OK"}, {"GET k", "nil"}, {"SET k v EX 1000", "+OK"}, {"KEYS *", "[k]"}, {"RANDOMKEY", "k"},
		{"COPY k copy DB 160", ":1"}, {"RPUSH list a", ":1"}, {"MOVE list 1023", ":1"}, {"DBSIZE", ":1"},
		{"SELECT 1023", "+OK"}, {"SCAN 0 COUNT 1000", "[0 [list]]"}, {"BLPOP list 0", "[list a]"},
		{"SET " + strings.Repeat("k", op.MaxLongKey) + " v", "+OK"},
		{"SELECT 0", "+OK"}, {"KEYS *", "[@db16:k]"}, {"FLUSHDB", "+OK"}, {"SELECT 16", "+OK"}, {"GET k", "v"}, {"FLUSHDB", "+OK"},
		{"INFO keyspace", "# Keyspace\r\ndb160:keys=1,expires=1,avg_ttl=TTL\r\ndb1023:keys=1,expires=0,avg_ttl=0\r\n"},
		{"FLUSHALL", "+OK"}, {"INFO keyspace", "# Keyspace\r\n"},
	} {
		got := regexp.MustCompile(`avg_ttl=[1-9]\d{5,6}\b`).ReplaceAllString(c.do(step[0]), "avg_ttl=TTL")
		if got != step[1] {
			t.Fatalf("%.100s: %q, want %q", step[0], got, step[1])
		}
	}
	tracking := tracker(t, addr, "")
	tracking.want("SELECT 16", "+OK")
	c.want("SET k 1", "+OK")
	tracking.want("GET k", "1")
	c.want("SET k 2", "+OK")
	tracking.gets("[invalidate [k]]")
}

func TestFlushAllKeepsOnlyAProtectedDatabase(t *testing.T) {
	t.Parallel()
	for protected, want := range map[int]string{1: "[v nil nil]", 16: "[nil v nil]"} {
		node := newTestNode(t)
		changeAndWait(t, node, clusterop.SetConfig{Name: "databases", Value: "1024"})
		protect := clusterop.SetRule{Rule: rule.Rule{Prefix: string(database.Prefix(protected)), NoFlush: true}}
		if res := within(t, node.Node).Do(t.Context(), protect, caller.Options{User: access.System}); res.Err != nil {
			t.Fatal(res.Err)
		}
		c := connect(t, node)
		databases := []string{"1", "16", "17"}
		for _, db := range databases {
			c.want("SELECT "+db, "+OK")
			c.want("SET k v", "+OK")
		}
		c.want("FLUSHALL", "+OK")
		var left []string
		for _, db := range databases {
			c.want("SELECT "+db, "+OK")
			left = append(left, c.do("GET k"))
		}
		if got := fmt.Sprint(left); got != want {
			t.Errorf("with database %d protected, %s is left; want %s", protected, got, want)
		}
	}
}
