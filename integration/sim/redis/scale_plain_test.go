package redis

import (
	"fmt"
	"strings"
	"time"

	"github.com/ringraft/ringraft/server/resp/script"
)

// addJob is how job libraries add a job. It uses a key that it does not declare.
const (
	addJob = "if redis.call('hget', KEYS[1], 'paused') then return 0 end local id = redis.call('incr', KEYS[2]) " +
		"redis.call('hset', ARGV[1] .. id, 'at', redis.call('time')[1]) redis.call('lpush', KEYS[3], id) " +
		"redis.call('xadd', KEYS[4], '*', 'event', 'added') return id"
	jobArguments = " 4 {t}meta {t}id {t}wait {t}events {t}job:"
	evalJob      = `EVAL "` + addJob + `"` + jobArguments
)

// hundredKeys returns keys of all groups, each with a suffix.
func hundredKeys(suffix string) string {
	var keys strings.Builder
	for i := range 100 {
		fmt.Fprintf(&keys, " user:%d%s", i, suffix)
	}
	return keys.String()
}

// plainScaleCases are for clients that send all keys to one node.
func plainScaleCases() []scaleCase {
	evalSHA := "EVALSHA " + script.SHA(addJob) + jobArguments
	library := `FUNCTION LOAD "#!lua name=jobs\nredis.register_function('add', function(KEYS, ARGV) ` + addJob + ` end)"`
	return []scaleCase{
		{name: "GET", commands: "GET {t}a", rounds: 1, calls: 1},
		{name: "SET", commands: "SET {t}a 1", rounds: 2, entries: 1, calls: 1},
		{name: "SET beside an idle tracking client", beside: idleTrackingClient, commands: "SET {t}a 1", rounds: 2, entries: 1, calls: 1},
		{name: "loading a known script", commands: `SCRIPT LOAD "return 1"`},
		{name: "EVAL of a known script", commands: `EVAL "return 2" 0`},

		{name: "EVAL", commands: evalJob, rounds: 2, entries: 1, calls: 1},
		{name: "pipelined EVALSHA", commands: strings.Repeat(evalSHA+" ; ", 20) + "LLEN {t}wait", rounds: 2, entries: 1, calls: 1},
		{name: "EVAL with OPTIN tracking", prepare: "CLIENT TRACKING ON OPTIN", commands: evalJob, rounds: 2, entries: 1, calls: 1},
		{name: "FCALL", prepare: library, commands: "FCALL add" + jobArguments, rounds: 2, entries: 1, calls: 1},
		{name: "MULTI", commands: "MULTI ; INCR {t}b ; HINCRBY {t}c f 1 ; EXEC", rounds: 2, entries: 1, calls: 1},
		{name: "LMOVE", commands: "LMOVE {t}wait {t}active RIGHT LEFT", rounds: 2, entries: 1, calls: 1},
		{name: "SINTER", prepare: "SADD {t}d 1 ; SADD {t}e 1", commands: "SINTER {t}d {t}e", rounds: 1, calls: 1},

		{name: "MGET", prepare: "MSET" + hundredKeys(" 1"), commands: "MGET {t}d" + hundredKeys(""), rounds: 1, callsPerGroup: 1},
		{name: "EXISTS", commands: "EXISTS" + hundredKeys(""), rounds: 1, callsPerGroup: 1},
	}
}

// idleTrackingClient has kept a key of the group, until it changed.
func idleTrackingClient(c *scaleCluster) (stop func()) {
	conn := c.fronts.dial(c.entry)
	c.send(conn, "CLIENT TRACKING ON ; GET {t}kept ; SET {t}kept 1")
	time.Sleep(1200 * time.Millisecond)
	return func() { conn.Socket.Close() }
}
