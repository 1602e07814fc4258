package redis

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/ringraft/ringraft/integration/testkit/livecluster"
	"github.com/ringraft/ringraft/integration/testkit/short"
	"github.com/ringraft/ringraft/integration/testkit/suite"
)

// invalidations delete the pages of the set tag:all in the ways of the frameworks. Each returns how many existed.
var invalidations = map[string]string{
	"sscan": `local n, page = 0, {'0'}
		repeat
			page = redis.call('sscan', 'tag:all', page[1], 'count', 5000)
			for _, name in ipairs(page[2]) do n = n + select(2, pcall(redis.call, 'del', name)) end
			if #page[2] > 0 then redis.call('srem', 'tag:all', unpack(page[2])) end
		until page[1] == '0'
		return n`,
	"smembers": inChunks("'smembers', 'tag:all'"),
	"sunion":   inChunks("'sunion', 'tag:all', 'tag:none'"),
	"keys":     inChunks("'keys', 'page:*'"),
	"scan": `local n, page = 0, {'0'}
		repeat
			page = redis.call('scan', page[1], 'match', 'page:*')
			for _, name in ipairs(page[2]) do
				if redis.call('exists', name) == 1 then n = n + redis.call('del', name) end
			end
		until page[1] == '0'
		redis.call('del', 'tag:all')
		return n`,
}

func inChunks(listing string) string {
	return `local n, names = 0, redis.call(` + listing + `)
		for at = 1, #names, 1000 do n = n + redis.call('unlink', unpack(names, at, math.min(at + 999, #names))) end
		redis.call('del', 'tag:all')
		return n`
}

// patientConn waits as long as a large command takes.
type patientConn struct {
	redis.Conn
	t *testing.T
}

func dialPatiently(t *testing.T, address string) patientConn {
	conn, err := redis.Dial("tcp", address, redis.DialReadTimeout(10*time.Minute))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	return patientConn{conn, t}
}

// must also fails for an error of the commands that were sent before.
func (c patientConn) must(name string, args ...any) any {
	c.t.Helper()
	reply, err := c.Do(name, args...)
	if err != nil {
		c.t.Fatalf("%s: %v", name, err)
	}
	return reply
}

func (c patientConn) names(name string, args ...any) []string {
	c.t.Helper()
	list, err := redis.Strings(c.must(name, args...), nil)
	if err != nil {
		c.t.Fatalf("%s: %v", name, err)
	}
	return list
}

func pageName(i int) string { return fmt.Sprintf("page:%020d", i) }

// ageTag adds so many names to tag:all. Each fifth has a page.
func (c patientConn) ageTag(names int) {
	page := strings.Repeat("p", suite.OrLong(6000, 500))
	for first := 0; first < names; first += 1000 {
		members := []any{"tag:all"}
		for i := first; i < first+1000; i++ {
			members = append(members, pageName(i))
			if i%5 == 0 {
				_ = c.Send("SET", pageName(i), page, "EX", 3600) // see must
			}
		}
		c.must("SADD", members...)
	}
}

func (c patientConn) fillUntilEviction() {
	value := strings.Repeat("v", 32<<10)
	for i := 0; strings.Contains(string(c.must("INFO", "stats").([]byte)), "evicted_keys:0\r"); i++ {
		for j := range 64 {
			_ = c.Send("SET", fmt.Sprint("filler:", i, ":", j), value, "EX", 3600) // see must
		}
	}
}

func termsOf(c *livecluster.Cluster) (terms []uint64) {
	for _, r := range c.WaitCaughtUp()[0].Replicas {
		terms = append(terms, r.Term)
	}
	return terms
}

// TestAnOldTagIsInvalidatedAtOnce in a full cache, beside writers of the same keys. With -long, it has five million names.
func TestAnOldTagIsInvalidatedAtOnce(t *testing.T) {
	t.Parallel()
	short.Skip(t)
	names := suite.OrLong(50_000, 5_000_000)
	c := livecluster.Start(t, 3, "--groups", "4", "--memory", "2GiB", "--maxmemory", fmt.Sprint(suite.OrLong(96<<20, 0)), "--maxmemory-policy", "volatile-lru")
	dialPatiently(t, c.Nodes[0].RESP).fillUntilEviction()
	for name, script := range invalidations {
		t.Run(name, func(t *testing.T) {
			conn := dialPatiently(t, c.Nodes[0].RESP)
			conn.ageTag(names)
			if got := len(conn.names("SMEMBERS", "tag:all")); got != names {
				t.Errorf("SMEMBERS has %d names, want %d", got, names)
			}
			terms := termsOf(c)
			stop := rewritePages(t, c.Nodes[1].RESP, names)
			began := time.Now()
			deleted := conn.must("EVAL", script, 0)
			t.Logf("%d of %d names had pages: %.1f s", deleted, names, time.Since(began).Seconds())
			stop()
			pages, tagged := conn.names("KEYS", "page:*"), conn.names("SMEMBERS", "tag:all")
			slices.Sort(pages)
			slices.Sort(tagged)
			if deleted != int64(names/5) || !slices.Equal(pages, tagged) {
				t.Errorf("%d pages are left, and %d names; want the same, and %d deleted", len(pages), len(tagged), names/5)
			}
			if after := termsOf(c); *suite.LongFlag && !slices.Equal(after, terms) { // other tests can stall the machine
				t.Errorf("the terms have changed from %v to %v", terms, after)
			}
		})
	}
}

