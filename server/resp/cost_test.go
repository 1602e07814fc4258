package resp

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
	"github.com/ringraft/ringraft/integration/testkit/short"
	"github.com/ringraft/ringraft/server/resp/internal/command"
)

// This file runs each command of testdata/costs.txt on small data, and on a hundred times as much. It compares the records that the node
// touches, and the bytes that it logs. Time is fake, so no periodic work runs during a command. With -v, the test prints all counts.

const (
	smallData = 50 // elements of each collection, and keys
	dataRatio = 100
)

// commandCost is the work of a node for one command.
type commandCost struct{ records, bytes int64 }

// costSlack covers pages and hash tables that happen to split.
var costSlack = commandCost{records: 120, bytes: 16 << 10}

// costGrowth has the factors by which a cost may grow with the data, by the first word of a case. A tree gets three times as deep.
var costGrowth = map[string]commandCost{
	"log":    {records: 3, bytes: 3},
	"reads":  {records: 4 * dataRatio, bytes: 3},
	"linear": {records: 4 * dataRatio, bytes: 4 * dataRatio},
}

// costCase is a line of testdata/costs.txt, in one form.
type costCase struct {
	growth    commandCost
	form      string // alone, multi or script
	exception bool   // it may cost more
	byChance  bool   // whether it does
	setup     []string
	command   string
}

func (c costCase) String() string {
	return fmt.Sprintf("%s (%s)", strings.Join(append(slices.Clone(c.setup), c.command), "; "), c.form)
}

func (c costCase) name() string { return strings.Fields(c.command)[0] }

// grewWithin reports whether a cost is within factors of the one for small data.
func (c commandCost) grewWithin(factors, small commandCost) bool {
	return c.records <= factors.records*small.records+costSlack.records && c.bytes <= factors.bytes*small.bytes+costSlack.bytes
}

func readCostCases(t *testing.T) (cases []costCase) {
	text, err := os.ReadFile("testdata/costs.txt")
	if err != nil {
		t.Fatal(err)
	}
	catalog := catalogOf(commandTable())
	for line := range strings.Lines(string(text)) {
		head, rest, _ := strings.Cut(strings.TrimSpace(line), " ")
		if head == "" || head == "#" {
			continue
		}
		growth, exceptions, _ := strings.Cut(head, "!")
		commands := strings.Split(strings.TrimSpace(rest), "; ")
		last := len(commands) - 1
		c := costCase{growth: costGrowth[growth], setup: commands[:last], command: commands[last]}
		cmd := catalog.Find([]byte(c.name()))
		if cmd == nil || c.growth == (commandCost{}) {
			t.Fatalf("unknown growth or command: %s", line)
		}
		for _, c.form = range formsOf(cmd) {
			c.byChance = exceptions == "maybe"
			c.exception = c.byChance || exceptions == "all" || slices.Contains(strings.Split(exceptions, ","), c.form)
			cases = append(cases, c)
		}
	}
	return cases
}

// formsOf returns the ways in which a client can send a command.
func formsOf(cmd *command.Spec) []string {
	switch {
	case cmd.Has(command.NoMulti | command.NotQueued | command.RunsQueue):
		return []string{"alone"}
	case cmd.Has(command.NoScript):
		return []string{"alone", "multi"}
	}
	return []string{"alone", "multi", "script"}
}

func TestEachCommandHasACostCase(t *testing.T) {
	t.Parallel()
	covered := map[string]bool{
		"sync":        true, // it sends all data, and not as a reply
		"shutdown":    true, // it has no reply
		"object|freq": true, // it always fails
		"save":        true, // it writes all data, or fails
		"bgsave":      true, // the same
	}
	for _, c := range readCostCases(t) {
		words := append(strings.Fields(strings.ToLower(c.command)), "")
		covered[words[0]] = true
		covered[words[0]+"|"+words[1]] = true
	}
	catalog := catalogOf(commandTable())
	for _, name := range Commands() {
		q := catalog.RequestFor(name)
		if !covered[name] && (len(q.Args) == 0 || q.HasKeys()) {
			t.Errorf("testdata/costs.txt has no case for %s", name)
		}
	}
}

func TestDocsListTheCostExceptions(t *testing.T) {
	t.Parallel()
	doc, err := os.ReadFile("../../docs/reference/redis-commands.md")
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(doc), "\n## Cost of commands\n")
	section, _, _ = strings.Cut(section, "\n## ")
	for _, c := range readCostCases(t) {
		if c.exception && !strings.Contains(section, "`"+c.name()) {
			t.Errorf("%v is an exception, but docs/reference/redis-commands.md does not list it under Cost of commands", c)
		}
	}
}

func TestCommandsCostWhatRedisDocuments(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	cases := readCostCases(t)
	small := measureCosts(t, cases, smallData)
	large := measureCosts(t, cases, smallData*dataRatio)
	if t.Failed() {
		return
	}
	for i, c := range cases {
		counts := fmt.Sprintf("%v: %d → %d records, %d → %d bytes", c, small[i].records, large[i].records, small[i].bytes, large[i].bytes)
		switch allowed := large[i].grewWithin(c.growth, small[i]); {
		case !allowed && !c.exception:
			t.Errorf("%s; want at most %d and %d times as many", counts, c.growth.records, c.growth.bytes)
		case allowed && c.exception && !c.byChance:
			t.Errorf("%s; that is no exception any more: update testdata/costs.txt and docs/reference/redis-commands.md", counts)
		case c.growth != costGrowth["log"] && large[i].grewWithin(costGrowth["log"], small[i]):
			t.Errorf("%s; want linear growth. Either the case is \"log\" now, or the data is too small to show any growth", counts)
		case testing.Verbose():
			t.Log(counts)
		}
	}
}

