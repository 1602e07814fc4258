package limits

import (
	"bytes"
	"cmp"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"

	"github.com/gomodule/redigo/redis"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/client/direct"
	"github.com/ringraft/ringraft/integration/testkit/short"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/internal/op/groupop"
	"github.com/ringraft/ringraft/server"
)

// These tests use values that fit into no message between nodes.

func skipLong(t *testing.T) {
	short.Skip(t)
	if detectsRaces() && !*everywhere {
		t.Skip("needs -everywhere")
	}
}

func randomBytes(n int) []byte {
	b := make([]byte, n)
	_, _ = rand.NewChaCha8([32]byte{}).Read(b) // never fails
	return b
}

// contains reports whether a value is somewhere in a reply.
func contains(reply any, value []byte) bool {
	list, _ := reply.([]any)
	for _, part := range list {
		if contains(part, value) {
			return true
		}
	}
	text, _ := reply.([]byte)
	return bytes.Equal(text, value)
}

// wantValue sends a command in the form of the session.
func (c *session) wantValue(value []byte, name string, args ...any) {
	c.Helper()
	reply, err := c.do(name, args...)
	for attempt := 1; attempt < attempts && isDelay(err); attempt++ {
		reply, err = c.do(name, args...)
	}
	if err != nil || value != nil && !contains(reply, value) {
		c.Fatalf("%s %s at the %s: a reply of %d bytes, %v; want %d", name, c.form, c.role, measure(reply), err, len(value))
	}
}

func TestLongStringsComeBackWhole(t *testing.T) {
	skipLong(t)
	nodes := startCluster(t, allRoles)
	value := randomBytes(op.MaxValueLimit + 12345)
	clear(value[3*mib : 9*mib]) // these parts are not sent
	name := key + text(op.MaxLongKey-len(key))
	for at, as := range map[role]form{leader: alone, follower: inScript, outsider: inMulti} {
		c := &session{T: t, cluster: nodes, role: at, form: as}
		c.reset()
		c.must("SELECT", 11)
		dense := randomBytes(len(value))
		c.wantValue(nil, "SET", name, dense, "EX", 1000)
		c.wantValue([]byte(name), "KEYS", name)
		c.wantValue(nil, "RENAME", name, key)
		c.wantValue(dense, "SET", key, value, "GET", "KEEPTTL")
		c.wantValue(value, "GETRANGE", key, 0, -1)
		if ttl := measure(c.must("TTL", key)); ttl <= 0 {
			t.Errorf("at the %s, the TTL is %d", at, ttl)
		}
		c.must("DEL", key)
	}
}

func TestLongStringsOfSeveralGroupsAreSetTogether(t *testing.T) {
	skipLong(t)
	local := server.NewLocal(t, server.LocalConfig{Groups: 2})
	conn, err := redis.Dial("tcp", local.Redis()[0])
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	c := &session{T: t, conn: conn}
	value := randomBytes(op.MaxValueLimit + 3)
	const first, second = "a", "b" // in different groups
	c.must("MSET", first, value, second, value[1:])
	c.wantValue(value, "GET", first)
	c.wantValue(value[1:], "MGET", first, second)

	c.must("SET", first, "head")
	head := c.must("DUMP", first)
	c.must("RESTORE", first, 0, c.must("DUMP", second), "REPLACE")
	c.must("RESTORE", first, 100_000, head, "APPEND")
	c.wantValue(append(value[1:], "head"...), "GET", first)
	if ttl := measure(c.must("TTL", first)); ttl <= 0 {
		t.Errorf("the TTL is %d", ttl)
	}
}

func TestLongElementsComeBackWhole(t *testing.T) {
	skipLong(t)
	nodes := startCluster(t, allRoles)
	value := randomBytes(33 * mib) // more than a record of older releases has
	c := &session{T: t, cluster: nodes, role: outsider}
	c.reset()
	if err := c.txn(client.Txn{Then: []client.Op{client.CommandOp("hset", key, "long", string(value))}}); err != nil {
		t.Fatal(err)
	}
	c.wantValue(value, "HGET", key, "long") // from the root
	c.must("HSET", key, "short", 1, "other", 2)
	c.wantValue(value, "HGETALL", key) // from a page
	payload := c.must("DUMP", key)

	c = &session{T: t, cluster: nodes, role: follower}
	c.reset()
	c.must("RESTORE", key, 0, payload, "REPLACE")
	c.wantValue(value, "HGET", key, "long")

	value = value[:17*mib]
	c.reset()
	c.must("XADD", key, "*", "field", value)
	c.wantValue(value, "XREAD", "BLOCK", 0, "STREAMS", key+"other", key, 0, 0)
	c.reset()
	c.must("RPUSH", key, value)
	c.wantValue(value, "BLPOP", key, 0)
}