// TestAnAbandonedInvalidationGetsItsMemory from a full cache, although its client never waits for that.
func TestAnAbandonedInvalidationGetsItsMemory(t *testing.T) {
	t.Parallel()
	short.Skip(t)
	address := livecluster.Start(t, 1, "--replicas", "1", "--memory", "512MiB", "--maxmemory-policy", "volatile-lru").Nodes[0].RESP
	conn := dialPatiently(t, address)
	for first := 0; first < 70_000; first += 1000 {
		conn.must("EVAL", "for i = ARGV[1], ARGV[1] + 999 do redis.call('sadd', 'tag:all', 'page:' .. i .. string.rep('.', 1000)) end", 0, first)
	}
	conn.fillUntilEviction()
	const script = `local names = redis.call('smembers', 'tag:all')
		for i = 1, 2e7 do end
		local again = redis.call('smembers', 'tag:all')
		return redis.call('del', 'tag:all', names[1], again[1])`
	suite.Eventually(t, "the tag is deleted", func() error {
		_, err := redis.DoWithTimeout(dialPatiently(t, address).Conn, 150*time.Millisecond, "EVAL", script, 0) // closes after a timeout
		if conn.must("EXISTS", "tag:all") != int64(0) {
			return fmt.Errorf("it exists after %v", err)
		}
		return nil
	})
}

// rewritePages stores live pages with their tag, again and again. It also reads some that it leaves alone, which must go together.
func rewritePages(t *testing.T, address string, names int) (stop func()) {
	var stopped atomic.Bool
	var clients sync.WaitGroup
	writer, reader := dialPatiently(t, address), dialPatiently(t, address)
	clients.Go(func() {
		for i := 0; !stopped.Load(); i++ {
			_, err := writer.Do("EVAL", "redis.call('set', KEYS[1], 'new') redis.call('sadd', KEYS[2], KEYS[1])", 2, pageName(100+5*i%(names/2)), "tag:all")
			if err != nil && !strings.HasPrefix(err.Error(), "TRYAGAIN") {
				t.Logf("a writer: %v", err)
			}
			time.Sleep(10 * time.Millisecond)
		}
	})
	clients.Go(func() {
		gone := false
		for i := 0; !stopped.Load(); i++ {
			exists, err := redis.Bool(reader.Do("EXISTS", pageName(5*i%100)))
			if exists && gone {
				t.Error("a page exists after another one was deleted")
				return
			}
			gone = gone || err == nil && !exists
			time.Sleep(time.Millisecond)
		}
	})
	return func() {
		stopped.Store(true)
		clients.Wait()
	}
}

// randomCleanup uses more names than a transaction may have keys. It returns a hash of all replies.
const randomCleanup = `
	local seed, log = tonumber(ARGV[1]), ''
	local function draw(n) seed = (seed * 16807) % 2147483647 return seed % n end
	local function name() return ({'a:', 'b:', 'c'})[1 + draw(3)] .. draw(400) end
	local commands = {
		{'del'}, {'del'}, {'unlink'}, {'exists'}, {'get'}, {'type'}, {'scard'}, {'getdel'}, {'persist'},
		{'set', 'v'}, {'set', 'w', 'nx'}, {'append', 'x'}, {'sadd', 'm'}, {'srem', 'm'}, {'expire', 9000}, {'rename', 'a:7'}, {'copy', 'b:7'},
	}
	for round = 1, ARGV[2] do
		for i = 1, 700 do redis.call(i % 2 == 0 and 'del' or 'exists', 'a:old' .. round .. ':' .. i) end
		for i = 1, 30 do
			local command = commands[1 + draw(#commands)]
			local reply = redis.pcall(command[1], name(), unpack(command, 2))
			log = redis.sha1hex(log .. tostring(type(reply) == 'table' and (reply.err or reply.ok) or reply))
		end
	end
	return {log, redis.call('dbsize'), #redis.call('keys', 'b:*')}`

