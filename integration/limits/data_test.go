package limits

import (
	"fmt"
	"slices"
	"time"

	"github.com/gomodule/redigo/redis"
)

// dataProbes are those of commands on keys.
func dataProbes() map[string][]probe {
	return map[string][]probe{
		"reply": {
			{cost: heavy, forms: allForms, overhead: 1 << 10, try: replyOfFields},
			{cost: heavy, forms: allForms, overhead: 1 << 10, try: replyOfStrings},
			{cost: huge, forms: []form{inScript}, overhead: mib, try: replyOfList("LRANGE", key, 0, -1)},
			{cost: huge, forms: allForms, overhead: mib, try: replyOfList("LPOP", key, 1<<20)},
			{cost: huge, forms: allForms, overhead: 8 << 10, try: replyOfStream},
		},
		"strings that a command reads from a collection": {{cost: huge, forms: noScript, try: manyStrings}},
		"keys that a command, transaction or script stores": {
			{cost: huge, forms: noScript, try: func(c *session, n int) error { return c.try("MSET", numbered(n, 1)...) }},
			{cost: heavy, try: func(c *session, n int) error {
				defer c.must("DEL", numbered(n)...) // flushed keys would shorten the pages of a later SCAN
				return c.try("EVAL", "for i = 0, ARGV[1] - 1 do redis.call('SET', ('%s%06d'):format(KEYS[1], i), '') end", 1, key, n)
			}},
		},
		"changes of a command, transaction or script": {
			{cost: huge, forms: noScript, overhead: 16 << 10, try: func(c *session, n int) error {
				return c.try("MSET", numbered(32, text((n+31)/32))...)
			}},
			// The arguments of one such MSET and their copy would exceed the memory of a script.
			{cost: huge, overhead: 16 << 10, try: func(c *session, n int) error {
				return c.try("EVAL", "for i = 1, 32 do redis.call('SET', KEYS[1] .. i, ARGV[1]) end", 1, key, text((n+31)/32))
			}},
		},
		"changes and copies of data together, in a command, transaction or script": {{cost: heavy, forms: allForms, overhead: 4 * mib, try: func(c *session, n int) error {
			c.must("SET", key+"weight", text(mib))
			c.must("RPUSH", repeated([]any{key}, n/mib, "weight")...)
			return c.expect(len("weight"), "SORT", key, "BY", key+"*", "ALPHA", "LIMIT", 0, 1)
		}}},
		"duration of a command, transaction or script": {{cost: vast, check: outlast(8000)}},
		"duration of a long command":                   {{cost: vast, check: outlast(50_000)}},
		"input of `SORT`": {{cost: huge, forms: allForms, overhead: mib, try: func(c *session, n int) error {
			c.fillList(n, mib)
			return c.try("SORT", key, "ALPHA", "LIMIT", 0, 1)
		}}},
		"collection in `RENAME`, `COPY` or `MOVE`": {{cost: vast, overhead: mib, try: largeRename}},
		"product of `LCS` lengths": {{cost: heavy, forms: allForms, try: func(c *session, n int) error {
			c.must("MSET", key, text(4096), key+"other", text((n+4095)/4096))
			return c.expect(4096, "LCS", key, key+"other", "LEN")
		}}},
		"random elements with a negative count": {{cost: heavy, forms: allForms, try: func(c *session, n int) error {
			c.must("SADD", key, "x")
			return c.expect(n, "SRANDMEMBER", key, -n)
		}}},
		"TTL":                             {{forms: allForms, check: longTTL}},
		"last year of a hash field's TTL": {{forms: allForms, check: longFieldTTL}},
		"`SCAN COUNT`":                    {{cost: heavy, check: largeCount}},
	}
}

func replyOfFields(c *session, n int) error {
	c.must("HSET", key, "field", text(n/64))
	return c.expect(n/64*64, "HMGET", repeated([]any{key}, 64, "field")...)
}

