package redis

import (
	_ "embed"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/redisconn"
	"github.com/ringraft/ringraft/integration/testkit/simcluster"
	"github.com/ringraft/ringraft/server/resp"
)

//go:embed testdata/redis_samples.txt
var redisSamples string

const (
	sampleScript  = "return redis.call('GET', KEYS[1])"
	sampleLibrary = "#!lua name=sample\nredis.register_function{function_name='read', flags={'no-writes'}, callback=function(KEYS) " + sampleScript + " end}"
)

// sampleKeys are the commands that create the keys which samples may name.
var sampleKeys = map[string]string{
	"string": "SET string 10",
	"number": "SET number 10",
	"hash":   "HSET hash f 1 g 2 ; HEXPIRE hash 1000 FIELDS 1 g",
	"list":   "RPUSH list 1 2 3",
	"set":    "SADD set m n",
	"zset":   "ZADD zset 1 m 2 n",
	"geo":    "GEOADD geo 13 38 m 14 38 n",
	"hll":    "PFADD hll m",
	"stream": "XADD stream 1-1 f v ; XADD stream 2-1 f v ; XGROUP CREATE stream group 0 ; XREADGROUP GROUP group me COUNT 1 STREAMS stream >",
}

// commandSample is a line of testdata/redis_samples.txt.
type commandSample struct {
	commands string
	names    []string // of its commands and subcommands, as in resp.Commands
	mayFail  bool
}

func readSamples(t *testing.T) (samples []commandSample) {
	known := resp.Commands()
	for line := range strings.SplitSeq(redisSamples, "\n") {
		if line == "" || line[0] == '#' {
			continue
		}
		var sample commandSample
		sample.commands, sample.mayFail = strings.CutPrefix(line, "? ")
		for _, args := range splitCommands(t, strings.ToLower(sample.commands)) {
			sample.names = append(sample.names, args[0])
			if len(args) > 1 && slices.Contains(known, args[0]+"|"+args[1]) {
				sample.names = append(sample.names, args[0]+"|"+args[1])
			}
		}
		samples = append(samples, sample)
	}
	return samples
}

// readBarriers returns the commands in the section "Barriers" of docs/reference/redis-commands.md.
func readBarriers(t *testing.T) map[string]bool {
	page, err := os.ReadFile("../../../docs/reference/redis-commands.md")
	if err != nil {
		t.Fatal(err)
	}
	_, section, found := strings.Cut(string(page), "\n### Barriers\n")
	if !found {
		t.Error(`docs/reference/redis-commands.md has no section "Barriers"`)
	}
	section, _, _ = strings.Cut(section, "\nOther commands") // these are barriers only in some cases
	barriers := map[string]bool{}
	for _, match := range regexp.MustCompile("`([^`]+)`").FindAllStringSubmatch(section, -1) {
		barriers[strings.ToLower(strings.ReplaceAll(match[1], " ", "|"))] = true
	}
	return barriers
}

func TestEveryRedisCommandHasASample(t *testing.T) {
	t.Parallel()
	samples := readSamples(t)
	for _, name := range resp.Commands() {
		if !slices.ContainsFunc(samples, func(s commandSample) bool { return slices.Contains(s.names, name) }) {
			t.Errorf("add a sample of %s to testdata/redis_samples.txt", name)
		}
	}
}

// costLimit bounds the cost of a sample and the two writes around it.
type costLimit struct{ rounds, commits, calls int }

// siteLimits has the limit at the master, and that at a follower.
type siteLimits [2]costLimit

var (
	sharedCommit = siteLimits{{1, 1, 0}, {2, 1, 1}}
	sharedLoad   = siteLimits{{1, 1, 2}, {2, 1, 3}} // both other nodes get the script during the commit
	plainBarrier = siteLimits{{2, 2, 0}, {4, 2, 2}}
	// busyBarriers need other nodes for their own work. The keys are names as in resp.Commands.
	busyBarriers = map[string]siteLimits{
		"dbsize info":         {{2, 2, 0}, {5, 2, 2}}, // a follower waits until it has applied the first write
		"keys randomkey scan": {{2, 2, 0}, {5, 2, 3}}, // a follower asks the master

		"subscribe psubscribe ssubscribe script|flush client|unpause": {{3, 2, 2}, {5, 2, 4}}, // both other nodes are told

		"function|load function|restore function|delete function|flush": {{3, 3, 0}, {6, 3, 3}},

		"rr.lock rr.extend rr.unlock": {{3, 3, 0}, {6, 3, 3}},
		"rr.fenced":                   {{4, 3, 0}, {7, 3, 4}},
		"flushall":                    {{6, 4, 0}, {10, 4, 6}},
		"flushdb":                     {{7, 5, 0}, {12, 5, 7}},
	}
)

func (s commandSample) barrierLimits() siteLimits {
	for names, limits := range busyBarriers {
		if slices.Contains(strings.Fields(names), s.names[len(s.names)-1]) {
			return limits
		}
	}
	return plainBarrier
}

// admits also asks for a least number of commits. So a command that shares its commit cannot stay in the list of barriers.
func (l costLimit) admits(cost farCost) bool {
	if cost.commits < min(l.commits, 2) || cost.commits > l.commits {
		return false
	}
	return len(cost.calls) <= l.calls && cost.rounds <= float64(l.rounds)+roundsSlack
}

