package redis

import (
	_ "embed"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/integration/testkit/redisconn"
)

// Random programs for random_test.go. A program depends only on its seed, and on no reply. So any part of it can be run again.

//go:embed testdata/redis_random.txt
var redisPatterns string

// redisScripts are the scripts that patterns name.
var redisScripts = map[string]string{
	"fillstream": `local ms = ARGV[1]:match('%d+')
		for i = 1, tonumber(ARGV[2]) do redis.call('XADD', KEYS[1], ms .. '-' .. i, 'n', i) end
		return redis.call('XLEN', KEYS[1])`,
	"promote": `local due = redis.call('ZRANGEBYSCORE', KEYS[1], '-inf', ARGV[1], 'LIMIT', 0, ARGV[2])
		for _, job in ipairs(due) do
			redis.call('ZREM', KEYS[1], job)
			redis.call('HSET', 'job:' .. job, 'place', redis.call('LPUSH', KEYS[2], job))
		end
		return #due`,
	"deletejobs": `local n = 0
		for _, job in ipairs(redis.call('LRANGE', KEYS[1], 0, ARGV[1])) do n = n + redis.call('DEL', 'job:' .. job) end
		redis.call('LTRIM', KEYS[1], ARGV[1] + 1, -1)
		return n`,
	"rebuild": `local old = redis.call('LRANGE', KEYS[1], 0, 2999)
		redis.call('DEL', KEYS[1])
		for _, element in ipairs(old) do redis.call('LPUSH', KEYS[1], element) end
		return redis.call('LRANGE', KEYS[1], -3, -1)`,
	"announce": `redis.call('SET', KEYS[1], ARGV[1])
		redis.call('PUBLISH', 'NEWS', ARGV[1])`,
	"swap": `redis.call('RENAME', KEYS[1], KEYS[3])
		redis.call('RENAME', KEYS[2], KEYS[1])
		return redis.call('RENAME', KEYS[3], KEYS[2])`,
}

var redisTypes = []string{"string", "hash", "list", "set", "zset", "stream"}

// redisDice draws one program.
type redisDice struct {
	*rand.Rand
	t        *testing.T
	patterns [][]string // each as often as its weight
	large    bool
	events   bool // are compared

	keyType  string // of the word "key" in this command
	bulk     bool   // the word is between [ and ]
	watching bool   // the step is between WATCH and MULTI
	ids      int    // stream ids so far
	ttls     int    // times to live so far
}

func newRedisDice(t *testing.T, seed uint64) *redisDice {
	d := &redisDice{Rand: rand.New(rand.NewPCG(seed, 0)), t: t}
	for line := range strings.Lines(redisPatterns) {
		if words := strings.Fields(line); len(words) > 0 && words[0] != "#" {
			weight, err := strconv.Atoi(words[0])
			if err != nil {
				t.Fatalf("pattern %q: %v", line, err)
			}
			d.patterns = append(d.patterns, slices.Repeat([][]string{words[1:]}, weight)...)
		}
	}
	return d
}

// fill returns steps that create collections of each type.
func (d *redisDice) fill() (steps []redisconn.Step) {
	for _, fill := range []string{
		"HSET hash [ member value ]", "RPUSH list [ member ]", "SADD set [ member ]", "ZADD zset [ score member ]",
	} {
		steps = append(steps, d.plain(0, fill), d.plain(1, fill))
	}
	for _, fill := range []string{ // Random commands alone seldom lead to pending entries.
		"EVAL fillstream 1 {stream}a newid size", `XGROUP CREATE {stream}a "g1" 0`, `XREADGROUP GROUP "g1" consumer COUNT size STREAMS {stream}a >`,
		"COPY {stream}a stream",
	} {
		steps = append(steps, d.plain(2, fill))
	}
	return steps
}

// randomRedisProgram returns the program of a seed. With an even seed it is large: it has collections of many pages.
func randomRedisProgram(t *testing.T, seed uint64, events bool) []redisconn.Step {
	const length = 250 // steps, at least
	d := newRedisDice(t, seed)
	d.large = seed%2 == 0
	d.events = events
	steps := d.fill()
	for len(steps) < length {
		switch node, n := d.IntN(redisNodes), d.IntN(100); {
		case n < 1:
			steps = append(steps, d.pipeline(node, length/2)...)
		case n < 6:
			steps = append(steps, d.pipeline(node, 2+d.IntN(10))...)
		case n < 16:
			steps = append(steps, d.watched(node)...)
		default:
			steps = append(steps, d.step(node))
		}
	}
	return steps
}

func (d *redisDice) plain(node int, pattern string) redisconn.Step {
	d.keyType = d.oneOf(redisTypes...)
	return redisconn.Step{Node: node, Form: redisconn.SentAlone, Commands: [][]string{d.expand(strings.Fields(pattern))}}
}

func (d *redisDice) pipeline(node, length int) (steps []redisconn.Step) {
	for range length {
		s := d.step(node)
		s.Pipelined = true
		steps = append(steps, s)
	}
	return steps
}

// watched is a transaction with WATCH. A step of any connection comes in between.
func (d *redisDice) watched(node int) []redisconn.Step {
	watch := d.plain(node, "WATCH ( key ) "+strings.Join(redisTypes, " "))
	d.watching = true
	between := d.step(d.IntN(redisNodes))
	d.watching = false
	return []redisconn.Step{watch, between, d.stepOf(node, redisconn.SentInMulti)}
}

