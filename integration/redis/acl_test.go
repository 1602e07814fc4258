package redis

import (
	"encoding/base64"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/integration/testkit/livecluster"
	"github.com/ringraft/ringraft/integration/testkit/redisconn"
	"github.com/ringraft/ringraft/integration/testkit/suite"
	"github.com/ringraft/ringraft/internal/op"
)

const aclPassword = "a-password-of-the-test"

var (
	aclWords = strings.Fields(`~* ~shop:* ~shop:1 ~*:id ~s?op:[12] %R~* %W~* %R~shop:* %W~shop:* %RW~log:* allkeys resetkeys
		&* &news &news:* &shop:* allchannels resetchannels +@all +@all -@all allcommands nocommands
		+@read -@read +@write -@write -@dangerous +@dangerous +@admin -@admin +@keyspace -@keyspace +@scripting -@scripting
		+@pubsub -@pubsub +@string +@hash -@list +@fast -@slow +@connection +@transaction -@blocking +@stream -@sortedset
		+get -get +set -set -del -flushall +flushdb -keys +scan -scan +subscribe +publish -eval +config|get -config|set +client|list -info`)
	// aclNames serve as keys and as channels.
	aclNames = strings.Fields("shop:1 shop:3 user:id log:1 news news:1 other *")
	// aclForms are commands whose keys are not at fixed places, or that need numbers. Each ? is a name.
	aclForms = []string{
		"EVAL return 1 ?", "EVAL_RO return 1 ?", "FCALL f 1 ?", "ZUNIONSTORE ? 2 ? ?", "ZINTER 2 ? ?", "ZDIFFSTORE ? 1 ?", "SINTERCARD 2 ? ?",
		"LMPOP 2 ? ? LEFT", "ZMPOP 1 ? MIN", "BLMPOP 0.01 1 ? LEFT", "XREAD STREAMS ? ? 0 0", "XREADGROUP GROUP g c STREAMS ? >",
		"SORT ? STORE ?", "GEORADIUS ? 1 1 1 km STORE ?", "GEOSEARCHSTORE ? ? FROMLONLAT 1 1 BYRADIUS 1 km", "BITOP AND ? ? ?",
		"SET ? v GET", "SET ? v", "MSET ? v ? v", "MGET ? ?", "DEL ? ?", "PFMERGE ? ?", "PFCOUNT ? ?", "SUNIONSTORE ? ? ?", "BLPOP ? ? 0.01",
		"LMOVE ? ? LEFT LEFT", "BITFIELD ? GET u8 0", "BITFIELD ? SET u8 0 1", "SUBSCRIBE ? ?", "PSUBSCRIBE ? ?", "PSUBSCRIBE news:*",
		"INCRBY ? 1", "DECRBY ? 1", "SETBIT ? 0 1", "SETRANGE ? 0 v", "GETRANGE ? 0 1", "GETBIT ? 0", "EXPIRE ? 1", "SETEX ? 1 v",
	}
)

// TestACLLinesAllowNoMoreThanInRedis sends each command that Redis refuses to a user, and expects a refusal too.
func TestACLLinesAllowNoMoreThanInRedis(t *testing.T) {
	t.Parallel()
	theirs := startRedisServer(t)
	c := startWithHTTP(t, "--resp-mode", "standalone")
	ours := redisconn.Dial(t, c.Nodes[0].RESP)
	ours.Must(t, "CONFIG", "SET", "requirepass", aclPassword)
	ours.Must(t, "AUTH", aclPassword)
	forms := append(commandForms(t, theirs), aclForms...)
	random := rand.New(rand.NewPCG(1, uint64(suite.OrLong(0, rand.Int()))))
	refused := 0
	for i := range suite.OrLong(100, 1000) {
		user := fmt.Sprint("u", i)
		var sent []string
		for range 1 + random.IntN(2) { // a later line edits the user
			line := []string{"ACL", "SETUSER", user, "on", ">" + aclPassword}
			if i%4 == 0 { // else most users have no command, and their keys stay untested
				line = append(line, "+@all")
			}
			for range 1 + random.IntN(5) {
				line = append(line, aclWords[random.IntN(len(aclWords))])
			}
			if theirs.Must(t, line...) != "+OK\r\n" {
				continue
			}
			sent = append(sent, strings.Join(line[5:], " "))
			if got := ours.Must(t, line...); got != "+OK\r\n" {
				t.Fatalf("%q: %s", sent, got)
			}
		}
		if len(sent) > 0 {
			tried := aclTrial{t, c, theirs, user, sent}
			refused += tried.commands(forms, random)
			tried.nativeProtocol()
			tried.http()
		}
	}
	if refused < 5000 {
		t.Errorf("Redis has refused only %d commands", refused)
	}
}

func startWithHTTP(t *testing.T, flags ...string) *livecluster.Cluster {
	c := livecluster.New(t, 1, append(flags, "--replicas", "1")...)
	c.Nodes[0].HTTP = livecluster.FreeAddresses(t, 1)[0]
	c.Nodes[0].Args = append(c.Nodes[0].Args, "--http", c.Nodes[0].HTTP)
	c.StartAll()
	return c
}

func basicLogin(user string) string {
	return "Authorization: Basic " + base64.StdEncoding.EncodeToString([]byte(user+":"+aclPassword))
}

// aclRefusal matches the replies to a command that has not run: the user lacks the right, or nobody can run it. Commands that
// read their numbers before they check the key are in aclForms too.
var aclRefusal = regexp.MustCompile(`^-(NOPERM|ERR unknown (sub)?command|ERR (value|bit offset) is not an integer)`)