// costNode is a node with the data of the cases.
type costNode struct {
	*testNode
	t        *testing.T
	listener *pipes
	size     int
	records  atomic.Int64
}

func measureCosts(t *testing.T, cases []costCase, size int) (costs []commandCost) {
	bubble.Test(t, func(t *testing.T) {
		n := &costNode{testNode: newTestNode(t), t: t, listener: newPipes(), size: size}
		startServer(t, ServerConfig{Node: n.Node, Replicas: n.Shard.Replicas(), Listener: n.listener})
		n.fill()
		n.CountRecords(&n.records)
		for _, c := range cases {
			costs = append(costs, n.measure(c))
		}
	})
	return costs
}

// fill writes the data that testdata/costs.txt describes.
func (n *costNode) fill() {
	const script = `
		local size = tonumber(ARGV[1])
		redis.call('xgroup', 'create', 'crowd', 'group', '0', 'mkstream')
		for i = 1, size do
			local name = string.format('%036d', i)
			redis.call('set', 'key:' .. i, name)
			redis.call('hset', 'hash', name, i)
			redis.call('hset', 'expiring', name, i)
			redis.call('hexpire', 'expiring', 1e6 + i, 'fields', 1, name)
			redis.call('rpush', 'list', name)
			redis.call('sadd', 'set', name)
			redis.call('zadd', 'zset', i, name)
			redis.call('zadd', 'lex', 0, name)
			redis.call('geoadd', 'geo', i / 100, i % 50, name)
			redis.call('xadd', 'stream', i, 'field', name)
			redis.call('xgroup', 'createconsumer', 'crowd', 'group', name)
			redis.call('xgroup', 'create', 'crowd', name, '0')
			if i == 1 then -- a long element ends the inline format, whose single record is no base for a ratio
				local long = string.rep('x', 65)
				redis.call('hset', 'hash', long, 1)
				redis.call('hdel', 'hash', long)
				redis.call('sadd', 'set', long)
				redis.call('srem', 'set', long)
				redis.call('zadd', 'zset', 1, long)
				redis.call('zrem', 'zset', long)
			end
			if i <= 10 then
				redis.call('sadd', 'fewset', name)
				redis.call('zadd', 'fewzset', i, name)
				redis.call('xadd', 'crowd', i, 'field', name)
			end
		end
		redis.call('xgroup', 'create', 'stream', 'group', '0')
		redis.call('xreadgroup', 'group', 'group', 'ann', 'count', size - 20, 'streams', 'stream', '>')
		redis.call('xreadgroup', 'group', 'group', 'ann', 'count', 3, 'streams', 'crowd', '>')
		redis.call('set', 'string', string.rep('x', 40 * size))
		redis.call('setrange', 'bitmap', 0, string.rep('x', 40 * size))
		redis.call('select', 2)
		for i = 1, size do redis.call('set', '{tag}' .. i, i) end`
	const library = `#!lua name=costs
		redis.register_function{function_name='count', callback=function(keys) return redis.call('hlen', keys[1]) end, flags={'no-writes'}}`
	c := n.connect()
	defer c.conn.Close()
	n.exchange(c, "the data", []string{"EVAL", script, "0", strconv.Itoa(n.size)}, []string{"FUNCTION", "LOAD", library})
}

func (n *costNode) connect() *testClient {
	conn := n.listener.dial()
	return &testClient{n.t, conn, bufio.NewReader(conn)}
}

// exchange sends commands one by one, and returns the last reply. An error fails the test, since a refused command costs nothing.
func (n *costNode) exchange(c *testClient, what any, commands ...[]string) (reply string) {
	for _, args := range commands {
		if _, err := io.WriteString(c.conn, bulks(args...)); err != nil {
			n.t.Fatalf("%v: %v", what, err)
		}
		reply = c.read()
		if strings.HasPrefix(strings.TrimLeft(reply, "["), "-") {
			n.t.Errorf("%v, with %d elements: %s", what, n.size, reply)
		}
	}
	return reply
}

// arguments returns the words of a command without placeholders. last is the reply to the command before.
func (n *costNode) arguments(line, last string) []string {
	args := strings.Fields(strings.ReplaceAll(line, "HALF", strconv.Itoa(n.size/2)))
	for i, arg := range args {
		if number, isName := strings.CutPrefix(arg, "#"); isName {
			args[i] = fmt.Sprintf("%036s", number)
		} else if number, isBound := strings.CutPrefix(arg, "[#"); isBound {
			args[i] = fmt.Sprintf("[%036s", number)
		} else if arg == "LAST" {
			args[i] = strings.TrimPrefix(last, ":")
		}
	}
	return args
}

func (n *costNode) measure(c costCase) commandCost {
	client := n.connect()
	defer client.conn.Close()
	last := ""
	for _, line := range c.setup {
		last = n.exchange(client, c, n.arguments(line, last))
	}
	commands := [][]string{n.arguments(c.command, last)}
	switch c.form {
	case "multi":
		commands = [][]string{{"MULTI"}, commands[0], {"EXEC"}}
	case "script":
		commands[0] = append([]string{"EVAL", "return redis.call(unpack(ARGV))", "0"}, commands[0]...)
	}
	time.Sleep(200 * time.Millisecond) // maintenance removes the pages of deleted collections
	synctest.Wait()
	records, bytes := n.records.Load(), n.Logged()
	n.exchange(client, c, commands...)
	synctest.Wait()
	return commandCost{n.records.Load() - records, n.Logged() - bytes}
}