func (d *redisDice) step(node int) redisconn.Step {
	if d.IntN(4) > 0 {
		return d.stepOf(node, redisconn.SentAlone)
	}
	return d.stepOf(node, d.oneOf(redisconn.SentInMulti, redisconn.SentInMulti, redisconn.SentByPcall, redisconn.SentByCall, redisconn.SentInFunction))
}

func (d *redisDice) stepOf(node int, form string) redisconn.Step {
	s, length := redisconn.Step{Node: node, Form: form}, 1
	if form != redisconn.SentAlone {
		length += d.IntN(8)
	}
	// Most commands of a step are about one type, so that they meet each other's changes.
	d.keyType = d.oneOf(redisTypes...)
	for len(s.Commands) < length {
		pattern := d.patterns[d.IntN(len(d.patterns))]
		related := slices.Contains(pattern, d.keyType) || slices.Contains(pattern, "key")
		if length > 1 && !related && d.IntN(8) > 0 || s.InLua() && pattern[0] == "EVAL" {
			continue
		}
		if command := d.expand(pattern); !d.leftOut(command) {
			s.Commands = append(s.Commands, command)
		}
	}
	return s
}

// expand draws the arguments for the words of a pattern.
func (d *redisDice) expand(words []string) (args []string) {
	for ; len(words) > 0; words = words[1:] {
		if words[0] != "(" && words[0] != "[" {
			for word := range strings.SplitSeq(d.oneOf(strings.Split(words[0], "|")...), ",") {
				if word != "" {
					args = append(args, d.argument(word))
				}
			}
			continue
		}
		times, end := 1+d.IntN(4), slices.Index(words, ")")
		if d.bulk = words[0] == "["; d.bulk {
			times, end = d.size(), slices.Index(words, "]")
		}
		for range times {
			args = append(args, d.expand(words[1:end])...)
		}
		words, d.bulk = words[end:], false
	}
	return args
}

func (d *redisDice) argument(word string) string {
	switch word {
	case "string", "hash", "list", "set", "zset", "stream":
		return d.key(word)
	case "key":
		return d.key(d.keyType)
	case "item":
		return fmt.Sprint("item:", d.count())
	case "member":
		return d.member()
	case "name":
		return d.oneOf("[", "(") + d.member()
	case "value":
		return d.value()
	case "count":
		return strconv.Itoa(d.count())
	case "positive":
		return strconv.Itoa(1 + d.count())
	case "size":
		return strconv.Itoa(d.size())
	case "index", "number":
		return strconv.Itoa(d.count() * (1 - 2*d.IntN(2)))
	case "score":
		return d.score()
	case "bound":
		return d.oneOf("", "(") + d.score()
	case "ttl": // No two are equal: the clock would decide about EXPIRE with GT or LT.
		d.ttls++
		return strconv.Itoa(d.ttls * 3571 % 10_007 * redisconn.TTLUnit)
	case "newid":
		d.ids++
		return fmt.Sprint(d.ids, d.oneOf("-1", "-*"))
	case "id":
		recent := strconv.Itoa(max(1, d.ids-d.IntN(8)))
		return fmt.Sprint(d.oneOf("1", recent), "-", d.count())
	case "group":
		return d.oneOf("g1", "g1", "g2")
	case "consumer":
		return d.oneOf("ann", "bob")
	}
	if script, found := redisScripts[word]; found {
		return script
	}
	if 'a' <= word[0] && word[0] <= 'z' {
		d.t.Fatalf("a pattern has the unknown word %q", word)
	}
	return strings.Trim(word, `"`)
}

func (d *redisDice) oneOf(words ...string) string { return words[d.IntN(len(words))] }

// key returns one of three keys of a type, of which two share a slot. Now and then it takes the wrong type.
func (d *redisDice) key(ofType string) string {
	if d.IntN(50) == 0 {
		ofType = d.oneOf(redisTypes...)
	}
	return fmt.Sprintf(d.oneOf("%s", "{%s}a", "{%s}b"), ofType)
}

// size is how many elements a bulk command has. Lua's unpack takes less than 8,000 values.
func (d *redisDice) size() int {
	if d.large {
		return 500 + d.IntN(3000)
	}
	return 1 + d.IntN(20)
}

// count is mostly small, so that commands meet at the same elements.
func (d *redisDice) count() int {
	if d.large && (d.bulk || d.IntN(3) == 0) {
		return d.IntN(4000)
	}
	return d.IntN(16)
}

// member has only digits and small letters: SORT ALPHA of Redis follows the locale.
func (d *redisDice) member() string {
	switch n := d.count(); {
	case n%3 == 0:
		return strconv.Itoa(n)
	case n%50 == 7:
		return fmt.Sprint("m", n, strings.Repeat("x", 200))
	default:
		return fmt.Sprint("m", n)
	}
}

func (d *redisDice) value() string {
	if d.large && !d.bulk && d.IntN(20) == 0 {
		return strings.Repeat("long", d.size()) // larger than a page
	}
	return d.oneOf("", "v\x00\r\n\xff", d.member(), strconv.Itoa(d.count()))
}

// score is a multiple of a quarter. Sums of those are exact, and all versions of Redis print them alike.
func (d *redisDice) score() string { return fmt.Sprint(float64(d.count()-4) / 4) }
