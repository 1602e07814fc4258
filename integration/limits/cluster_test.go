package limits

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/server"
)

const (
	allRoles = 4 // nodes
	attempts = 5
	patience = 3 * time.Minute
	// key is the key of most probes. All others have it as their tag.
	key = "{t}"
)

// role is what a node is for the group of key.
type role string

const (
	leader   role = "leader"
	follower role = "follower"
	outsider role = "node without replica"
)

// form is how a command is sent.
type form string

const (
	alone    form = "alone"
	inMulti  form = "MULTI"
	inScript form = "script"
)

var (
	allForms = []form{alone, inMulti, inScript}
	noScript = []form{alone, inMulti}
)

type cluster struct {
	*server.Local
	native *client.Client
}

func startCluster(t *testing.T, nodes int) *cluster {
	local := server.NewLocal(t, server.LocalConfig{Nodes: nodes, Groups: 1})
	native, err := client.New(t.Context(), client.Config{Endpoints: local.Endpoints(), AttemptTimeout: patience})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = native.Close() })
	return &cluster{Local: local, native: native}
}

// address returns that of a node with a role. The first replica of a group leads it.
func (c *cluster) address(t *testing.T, wanted role) string {
	m, err := c.native.Map(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	group, _ := m.Group(m.GroupOf(op.XXHash.SlotOf([]byte(key))))
	addresses := map[role]string{}
	for i, address := range c.Redis() {
		replica, isMember := group.Member(fmt.Sprint("n", i+1))
		switch {
		case !isMember:
			addresses[outsider] = address
		case replica == group.Replicas[0]:
			addresses[leader] = address
		default:
			addresses[follower] = address
		}
	}
	return addresses[wanted]
}

// session is one run of a probe.
type session struct {
	*testing.T
	cluster *cluster
	role    role
	form    form
	conn    redis.Conn
}

func (c *session) dial() redis.Conn {
	conn, err := redis.Dial("tcp", c.cluster.address(c.T, c.role), redis.DialReadTimeout(patience), redis.DialWriteTimeout(patience))
	if err != nil {
		c.Fatal(err)
	}
	c.Cleanup(func() { _ = conn.Close() })
	return conn
}

// reset opens a new connection, and removes key.
func (c *session) reset() {
	c.conn = c.dial()
	c.must("DEL", key)
}

func isDelay(err error) bool {
	return err != nil && regexp.MustCompile("^(TRYAGAIN|CLUSTERDOWN|UNKNOWN)|not done in time").MatchString(err.Error())
}

// must sends a command that prepares a probe. It must be safe to repeat.
func (c *session) must(name string, args ...any) any {
	c.Helper()
	for attempt := 1; ; attempt++ {
		reply, err := c.conn.Do(name, args...)
		if err == nil {
			return reply
		}
		if attempt == attempts || !isDelay(err) {
			c.Fatalf("%s: %v", name, err)
		}
	}
}

// do sends a command in the form of the session.
func (c *session) do(name string, args ...any) (any, error) {
	switch c.form {
	case inScript:
		return c.conn.Do("EVAL", append([]any{"return redis.call(unpack(ARGV))", 0, name}, args...)...)
	case inMulti:
		return c.multi(1, name, args...)
	}
	return c.conn.Do(name, args...)
}

// multi sends a command several times in one transaction, and returns the last reply.
func (c *session) multi(times int, name string, args ...any) (any, error) {
	_ = c.conn.Send("MULTI") // Do returns the errors of Send
	for range times {
		_ = c.conn.Send(name, args...)
	}
	replies, err := redis.Values(c.conn.Do("EXEC"))
	if err != nil {
		return nil, err
	}
	if refusal, ok := replies[times-1].(redis.Error); ok {
		return nil, refusal
	}
	return replies[times-1], nil
}

// try is do for a command whose reply does not matter.
func (c *session) try(name string, args ...any) error {
	_, err := c.do(name, args...)
	return err
}

// expect is do for a command whose reply has a known measure.
func (c *session) expect(want int, name string, args ...any) error {
	c.Helper()
	reply, err := c.do(name, args...)
	if got := measure(reply); err == nil && got != want {
		c.Errorf("the reply to %s measures %d, want %d", name, got, want)
	}
	return err
}

// measure adds up the integers and the lengths of the strings in a reply.
func measure(reply any) (sum int) {
	switch reply := reply.(type) {
	case int64:
		return int(reply)
	case []byte:
		return len(reply)
	case []any:
		for _, part := range reply {
			sum += measure(part)
		}
	}
	return sum
}

func (c *session) wantRefusal(err error, l limit) {
	c.Helper()
	names := regexp.MustCompile(fmt.Sprintf(`\b(%d|%s)\b`, l.value, l.text))
	if err == nil || !names.MatchString(err.Error()) || strings.HasPrefix(err.Error(), "UNKNOWN") {
		c.Errorf("beyond the limit: %v; want a refusal that names %s", err, l.text)
	}
}

func text(n int) string { return strings.Repeat("x", n) }

// repeated returns some first arguments, and then n times the others.
func repeated(first []any, n int, others ...any) []any {
	return append(first, slices.Repeat(others, n)...)
}

// numbered returns n different keys, each followed by the same arguments.
func numbered(n int, others ...any) (args []any) {
	for i := range n {
		args = append(append(args, fmt.Sprintf("%s%06d", key, i)), others...)
	}
	return args
}

// pieces returns strings of a size that have total bytes together. The last one may be shorter.
func pieces(total, size int) (list []any) {
	whole := text(size)
	for ; total > 0; total -= size {
		list = append(list, whole[:min(size, total)])
	}
	return list
}

// fillHash stores total bytes of values in a hash.
func (c *session) fillHash(total int) {
	for field, value := range pieces(total, mib) {
		c.must("HSET", key, field, value)
	}
}