// TestSimEveryCommandSharesACommit pipelines each command between two writes. Unless it is a documented barrier, the pipeline costs one
// commit, one round trip, and no call to a peer. At a follower, it costs one call and one round trip more. A barrier divides the
// pipeline into two commits, and may add the work that busyBarriers lists.
func TestSimEveryCommandSharesACommit(t *testing.T) {
	t.Parallel()
	barriers := readBarriers(t)
	for i, name := range []string{"master", "follower"} {
		t.Run(name, func(t *testing.T) {
			simcluster.InFakeTime(t, func(t *testing.T) {
				c := newFarCluster(t, 1)
				c.open()
				site := c.sites()[i]
				placeholders := samplePlaceholders(c, site)
				for _, sample := range readSamples(t) {
					sample.commands = placeholders.Replace(sample.commands)
					switch {
					case sample.commands == "MONITOR", sample.commands == "SYNC":
						sample.checkTakeover(c, site)
					case slices.ContainsFunc(sample.names, func(name string) bool { return barriers[name] }):
						sample.checkCost(c, site, sample.barrierLimits()[site.hops])
					case slices.Contains(sample.names, "script|load"):
						sample.checkCost(c, site, sharedLoad[site.hops])
					default:
						sample.checkCost(c, site, sharedCommit[site.hops])
					}
				}
			})
		})
	}
}

// samplePlaceholders loads the script and the library, and returns the values of the words with a $.
func samplePlaceholders(c *farCluster, site farSite) *strings.Replacer {
	conn := c.fronts.dial(site.node)
	defer conn.Socket.Close()
	replies := c.pipeline(conn, fmt.Sprintf("SCRIPT LOAD %q ; FUNCTION LOAD %q ; FUNCTION DUMP ; SET string 1 ; DUMP string", sampleScript, sampleLibrary))
	return strings.NewReplacer(
		"$value", "1",
		"$script", strconv.Quote(sampleScript),
		"$library", strconv.Quote(sampleLibrary),
		"$sha", replies[0].Content(),
		"$functions", strconv.Quote(replies[2].Content()),
		"$dump", strconv.Quote(replies[4].Content()),
	)
}

// connect returns a new connection, after it has created the sample's keys.
func (s commandSample) connect(c *farCluster, site farSite) *redisconn.Conn {
	commands := "DEL new"
	for word := range strings.FieldsSeq(s.commands) {
		if create, found := sampleKeys[word]; found {
			commands += " ; DEL " + word + " ; " + create
		}
	}
	conn := c.fronts.dial(site.node)
	c.pipeline(conn, "MULTI ; "+commands+" ; EXEC")
	if strings.HasSuffix(s.names[0], "subscribe") { // only RESP3 lets a subscriber write
		c.pipeline(conn, "HELLO 3")
	}
	if s.names[0] == "role" || s.names[0] == "info" { // a follower asks the leader for the offsets once a second, not for each call
		c.pipeline(conn, "ROLE")
	}
	c.rest(conn)
	return conn
}

// checkCost tries several times, since periodic calls and commits of the nodes may fall into a measurement. Those come in bursts, so
// the tries lie apart.
func (s commandSample) checkCost(c *farCluster, site farSite, limit costLimit) {
	var costs []farCost
	for try := range 6 {
		time.Sleep(time.Duration(try) * 37 * farRoundTrip)
		conn := s.connect(c, site)
		time.Sleep(time.Duration(try) * farRoundTrip / 3)
		cost := c.measure(func() { s.sendBetweenWrites(c, conn) })
		conn.Socket.Close()
		if len(cost.calls) < site.hops {
			c.T.Fatalf("%.60s at %s: %v; the forwarded write was not counted", s.commands, site.name, cost)
		}
		if limit.admits(cost) {
			return
		}
		costs = append(costs, cost)
	}
	least := slices.MinFunc(costs, func(a, b farCost) int { return a.commits + len(a.calls) - b.commits - len(b.calls) })
	c.T.Errorf("%.60s at %s: %v; want %+v", s.commands, site.name, least, limit)
}

// sendBetweenWrites requires that the writes succeed, even if the sample may fail.
func (s commandSample) sendBetweenWrites(c *farCluster, conn *redisconn.Conn) {
	if s.commands == "QUIT" { // nothing runs behind it
		c.pipeline(conn, "INCR before ; QUIT")
		return
	}
	send := c.pipeline
	if s.mayFail {
		send = c.exchange
	}
	replies := send(conn, "INCR before ; "+s.commands+" ; INCR after")
	if len(replies) == 0 || replies[0].Text[0] != ':' || replies[len(replies)-1].Text[0] != ':' {
		c.T.Errorf("%.60s between two INCR: %.200q", s.commands, replies)
	}
}

// checkTakeover is for a command that turns its connection into a stream. It only checks that the command is answered behind a write.
func (s commandSample) checkTakeover(c *farCluster, site farSite) {
	conn := s.connect(c, site)
	defer conn.Socket.Close()
	if _, err := conn.Socket.Write(redisconn.AppendRequests(nil, splitCommands(c.T, "INCR before ; "+s.commands))); err != nil {
		c.T.Fatal(err)
	}
	first, _ := conn.Read() // an error also fails the next read
	second, err := conn.In.ReadString('\n')
	if err != nil || first[0] != ':' || second[0] == '-' && !s.mayFail {
		c.T.Errorf("INCR and %.60s at %s: %q, %q, %v", s.commands, site.name, first, second, err)
	}
}