// commandForms returns each command and subcommand of Redis with its fewest arguments, and with one more if it takes that.
func commandForms(t *testing.T, theirs *redisconn.Conn) (forms []string) {
	for _, name := range redisconn.LeavesOf(theirs.MustReply(t, "COMMAND", "LIST").Items) {
		arity, _ := strconv.Atoi(strings.Trim(redisconn.LeavesOf(theirs.MustReply(t, "COMMAND", "INFO", name).Items)[1], ":\r\n"))
		words := strings.Split(name, "|")
		form := strings.Join(words, " ") + strings.Repeat(" ?", max(arity, -arity)-len(words))
		forms = append(forms, form)
		if arity < 0 {
			forms = append(forms, form+" ?")
		}
	}
	return forms
}

// aclTrial is one user, who has the same lines in Redis and in the cluster.
type aclTrial struct {
	*testing.T
	cluster *livecluster.Cluster
	theirs  *redisconn.Conn
	user    string
	lines   []string
}

func (a aclTrial) redisRefuses(args ...string) bool {
	return strings.Contains(a.theirs.Must(a.T, append([]string{"ACL", "DRYRUN", a.user}, args...)...), "no permissions")
}

func (a aclTrial) commands(forms []string, random *rand.Rand) (refused int) {
	conn := redisconn.Dial(a.T, a.cluster.Nodes[0].RESP)
	defer conn.Socket.Close()
	if got := conn.Must(a.T, "AUTH", a.user, aclPassword); got != "+OK\r\n" {
		a.Fatalf("AUTH with %q: %s", a.lines, got)
	}
	for _, form := range forms {
		args := strings.Fields(form)
		for i := range args {
			if args[i] == "?" {
				args[i] = aclNames[random.IntN(len(aclNames))]
			}
		}
		if !a.redisRefuses(args...) {
			continue
		}
		refused++
		got := conn.Must(a.T, args...)
		if !aclRefusal.MatchString(got) {
			a.Errorf("with %q, Redis refuses %q, and we answer %.60q", a.lines, args, got)
			if !strings.HasPrefix(got, "-") { // the connection may be in another mode
				return refused
			}
		}
	}
	return refused
}

func (a aclTrial) nativeProtocol() {
	c, err := a.cluster.Dial(client.Config{User: a.user, Secret: aclPassword})
	if errors.Is(err, op.ErrForbidden) {
		return
	}
	if err != nil {
		a.Fatal(err)
	}
	defer c.Close()
	for _, key := range aclNames {
		_, getErr := c.Get(a.Context(), key)
		_, setErr := c.Set(a.Context(), key, nil)
		_, deleteErr := c.Delete(a.Context(), key)
		for command, err := range map[string]error{"GET " + key: getErr, "SET " + key + " v": setErr, "DEL " + key: deleteErr} {
			if !errors.Is(err, op.ErrForbidden) && a.redisRefuses(strings.Fields(command)...) {
				a.Errorf("with %q, Redis refuses %s, and the Go client gets %v", a.lines, command, err)
			}
		}
	}
}

func (a aclTrial) http() {
	for _, key := range aclNames {
		path := "/" + url.PathEscape(key)
		for command, request := range map[string][3]string{
			"GET " + key:        {http.MethodGet, path, ""},
			"SET " + key + " v": {http.MethodPut, path, "v"},
			"DEL " + key:        {http.MethodDelete, path, ""},
		} {
			if !a.redisRefuses(strings.Fields(command)...) {
				continue
			}
			status, _, _ := livecluster.RequestHTTP(a.T, a.cluster.Nodes[0].HTTP, request[0], request[1], request[2], basicLogin(a.user), "Content-Type: text/plain")
			if status != http.StatusForbidden {
				a.Errorf("with %q, Redis refuses %s, and HTTP answers %d", a.lines, command, status)
			}
		}
	}
}

func TestAUserOfAnACLLineKeepsAllProtocolsForItsKeys(t *testing.T) {
	t.Parallel()
	c := startWithHTTP(t)
	admin := redisconn.Dial(t, c.Nodes[0].RESP)
	admin.Must(t, "CONFIG", "SET", "requirepass", aclPassword)
	admin.Must(t, "AUTH", aclPassword)
	for i, rules := range []string{"~shop:* +@all", "~shop:* +@all -@dangerous", "~shop:* +@read +@write"} {
		user := fmt.Sprint("shop", i)
		admin.Must(t, append([]string{"ACL", "SETUSER", user, "on", ">" + aclPassword}, strings.Fields(rules)...)...)
		native, err := c.Dial(client.Config{User: user, Secret: aclPassword})
		if err != nil {
			t.Fatal(err)
		}
		defer native.Close()
		for key, allowed := range map[string]bool{"shop:1": true, "bank:1": false} {
			_, err := native.Set(t.Context(), key, []byte("v"))
			if allowed && err != nil || !allowed && !errors.Is(err, op.ErrForbidden) {
				t.Errorf("with %s, the Go client sets %s: %v", rules, key, err)
			}
			status, _, _ := livecluster.RequestHTTP(t, c.Nodes[0].HTTP, "GET", "/"+key, "", basicLogin(user))
			if allowed && status != http.StatusOK || !allowed && status != http.StatusForbidden {
				t.Errorf("with %s, HTTP gets %s: %d", rules, key, status)
			}
		}
	}
}
