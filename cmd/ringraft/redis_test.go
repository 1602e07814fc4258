package main

import (
	"fmt"
	"testing"
)

func TestRedisCommandsOnCollections(t *testing.T) {
	t.Parallel()
	s := newShell(t)
	s.run(t, "redis", "hset", "user:7", "name", "ann").check(t, exitDone, "1\n", "")
	s.run(t, "redis", "hget", "user:7", "name").check(t, exitDone, "ann\n", "")
	s.run(t, "redis", "hget", "user:7", "city").check(t, exitNotFound, "", "not found")
	s.run(t, "redis", "rpush", "jobs", "one", "two").check(t, exitDone, "2\n", "")
	s.run(t, "redis", "lrange", "jobs", "0", "-1").check(t, exitDone, "one\ntwo\n", "")
	s.run(t, "redis", "lrange", "jobs", "0", "-1", "-o", "json").check(t, exitDone, `{"key":"jobs","found":true,"version":1,"list":["one","two"]}`+"\n", "")
	s.run(t, "redis", "rpush", "jobs", "x", "--if-version", "9").check(t, exitCondition, "", "condition not met")
	s.run(t, "redis", "hset", "user:7", "city", "Oslo", "--if-present", "--ttl", "1h").check(t, exitDone, "1\n", "")
	if s.ttlOf(t, "user:7") == 0 {
		t.Error("the hash does not expire")
	}
	const txn = `{"if":[{"key":"jobs","command":{"name":"llen"},"at_most":2}],"then":[{"command":{"key":"user:7","name":"hincrby","args":["n","5"]}},{"command":{"key":"user:7","name":"hget","args":["n"]}},{"command":{"key":"jobs","name":"lrange","args":["0","0"]}}]}`
	var done struct {
		Results []struct {
			Found  bool
			Number int
			Value  string
			List   []string
		}
	}
	s.runWith(t, txn, "txn").parse(t, &done)
	if got := fmt.Sprint(done); got != "{[{true 5  []} {true 0 5 []} {true 0  [one]}]}" {
		t.Errorf("transaction: %s", got)
	}
	s.run(t, "redis", "hdel", "user:7", "n").check(t, exitDone, "1\n", "")
	s.run(t, "elements", "user:7").check(t, exitDone, "city\tOslo\nname\tann\n", "")
	s.run(t, "elements", "jobs", "-o", "json").check(t, exitDone, `{"list":["one"]}`+"\n"+`{"list":["two"]}`+"\n", "")
	s.run(t, "elements", "nobody").check(t, exitNotFound, "", "not found")
	s.run(t, "redis", "lpush", "user:7", "x").check(t, exitCondition, "", "wrong kind")
	s.run(t, "redis", "lrange", "jobs", "0", "x").check(t, exitCondition, "", "not an integer")
	s.run(t, "redis", "get", "jobs").check(t, exitUsage, "", "no command")
	s.run(t, "get", "jobs").check(t, exitCondition, "", "wrong kind")
	s.run(t, "export", "--prefix", "jobs").check(t, exitDone, `{"key":"jobs","type":"list","elements":[["one"],["two"]]}`+"\n", "1 records")
}
