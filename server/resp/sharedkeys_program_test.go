package resp

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
)

// This file draws the programs of sharedkeys_test.go.

// Lengths in bytes, and numbers of elements, at which a node changes how it stores, reads or commits.
var (
	mediumLengths = []int{
		64,         // elements of small collections; the comparison of extents
		512,        // chunks
		1 << 10,    // small cells; replies that count as memory
		4 << 10,    // strings that are logged in parts
		8<<10 - 32, // pages of strings
		16 << 10,   // values that never move; blocks of input
		32 << 10,   // remote blocks; the results of a series
		64 << 10,   // strings in pages
		80 << 10,   // surely in pages
	}
	largeLengths = []int{
		256 << 10, // windows of BITOP and of comparisons
		1 << 20,   // a pipeline batch
		2 << 20,   // a shared transaction
		4 << 20,   // a unit that runs alone; remote messages
		8 << 20,   // staged commits
	}
	mediumCounts = []int{3, 100, 128, 256, 512} // stream blocks, small collections, bulk loads
	largeCounts  = []int{1024, 8192}            // direct operations and shared keys; long commands
)

// programUnit is commands that take effect at one instant.
type programUnit struct {
	commands [][]string
	// numbered units increment a counter, so their last reply begins with their position in the commit order. Other units change no
	// shared key.
	numbered bool
}

// program is one pipeline for each connection.
type program struct {
	setup     [][]string
	pipelines [][]programUnit
	contents  [][]string // reads of all shared keys
}

type programDice struct {
	*rand.Rand
	prefix          string // of all keys
	lengths, counts []int
	kinds           []string // of keys; the first one is drawn most often
}

// callAll is a script whose arguments are commands, each behind its number of words.
const callAll = `local replies, at = {}, 1
	while at <= #ARGV do
		replies[#replies + 1] = redis.pcall(unpack(ARGV, at + 1, at + ARGV[at]))
		at = at + ARGV[at] + 1
	end
	return replies`

func words(values ...any) (command []string) {
	for _, value := range values {
		command = append(command, fmt.Sprint(value))
	}
	return command
}

func (d programDice) around(thresholds []int) int {
	return thresholds[d.IntN(len(thresholds))] + d.IntN(5) - 2
}

func (d programDice) key(kind string) string { return d.prefix + kind + strconv.Itoa(d.IntN(2)) }

// text is sometimes mostly zeros, since those are what a failed read leaves in its buffer.
func (d programDice) text(length int) string {
	pattern := strconv.Itoa(d.IntN(1e6)) + strings.Repeat("\x00", 4000*d.IntN(2))
	return strings.Repeat(pattern, length/len(pattern)+1)[:length]
}

// withElements appends elements, each in a format that has one or two words.
func (d programDice) withElements(command []string, format string) []string {
	first := d.IntN(300)
	for i := range d.around(d.counts) {
		command = append(command, strings.Fields(fmt.Sprintf(format, first+i))...)
	}
	return command
}

func (d programDice) fill(kind, key string) []string {
	switch kind {
	case "string":
		return words("APPEND", key, d.text(d.around(d.lengths)))
	case "list":
		return d.withElements(words("RPUSH", key), "element-%020d")
	case "hash":
		return d.withElements(words("HSET", key), "f%[1]d value-%020[1]d")
	case "set":
		return d.withElements(words("SADD", key), "%d")
	case "zset":
		return d.withElements(words("ZADD", key), "%[1]d m%[1]d")
	}
	return words("XADD", key, "1-*", "f", d.text(d.around(mediumLengths)))
}

// readAll returns a command whose reply shows a whole key, in a defined order.
func readAll(kind, key string) []string {
	switch kind {
	case "string":
		return words("GET", key)
	case "list":
		return words("LRANGE", key, 0, -1)
	case "hash":
		return words("EVAL_RO", "local all = redis.call('hgetall', KEYS[1]) table.sort(all) return all", 1, key)
	case "set":
		return words("SORT_RO", key)
	case "zset":
		return words("ZRANGE", key, 0, -1, "WITHSCORES")
	}
	return words("XRANGE", key, "-", "+")
}

