package redis

import (
	_ "embed"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/livecluster"
	"github.com/ringraft/ringraft/integration/testkit/redisconn"
)

//go:embed testdata/uses.txt
var useCases string

var useFixtures = map[string]string{
	"string": "SET $ 123456", "sketch": "PFADD $ a", "hash": "HSET $ a 1", "list": "RPUSH $ a b", "set": "SADD $ a b",
	"zset": "ZADD $ 1 a 1 b", "stream": "XGROUP CREATE $ g 0 MKSTREAM", "none": "EXISTS $",
}

// useForms are the ways of a command through a node.
var useForms = map[string]string{
	"alone":    "%s; UNWATCH",
	"series":   "SET {t}a 1; %s; SET {t}b 1; UNWATCH",
	"multi":    "MULTI; SET {t}a 1; %s; EXEC",
	"script":   "EVAL return(redis.pcall(unpack(ARGV))) 0 %s",
	"no-touch": "CLIENT NO-TOUCH ON; %s; CLIENT NO-TOUCH OFF",
	"both":     "CLIENT NO-TOUCH ON; SET {t}a 1; %[1]s; SET {t}b 1; MULTI; %[1]s; EXEC; CLIENT NO-TOUCH OFF",
}

// pipelineOf sends commands that semicolons separate, and returns their raw replies.
func pipelineOf(t *testing.T, c *redisconn.Conn, commands ...string) (replies []string) {
	t.Helper()
	var requests [][]string
	for command := range strings.SplitSeq(strings.Join(commands, ";"), ";") {
		requests = append(requests, strings.Fields(command))
	}
	_ = c.Socket.SetDeadline(time.Now().Add(time.Minute))
	if _, err := c.Socket.Write(redisconn.AppendRequests(nil, requests)); err != nil {
		t.Fatal(err)
	}
	for range requests {
		reply, err := c.Read()
		if err != nil {
			t.Fatal(err)
		}
		replies = append(replies, reply)
	}
	return replies
}

// Redis shows a use by the idle time of the key. Here, the key must outlive the keys that were written after it.
func TestAUseIsWhatRedisCallsAUse(t *testing.T) {
	t.Parallel()
	theirs := startRedisServer(t)
	c := livecluster.Start(t, 2, "--replicas", "1", "--groups", "2", "--maxmemory-policy", "allkeys-lru")
	c.CommandLine().Want(nil, "cluster", "config", "set", "max-bytes", "4MiB")
	m := c.ClusterMap()
	leader := c.Leader(m.GroupOf(m.SlotOf([]byte("{t}"))))
	ours := map[string]*redisconn.Conn{"leader": redisconn.Dial(t, leader.RESP), "no-replica": redisconn.Dial(t, c.Others(leader)[0].RESP)}
	cases := strings.FieldsFunc(regexp.MustCompile(`#.*`).ReplaceAllString(useCases, ""), func(r rune) bool { return r == ';' || r == '\n' })
	wantCasesForAllCommands(t, ours["leader"], theirs, cases)

	var keys, fixtures []string
	pipelines := map[string][]string{}
	for i, command := range cases {
		name := strings.Fields(command)[0]
		reads := strings.Contains(theirs.Must(t, "COMMAND", "INFO", name), "readonly")
		for node := range ours {
			for form, pattern := range useForms {
				if strings.Contains(pattern, "NO-TOUCH") && !reads || name == "KEYS" && form != "alone" || name == "SCAN" && form != "alone" {
					continue
				}
				prefix := fmt.Sprintf("{t}%s:%d:%s:%s:", name, i, node, form)
				for _, match := range regexp.MustCompile(`\$(([a-z]+)2?)`).FindAllStringSubmatch(command, -1) {
					keys = append(keys, prefix+match[1])
					fixtures = append(fixtures, strings.ReplaceAll(useFixtures[match[2]], "$", prefix+match[1]))
				}
				pipelines[node] = append(pipelines[node], fmt.Sprintf(pattern, strings.ReplaceAll(command, "$", prefix)))
			}
		}
	}
	pipelineOf(t, theirs, fixtures...)
	theirs.MustReply(t, "EVAL", "for _, k in ipairs(redis.call('keys', '*')) do redis.call('restore', k, 0, redis.call('dump', k), 'replace', 'idletime', 9000) end", "0")
	pipelineOf(t, ours["leader"], fixtures...)
	fill := func(i int) {
		ours["leader"].MustReply(t, "SET", fmt.Sprint("{t}filler", i), strings.Repeat("v", 50_000))
	}
	for i := range 10 {
		fill(i)
	}
	for node, conn := range ours {
		pipelineOf(t, theirs, pipelines[node]...)
		for _, commands := range pipelines[node] {
			pipelineOf(t, conn, commands)
		}
	}
	time.Sleep(time.Second) // a node without a replica reports some uses later
	for i := 10; ours["leader"].Must(t, "EXISTS", "{t}filler0") != ":0\r\n"; i++ {
		if i == 1000 {
			t.Fatal("the oldest key is never evicted")
		}
		fill(i)
	}
	for _, key := range keys {
		idle, exists := redisconn.IntegerIn(theirs.Must(t, "OBJECT", "IDLETIME", key))
		used := ours["leader"].Must(t, "EXISTS", key) == ":1\r\n"
		if exists && used != (idle < 8000) {
			t.Errorf("%s is used: %v, unlike in Redis", key, used)
		}
	}
}

func wantCasesForAllCommands(t *testing.T, ours, theirs *redisconn.Conn, cases []string) {
	t.Helper()
	for _, name := range regexp.MustCompile(`(?m)^[a-z_-]+\r`).FindAllString(ours.Must(t, "COMMAND", "LIST"), -1) {
		name = strings.TrimSpace(name)
		description := theirs.Must(t, "COMMAND", "INFO", name)
		hasKeys := strings.Contains(description, "begin_search") && !strings.Contains(description, "not_key") && !strings.Contains(description, "@scripting")
		if hasKeys && !slices.ContainsFunc(cases, func(c string) bool { return strings.EqualFold(strings.Fields(c)[0], name) }) {
			t.Errorf("testdata/uses.txt has no case for %s", name)
		}
	}
}