func TestARestoreTakesLongRecords(t *testing.T) {
	skipLong(t)
	nodes := startCluster(t, 1)
	value := randomBytes(op.MaxValueLimit + 3*mib)
	id, err := direct.Of(nodes.native).BeginRestore(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	records := []op.Adopted{
		{Key: []byte(key + "before"), Record: op.Record{Value: []byte("short"), Version: 1}},
		{Key: []byte(key), Record: op.Record{Value: value, Version: 2}},
		{Key: []byte(key + text(op.MaxLongKey-len(key))), Record: op.Record{Value: []byte("after"), Version: 3}},
	}
	refill := groupop.Refill{Restore: id, Adopt: groupop.Adopt{OnSlot: direct.Of(nodes.native).SlotHash().SlotOf([]byte(key)), Records: records}}
	if err := cmp.Or(direct.Of(nodes.native).Refill(t.Context(), refill), direct.Of(nodes.native).EndRestore(t.Context(), clusterop.Restore{ID: id, Done: true})); err != nil {
		t.Fatal(err)
	}
	c := &session{T: t, cluster: nodes, role: leader}
	c.conn = c.dial()
	for _, r := range records {
		c.wantValue(r.Value, "GETRANGE", r.Key, 0, -1)
	}
	if rec, err := nodes.native.Get(t.Context(), string(records[2].Key)); err != nil || rec.Version != 3 {
		t.Errorf("the record after the long one has version %d, %v; want 3", rec.Version, err)
	}
}

func TestALowerSettingLimitsAllValues(t *testing.T) {
	skipLong(t)
	c := &session{T: t, cluster: startCluster(t, 1), role: leader}
	c.reset()
	c.must("CONFIG", "SET", "max-value-bytes", "2MiB")
	for c.try("SETRANGE", key, 2*mib, "x") == nil { // until the node has the new map
		c.must("DEL", key)
	}
	long := text(op.MaxValueLimit + 1)
	for _, command := range [][]any{{"SET", key, long}, {"APPEND", key, long}, {"HSET", key, "f", long}, {"SETBIT", key, 1<<32 - 1, 1}} {
		err := c.try(command[0].(string), command[1:]...)
		if err == nil || !strings.Contains(err.Error(), "max-value-bytes") {
			t.Errorf("%s: %v; want a refusal that names the setting", command[0], err)
		}
	}
}

func TestAClientWaitsAtManyKeys(t *testing.T) {
	nodes := startCluster(t, allRoles)
	keys := numbered(10_000)
	for _, at := range []role{follower, outsider} {
		worker := &session{T: t, cluster: nodes, role: at}
		worker.reset()
		pusher := &session{T: t, cluster: nodes, role: leader}
		pusher.reset()
		if err := cmp.Or(worker.conn.Send("BLPOP", append(keys, 0)...), worker.conn.Flush()); err != nil {
			t.Fatal(err)
		}
		observer := worker.dial()
		for info := ""; !strings.Contains(info, "blocked_clients:1"); {
			info, _ = redis.String(observer.Do("INFO", "clients"))
		}
		pusher.must("RPUSH", keys[9876], "job")
		if reply, err := worker.conn.Receive(); !contains(reply, []byte("job")) {
			t.Errorf("at the %s: %q, %v", at, reply, err)
		}
	}
}

func TestMaxClientsOutlastsARestart(t *testing.T) {
	nodes := startCluster(t, 1)
	c := &session{T: t, cluster: nodes, role: leader}
	c.reset()
	if err := c.try("CONFIG", "SET", "maxclients", 1<<31-1); err == nil || !strings.Contains(err.Error(), "try with") {
		t.Errorf("more clients than files: %v", err)
	}
	const limit = 5
	c.must("CONFIG", "SET", "maxclients", limit)
	nodes.Stop("n1")
	nodes.Start("n1")
	c.reset()
	c.wantValue([]byte(strconv.Itoa(limit)), "CONFIG", "GET", "maxclients")
	var err error
	for range limit {
		_, err = c.dial().Do("PING")
	}
	if err == nil {
		t.Errorf("over %d clients are served", limit)
	}
}