var programKinds = []string{"string", "list", "hash", "set", "zset", "stream"}

func (d programDice) kind() string { return d.kinds[d.IntN(2)*d.IntN(len(d.kinds))] }

func (d programDice) command() []string {
	kind := d.kind()
	key := d.key(kind)
	other := d.key(kind)
	at := d.around(d.lengths)
	count := d.around(d.counts)
	element := d.text(d.around(mediumLengths))
	choices := [][]string{readAll(kind, key), d.fill(kind, key), words("PEXPIREAT", key, 4_000_000_000_000+at)}
	if key != other {
		choices = append(choices, words("COPY", key, other, "REPLACE"), words("RENAME", key, other))
	}
	switch kind {
	case "string":
		choices = append(choices,
			words("GET", key), words("GET", key), words("STRLEN", key), words("GETRANGE", key, at/2, at), words("BITCOUNT", key),
			words("SETRANGE", key, at, element), words("SETBIT", key, 8*at, 1), words("BITOP", "XOR", key, key, other),
			words("GETSET", key, d.text(at)))
	case "list":
		choices = append(choices, words("LPOP", key, count), words("LPUSH", key, element), words("LMOVE", key, other, "RIGHT", "LEFT"))
	case "hash":
		choices = append(choices, words("HSET", key, fmt.Sprint("f", count), strings.Repeat("v", len(element))), d.withElements(words("HDEL", key), "f%d"))
	case "set":
		choices = append(choices, words("SUNIONSTORE", key, key, other), d.withElements(words("SREM", key), "%d"))
	case "zset":
		choices = append(choices, words("ZPOPMIN", key, count), words("ZUNIONSTORE", key, 2, key, other))
	case "stream":
		choices = append(choices, words("XTRIM", key, "MAXLEN", 1), d.withElements(words("EXISTS", key), d.prefix+"absent%d"))
	}
	return choices[d.IntN(len(choices))]
}

// numberedUnit returns a transaction or a script.
func (d programDice) numberedUnit() programUnit {
	counter := d.prefix + "position"
	body := [][]string{{"INCR", counter}}
	for range 1 + d.IntN(3) {
		body = append(body, d.command())
	}
	unfitForLua := func(command []string) bool { return command[0] == "EVAL_RO" || len(command) > 4000 }
	if d.IntN(3) > 0 || slices.ContainsFunc(body, unfitForLua) {
		return programUnit{numbered: true, commands: slices.Concat([][]string{{"MULTI"}}, body, [][]string{{"EXEC"}})}
	}
	call := words("EVAL", callAll, 1, counter)
	for _, command := range body {
		call = append(call, strconv.Itoa(len(command)))
		call = append(call, command...)
	}
	return programUnit{numbered: true, commands: [][]string{call}}
}

// plainUnit reads a shared key outside of a transaction: directly, or through a copy that only one connection uses.
func (d programDice) plainUnit(connection int) programUnit {
	kind := d.kind()
	if d.IntN(2) == 0 {
		return programUnit{commands: [][]string{readAll(kind, d.key(kind))}}
	}
	private := fmt.Sprint(d.prefix, "copy", connection, ":", d.Uint32())
	return programUnit{commands: [][]string{{"COPY", d.key(kind), private}, readAll(kind, private), {"DEL", private}}}
}

func (d programDice) program(connections, units int) (p program) {
	for _, kind := range d.kinds {
		for i := range 2 {
			key := d.prefix + kind + strconv.Itoa(i)
			p.setup = append(p.setup, d.fill(kind, key), d.fill(kind, key))
			p.contents = append(p.contents, readAll(kind, key), words("PEXPIRETIME", key))
		}
	}
	p.setup = append(p.setup, words("APPEND", d.prefix+"string0", d.text(slices.Max(d.lengths))))
	for connection := range connections {
		pipeline := []programUnit{d.numberedUnit()}
		for len(pipeline) < units {
			if d.IntN(4) == 0 {
				pipeline = append(pipeline, d.plainUnit(connection))
			} else {
				pipeline = append(pipeline, d.numberedUnit())
			}
		}
		p.pipelines = append(p.pipelines, pipeline)
	}
	return p
}
