package resp

import (
	"slices"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/server/resp/internal/command"
)

// burstSamples has a call of each command that a burst takes. The second word is a key of burstData.
var burstSamples = strings.Split(`GET s,MGET s none s,EXISTS s none s,TOUCH s h,TYPE h,TTL s,PTTL s,STRLEN s,GETRANGE s 1 2,SUBSTR s 0 -1,`+
	`GETBIT s 2,BITFIELD_RO s GET u4 0,HGET h a,HMGET h a none b,HGETALL h,HKEYS h,HVALS h,HLEN h,HEXISTS h a,HSTRLEN h a,HRANDFIELD one,HSCAN h 0 MATCH a,`+
	`HTTL h FIELDS 1 a,HPTTL h FIELDS 1 a,HEXPIRETIME h FIELDS 1 a,HPEXPIRETIME h FIELDS 1 a,LLEN l,LINDEX l -1,LRANGE l 1 5,`+
	`SCARD set,SISMEMBER set 1,SMISMEMBER set 1 2,SMEMBERS set,SRANDMEMBER set -2,SSCAN set 0,`+
	`ZCARD z,ZSCORE z m,ZMSCORE z m none,ZRANK z m WITHSCORE,ZREVRANK z m,ZCOUNT z 0 0x10,ZLEXCOUNT z - +,ZRANGE z 0 0x10 BYSCORE LIMIT 0 1 WITHSCORES,`+
	`ZREVRANGE z 0 -1,ZRANGEBYSCORE z 0 5,ZREVRANGEBYSCORE z 5 0,ZRANGEBYLEX z - +,ZREVRANGEBYLEX z + -,ZRANDMEMBER z,ZSCAN z 0,`+
	`GEOPOS z m,GEOHASH z m,GEODIST z m m,XLEN x,XRANGE x - +,XREVRANGE x + -,XPENDING x g`, ",")

var burstData = []string{
	"SET s text", "HSET h a 1 b two", "HSET one a 1", "RPUSH l 1 two 3", "SADD set 1", "ZADD z 2 m", "XADD x 1-1 f v", "XGROUP CREATE x g 0",
}

// startBursting returns the address of a server whose node answers all lookups.
func startBursting(t *testing.T) (*testNode, string) {
	node := newTestNode(t)
	node.look = func(op.Lookup) bool { return true }
	_, addr := startServer(t, ServerConfig{Node: node})
	return node, addr
}

func (c *testClient) pipeline(lines ...string) (replies []string) {
	c.send(lines...)
	for range lines {
		replies = append(replies, c.read())
	}
	return replies
}

func TestEachReadInTheTableHasABurstSample(t *testing.T) {
	t.Parallel()
	for _, row := range command.Table() {
		sampled := slices.ContainsFunc(burstSamples, func(line string) bool { return strings.EqualFold(strings.Fields(line)[0], row.Name) })
		if sampled != (row.Lookup != command.NoLookup) {
			t.Errorf("%s has the lookup %d; it has a sample: %v", row.Name, row.Lookup, sampled)
		}
	}
}

func TestBurstsAnswerAsRequestsDo(t *testing.T) {
	t.Parallel()
	var lines []string
	for _, sample := range burstSamples {
		words := strings.Fields(sample)
		lines = append(lines, sample, sample+" excess", "SET other 1", sample)
		for _, key := range []string{"none", "s", "l"} {
			words[1] = key
			lines = append(lines, strings.Join(words, " "))
		}
	}
	for _, greeting := range []string{"SELECT 3", "HELLO 3"} {
		_, addr := startBursting(t)
		var replies [][]string
		for _, c := range []*testClient{dial(t, addr), connect(t, newTestNode(t))} {
			c.do(greeting)
			c.pipeline(burstData...)
			var own []string
			for _, line := range lines {
				own = append(own, c.do(line))
			}
			replies = append(replies, append(own, c.pipeline(lines...)...))
		}
		for i, want := range replies[1] {
			if replies[0][i] != want {
				t.Errorf("after %s, %s gets %q in a burst, want %q", greeting, lines[i%len(lines)], replies[0][i], want)
			}
		}
	}
}

func TestTrackedBurstsSendNoRequest(t *testing.T) {
	t.Parallel()
	node, addr := startBursting(t)
	writer := dial(t, addr)
	writer.pipeline(burstData...)
	writer.do("DEL none") // so its group has started too
	node.setHold(func(req op.Request) bool {
		if slices.Contains([]op.Code{op.CodeGet, op.CodeGetRange, op.CodeMGet, op.CodeStat, op.CodeMStat, op.CodeElements}, req.Op.Code()) {
			t.Errorf("a read has sent %+v", req.Op)
		}
		return false
	})
	c := tracker(t, addr, "")
	c.want("READMODE local", "+OK") // it needs no lease
	c.pipeline(burstSamples...)
	for _, key := range []string{"s", "none", "h", "l", "set", "z", "x"} {
		writer.want("SET "+key+" new", "+OK")
		c.gets("[invalidate [" + key + "]]")
	}
}

func TestABurstKeepsOnlyWhatItMay(t *testing.T) {
	t.Parallel()
	_, addr := startBursting(t)
	writer := dial(t, addr)
	writer.pipeline("HSET h a 1 b 2", "HEXPIRE h 1000 FIELDS 1 a")
	c := tracker(t, addr, " OPTIN")
	c.pipeline("READMODE local", "GET {k}before", "CLIENT CACHING YES", "GET {k}chosen", "GET {k}after")
	writer.pipeline("SET {k}before 1", "SET {k}after 1", "SET {k}chosen 1")
	c.gets("[invalidate [{k}chosen]]")
	for _, read := range []string{"HGET h a", "HSCAN h 0"} { // no event tells of the field's end
		c.pipeline("CLIENT CACHING YES", read)
		c.gets("[invalidate [h]]")
	}
}

func TestTheSlowLogSeesReadsOfBursts(t *testing.T) {
	t.Parallel()
	_, addr := startBursting(t)
	c := dial(t, addr)
	c.do("RPUSH l" + strings.Repeat(" element", 1000))
	c.want("READMODE local", "+OK")
	for threshold, read := range map[string]string{"0": "ttl l", "1": "lrange l 0 -1"} {
		c.want("CONFIG SET slowlog-log-slower-than "+threshold, "+OK")
		c.do(read)
		logged := strings.ToLower(c.do("SLOWLOG GET 1"))
		if !strings.Contains(logged, read) {
			t.Errorf("with a threshold of %s µs, the log has %s, want %s", threshold, logged, read)
		}
	}
}
