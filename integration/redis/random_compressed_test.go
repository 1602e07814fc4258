package redis

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/integration/testkit/cachevalue"
	"github.com/ringraft/ringraft/integration/testkit/redisconn"
	"github.com/ringraft/ringraft/integration/testkit/short"
	"github.com/ringraft/ringraft/integration/testkit/suite"
)

// TestRedisRandomCompressedStrings runs commands on strings with compression on. A flush retires the dictionary before each program, and
// the cluster learns another one within it.
func TestRedisRandomCompressedStrings(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	p := startRedisPair(t, 2, "--compress")
	eachProgramSeed(t, 4001, 1, func(seed uint64) {
		dice := compressedDice{stringDice{Rand: rand.New(rand.NewPCG(seed, 0))}, cachevalue.Model(seed)}
		check := redisCheck(func(t *testing.T, steps []redisconn.Step) error {
			p.clear(t)
			half := len(steps) / 2
			if err := p.compare(t, steps[:half]); err != nil {
				return err
			}
			p.awaitDictionaries(t, dice.model)
			return p.compare(t, steps[half:])
		})
		check.program(t, seed, dice.program())
	})
}

// TestEveryCommandCompressesItsString checks by MEMORY USAGE, which shows the stored size.
func TestEveryCommandCompressesItsString(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	p := startRedisPair(t, 2, "--compress")
	value := string(cachevalue.Model(1).Value(1, 20_000))
	for _, line := range []string{
		"SET key value", "SET key value NX EX 100", "SET key value GET", "SETEX key 100 value", "PSETEX key 100000 value", "SETNX key value",
		"GETSET key value", "MSET key value a value b value c value", "MSETNX key value a value b value c value",
		"SET a value; RENAME a key", "SET a value; COPY a key", "SET key value; EXPIRE key 100", "SET key value; GETEX key EX 100",
	} {
		for _, form := range []string{redisconn.SentAlone, redisconn.SentInMulti, redisconn.SentByPcall} {
			p.clear(t)
			for command := range strings.SplitSeq(line, ";") {
				words := strings.Fields(strings.ReplaceAll(command, "value", value))
				p.must(t, redisconn.Step{Node: 1, Form: form, Commands: [][]string{words}})
			}
			p.must(t, redisconn.CommandStep(2, "GET", "key"), redisconn.CommandStep(2, "STRLEN", "key"))
			if used := p.memoryUsage(t, "key"); used > len(value)/3 {
				t.Errorf("%s, %s: the key takes %d bytes", line, form, used)
			}
		}
	}
	dump := p.ours[0].MustReply(t, "DUMP", "key").Content()
	p.must(t, redisconn.CommandStep(0, "RESTORE", "restored", "0", dump), redisconn.CommandStep(1, "GET", "restored"))
	if used := p.memoryUsage(t, "restored"); used > len(value)/3 {
		t.Errorf("RESTORE: the key takes %d bytes", used)
	}
}

// The transaction exceeds an entry in each group, and has a value that is too long for compression.
func TestATransactionInPiecesCompressesItsStrings(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	p := startRedisPair(t, 2, "--compress")
	const length, longest = 200_000, 1 << 20
	model := cachevalue.Model(1)
	write := []string{"MSET", "{a}longest", string(model.Value(0, longest)), "{a}plain", string(model.Value(0, 3*longest))}
	for i, value := range model.Values(120, length) {
		write = append(write, fmt.Sprint("key", i), string(value))
	}
	p.must(t, redisconn.CommandStep(1, write...))
	for pair := range slices.Chunk(write[1:], 2) {
		key, size := pair[0], len(pair[1])
		p.must(t, redisconn.CommandStep(2, "GET", key))
		if used := p.memoryUsage(t, key); (used < size/3) != (size <= longest) {
			t.Errorf("%s has %d bytes, and takes %d", key, size, used)
		}
	}
}

func (p *redisPair) memoryUsage(t *testing.T, key string) int {
	used, _ := redisconn.IntegerIn(p.ours[0].Must(t, "MEMORY", "USAGE", key))
	return used
}

// awaitDictionaries writes values to Ringraft alone until all of them shrink, and deletes them.
func (p *redisPair) awaitDictionaries(t *testing.T, model cachevalue.Model) {
	const length = 550
	var keys, pairs []string
	for i, value := range model.Values(2400, length) {
		keys = append(keys, fmt.Sprint("filler", i))
		pairs = append(pairs, keys[i], string(value))
	}
	suite.Eventually(t, "a dictionary in each group", func() error {
		p.ours[0].Must(t, slices.Concat([]string{"MSET"}, pairs)...)
		for _, key := range keys[:20] {
			if used := p.memoryUsage(t, key); used > length/2 {
				return fmt.Errorf("%s takes %d bytes", key, used)
			}
		}
		return nil
	})
	p.ours[0].Must(t, slices.Concat([]string{"DEL"}, keys)...)
}

// compressedDice stores a value that shrinks in front of most commands of stringDice, which leave plain ones.
type compressedDice struct {
	stringDice
	model cachevalue.Model
}

func (d compressedDice) program() []redisconn.Step {
	steps := d.stringDice.program()
	for i := range steps {
		if d.IntN(3) == 0 {
			steps[i].Commands = append(steps[i].Commands[:len(steps[i].Commands)-1], d.store())
		}
	}
	return steps
}

func (d compressedDice) store() []string {
	words := strings.Fields(d.oneOf(
		"SET key value", "SET key value GET", "SET key value XX KEEPTTL", "SET key value NX EX ttl", "SETNX key value", "GETSET key value",
		"MSET key value key value", "MSETNX key value key value", "MGET key key key", "GETDEL key",
	))
	for i, word := range words {
		words[i] = d.argument(word)
		if word == "value" {
			length, _ := strconv.Atoi(d.oneOf("128", "129", "500", "500", "1025", "17000", "70000"))
			words[i] = string(d.model.Value(d.Uint64(), length))
		}
	}
	return words
}