func replyOfStrings(c *session, n int) error {
	c.must("SET", key, text(n/64))
	return c.expect(n/64*64, "MGET", repeated(nil, 64, key)...)
}

func (c *session) fillList(total, size int) {
	for some := range slices.Chunk(pieces(total, size), min(mib/size, 100_000)) {
		if _, err := c.conn.Do("RPUSH", append([]any{key}, some...)...); err != nil {
			c.Fatal(err)
		}
	}
}

func replyOfList(name string, args ...any) func(*session, int) error {
	return func(c *session, n int) error {
		c.fillList(n, 1000)
		err := c.expect(n, name, args...)
		if err != nil && !isDelay(err) && measure(c.must("LLEN", key)) != (n+999)/1000 {
			c.Errorf("%s has removed elements, and answered %v", name, err)
		}
		return err
	}
}

func replyOfStream(c *session, n int) error {
	values := pieces(n, mib)
	for i, value := range values {
		c.must("XADD", key, 100+i, "", value)
	}
	return c.expect(n+len(values)*len("100-0"), "XRANGE", key, "-", "+")
}

func manyStrings(c *session, n int) error {
	const perCommand = 10_000
	members := (n + 1) / 2
	for first := 0; first < members; first += perCommand {
		args := []any{key}
		for i := first; i < min(first+perCommand, members); i++ {
			args = append(args, 0, i)
		}
		c.must("ZADD", args...)
	}
	return c.try("ZRANGEBYSCORE", key, 0, 0, "WITHSCORES", "LIMIT", 0, -1)
}

func largeRename(c *session, n int) error {
	c.must("CONFIG", "SET", "max-bytes", 4*n)
	c.fillHash(n)
	defer c.must("DEL", key+"other")
	return c.try("RENAME", key, key+"other")
}

// outlast sends a transaction that would take minutes. It must get all its time.
func outlast(commands int) func(*session, limit) {
	return func(c *session, l limit) {
		c.must("SET", key, text(4096))
		begun := time.Now()
		_, err := c.multi(commands, "LCS", key, key, "LEN")
		c.wantRefusal(err, l)
		if took := time.Since(begun); took < time.Duration(l.value)*time.Second {
			c.Errorf("it was ended after %v", took)
		}
	}
}

func longTTL(c *session, l limit) {
	const year = 31_557_600 // seconds
	for _, years := range []int{l.value, l.value + 1} {
		err := c.try("SET", key, 1, "EX", years*year+3600)
		if got := measure(c.must("TTL", key)) / year; got != l.value || err != nil {
			c.Errorf("a TTL of %d years is %d years, %v", years, got, err)
		}
	}
}

func longFieldTTL(c *session, l limit) {
	c.must("HSET", key, "field", 1)
	for _, year := range []int{l.value, l.value + 1} {
		err := c.try("HEXPIREAT", key, time.Date(year, time.June, 1, 0, 0, 0, 0, time.UTC).Unix(), "FIELDS", 1, "field")
		got := time.Unix(int64(measure(c.must("HEXPIRETIME", key, "FIELDS", 1, "field"))), 0)
		if got.Year() != l.value || err != nil {
			c.Errorf("a field that should expire in %d expires at %v, %v", year, got, err)
		}
	}
}

// largeCount allows a few more keys, because a page ends with a whole slot.
func largeCount(c *session, l limit) {
	var pairs []any
	for i := range l.value * 3 / 2 {
		pairs = append(pairs, fmt.Sprint("scanned:", i), 1)
	}
	c.must("MSET", pairs...)
	for _, count := range []int{l.value, 2 * l.value} {
		keys, err := redis.Values(c.must("SCAN", 0, "COUNT", count).([]any)[1], nil)
		if len(keys) < l.value || len(keys) > l.value+100 || err != nil {
			c.Errorf("COUNT %d returns %d keys, %v", count, len(keys), err)
		}
	}
}
