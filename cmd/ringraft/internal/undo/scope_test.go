package undo

import (
	"fmt"
	"slices"
	"testing"

	"github.com/ringraft/ringraft/server"
)

func TestAnExactKeySparesLongerOnes(t *testing.T) {
	c := newCluster(t, server.LocalConfig{})
	c.do("MSET", "", 1, "{t}1", 1, "{t}10", 1, "@db2:{t}1", 1)
	past := c.save()
	c.do("MSET", "", 2, "{t}1", 2, "{t}10", 2, "{t}11", 2, "@db2:{t}1", 2, "new", 2)
	c.expectCounts(c.undo(Scope{Prefix: []byte("{t}1"), Exact: true}, past), Counts{Reverted: 1})
	c.expectCounts(c.undo(Scope{Prefix: []byte("{t}1"), Exact: true, Database: AllDatabases}, past), Counts{Reverted: 1, Unchanged: 1})
	c.expectCounts(c.undo(Scope{Exact: true}, past), Counts{Reverted: 1})
	c.expectCounts(c.undo(Scope{Prefix: []byte("new"), Exact: true}, past), Counts{Deleted: 1})
	c.expect("[1 1 2 2 1 <nil>]", "MGET", "", "{t}1", "{t}10", "{t}11", "@db2:{t}1", "new")
}

func TestAnotherDatabaseGetsThePast(t *testing.T) {
	c := newCluster(t, server.LocalConfig{Groups: 3})
	c.do("EVAL", "for i = 1, 200 do redis.call('HSET', 'q:' .. i, 'data', i) redis.call('RPUSH', 'q:wait', i) end", 0)
	c.push("q:large", "x", 4500)
	c.do("SET", "other", 1)
	past := c.save()
	c.do("FLUSHALL")
	c.do("RPUSH", "q:wait", "new")
	c.do("MSET", "@db5:bystander", 1, "@db6:q:taken", 1, "@db6:q:wait", 1)
	scope := Scope{Prefix: []byte("q:"), Into: new(5)}
	c.expectCounts(c.undo(scope, past), Counts{Restored: 202})
	c.expect("[q:wait]", "KEYS", "q:*")
	c.expect("[new]", "LRANGE", "q:wait", 0, -1)
	c.do("SELECT", 5)
	c.expect("203", "DBSIZE")
	c.expect("200", "LLEN", "q:wait")
	c.expect("4500", "LLEN", "q:large")
	c.expect("77", "HGET", "q:77", "data")

	scope.Into = new(6)
	c.expectRefusal(scope, past, "database 6 has 2 other keys")
	scope.MissingOnly = true
	c.expectCounts(c.undo(scope, past), Counts{Restored: 201, Kept: 2})

	back := Scope{Prefix: []byte("other"), Database: 5, Into: new(0)}
	c.do("SET", "other", 5)
	c.expectCounts(c.undo(back, c.save()), Counts{Restored: 1})
	c.do("SELECT", 0)
	c.expect("5", "GET", "other")
}

func TestTheReportNamesKeysThatWereCreatedAgain(t *testing.T) {
	c := newCluster(t, server.LocalConfig{})
	addJobs := func(n int, data string) {
		c.do("EVAL", "for i = 1, ARGV[1] do redis.call('HSET', 'q:' .. redis.call('INCR', 'q:id'), 'data', ARGV[2]) redis.call('RPUSH', 'q:wait', i) end", 0, n, data)
	}
	addJobs(50, "old")
	past := c.save()
	c.do("FLUSHALL")
	addJobs(20, "new")
	c.do("SET", "q:newer", 1)
	for missingOnly, want := range map[bool]string{
		false: "map[delete:1 restore:30 revert!:22]",
		true:  "map[keep:1 keep!:22 restore:30]",
	} {
		plan, err := NewPlan(t.Context(), c.client, Scope{MissingOnly: missingOnly}, past.read, past.at, &Options{List: true})
		c.must(err)
		defer plan.Close()
		var named []string
		for _, e := range plan.ConflictSamples {
			named = append(named, string(e.Key))
		}
		if plan.Conflicts != 22 || plan.Newer != 1 || len(named) != conflictSamples || !slices.Equal(named[:2], []string{"q:wait", "q:id"}) {
			t.Errorf("got %d conflicts, %d newer keys and %q; want 22, 1, and the list and the counter first", plan.Conflicts, plan.Newer, named)
		}
		listed := map[string]int{}
		for e, err := range plan.Entries() {
			c.must(err)
			if e.Conflict {
				e.Action += "!"
			}
			listed[e.Action]++
		}
		if fmt.Sprint(listed) != want {
			t.Errorf("listed %v, want %s", listed, want)
		}
	}
}