func TestScriptsUnderAPrefixLockReplyAsRedis(t *testing.T) {
	t.Parallel()
	short.Skip(t)
	theirs := dialPatiently(t, startRedisServer(t).Socket.RemoteAddr().String())
	c := livecluster.Start(t, 1, "--replicas", "1", "--groups", "3")
	ours := dialPatiently(t, c.Nodes[0].RESP)
	compare := func(name string, args ...any) {
		t.Helper()
		got, want := fmt.Sprintf("%s", ours.must(name, args...)), fmt.Sprintf("%s", theirs.must(name, args...))
		if got != want {
			t.Fatalf("%s: got %.300s, Redis has %.300s", name, got, want)
		}
	}
	for seed, rounds := range []int{300, 30, 30, 30, 30} {
		compare("EVAL", randomCleanup, 0, seed+1, rounds)
	}

	const endless = "for i = 1, 9000 do redis.call('del', 'a:' .. i) end while true do end"
	if _, err := ours.Do("EVAL", endless, 0); err == nil || !strings.Contains(err.Error(), "steps") {
		t.Errorf("an endless script gets %v, want the limit on steps", err)
	}
	if info := string(ours.must("INFO", "stats").([]byte)); !strings.Contains(info, "ringraft_limit_refusals:1\r") {
		t.Errorf("the refusal is not counted: %s", info)
	}
	for _, conn := range []patientConn{ours, theirs} {
		_ = conn.Send("MULTI") // see must
		for i := range 10_000 {
			_ = conn.Send("DEL", fmt.Sprint("a:", i))
		}
	}
	compare("EXEC")
	compare("DBSIZE")
}

func TestLongListsAreThoseOfRedis(t *testing.T) {
	t.Parallel()
	short.Skip(t)
	const elements = 70_000
	theirs := dialPatiently(t, startRedisServer(t).Socket.RemoteAddr().String())
	c := livecluster.Start(t, 1, "--replicas", "1", "--memory", "2GiB")
	ours := dialPatiently(t, c.Nodes[0].RESP)
	const fill = `for i = ARGV[1], ARGV[1] + 999 do
		redis.call('rpush', 'list', i .. string.rep('.', 1000)) redis.call('hset', 'hash', i, -i) redis.call('zadd', 'sorted', i, 'm' .. i)
		redis.call('sadd', 'a', 'm' .. i) redis.call('sadd', 'b', 'm' .. 2 * i) redis.call('sadd', 'few', 'm' .. 3 * ARGV[1])
	end`
	for _, conn := range []patientConn{ours, theirs} {
		for first := 1; first <= elements; first += 1000 {
			conn.must("EVAL", fill, 0, first)
		}
	}
	for _, command := range []string{
		"LRANGE list 1 -2", "ZRANGE sorted 0 -1 REV WITHSCORES", "ZREVRANGE sorted -69000 90000", "HGETALL hash", "HKEYS hash", "HVALS hash",
		"SMEMBERS a", "SUNION a few b none", "SINTER a b", "SDIFF a few b",
		"ZRANGEBYSCORE sorted (5 69000 WITHSCORES", "ZREVRANGEBYSCORE sorted +inf 3", "ZRANGE sorted (69999 -inf BYSCORE REV",
	} {
		words := redis.Args{}.AddFlat(strings.Fields(command))
		_ = ours.Send("MULTI") // see must
		_ = ours.Send(words[0].(string), words[1:]...)
		got, _ := redis.Strings(ours.must("EXEC").([]any)[0], nil)
		want := theirs.names(words[0].(string), words[1:]...)
		if !strings.Contains(command, "RANGE") {
			slices.Sort(got)
			slices.Sort(want)
		}
		inScript := ours.must("EVAL", append([]any{"return #redis.call(unpack(ARGV))", 0}, words...)...)
		if !slices.Equal(got, want) || fmt.Sprint(inScript) != strconv.Itoa(len(want)) {
			t.Errorf("%s differs: %d elements, %d in a script, and %d in Redis", command, len(got), inScript, len(want))
		}
	}
}

// TestKeysReturnsMoreThanAReplyHolds, and one DEL takes them all, as in Spring. With -long, they are five million.
func TestKeysReturnsMoreThanAReplyHolds(t *testing.T) {
	t.Parallel()
	short.Skip(t)
	keys, length := suite.OrLong(5000, 5_000_000), suite.OrLong(14_000, 30)
	conn := dialPatiently(t, livecluster.Start(t, 1, "--replicas", "1", "--memory", "2GiB").Nodes[0].RESP)
	for i := range keys {
		_ = conn.Send("SET", fmt.Sprintf("%0*d", length, i), "") // see must
		if i%1000 == 0 {
			conn.must("PING")
		}
	}
	names := conn.must("KEYS", "*").([]any)
	if deleted := conn.must("DEL", names...); len(names) != keys || deleted != int64(keys) {
		t.Errorf("KEYS has %d names, and DEL finds %d; want %d", len(names), deleted, keys)
	}
}
