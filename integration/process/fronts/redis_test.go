package fronts

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/integration/testkit/livecluster"
	"github.com/ringraft/ringraft/integration/testkit/redisconn"
	"github.com/ringraft/ringraft/integration/testkit/workload"
)

// redisTally is what a client knows of a counter that it has added to.
type redisTally struct{ done int }

// note counts an answer, and fails the test for one that is not to come.
func (r *redisTally) note(t *testing.T, answer string) {
	t.Helper()
	switch {
	case strings.HasPrefix(answer, "-CLUSTERDOWN"), strings.HasPrefix(answer, "-TRYAGAIN"):
	case answer[0] == ':' || answer[0] == '*':
		r.done++
	default:
		t.Errorf("answer %q", answer)
	}
}

func (r *redisTally) check(t *testing.T, what, answer string) {
	t.Helper()
	n, err := strconv.Atoi(strings.TrimSpace(answer[strings.Index(answer, "\n")+1:]))
	if err != nil || n != r.done {
		t.Errorf("%s is %q after %d additions", what, answer, r.done)
	}
}

// TestRedisClientsSurviveAKill works through one node while another one, which leads, is
// killed: nothing acknowledged is lost, nothing is done twice or in part, and a
// connection reads its own writes all the time. It is told of every outcome.
func TestRedisClientsSurviveAKill(t *testing.T) {
	t.Parallel()
	c := livecluster.Start(t, 3)
	m := c.ClusterMap()
	a, b := string(workload.KeyOf(m, 1)), string(workload.KeyOf(m, 2))
	victim := c.Leader(1)
	survivor := c.Others(victim)[0]
	conn := redisconn.Dial(t, survivor.RESP)
	conn.Must(t, "SET", a, "0")
	conn.Must(t, "SET", b, "0")
	var single, both redisTally
	const rounds = 150
	for i := range rounds {
		single.note(t, conn.Must(t, "INCR", "single{"+a+"}"))
		value := strconv.Itoa(i)
		if conn.Must(t, "SET", "own", value) == "+OK\r\n" {
			if got := conn.Must(t, "GET", "own"); got != redisconn.Bulk(value) {
				t.Fatalf("round %d: wrote %s and read %q", i, value, got)
			}
		}
		conn.Must(t, "MULTI")
		conn.Must(t, "INCR", a)
		if i == rounds/3 {
			victim.Kill() // in the middle of a transaction
		}
		conn.Must(t, "INCR", b)
		both.note(t, conn.Must(t, "EXEC"))
	}
	conn.Must(t, "READMODE", "linearizable")
	single.check(t, "the counter", conn.Must(t, "GET", "single{"+a+"}"))
	both.check(t, "the first of two", conn.Must(t, "GET", a))
	if first, second := conn.Must(t, "GET", a), conn.Must(t, "GET", b); first != second {
		t.Errorf("the counters of one transaction are %q and %q", first, second)
	}
	if single.done < rounds/2 || both.done < rounds/2 {
		t.Errorf("%+v and %+v of %d rounds were done", single, both, rounds)
	}
}

// TestRedisScanGoesOnAtAnotherNode: a scan begins at a node that is killed, and its
// cursor goes on at another one, while keys come and go.
func TestRedisScanGoesOnAtAnotherNode(t *testing.T) {
	t.Parallel()
	c := livecluster.Start(t, 3)
	first, second := c.Nodes[0], c.Nodes[1]
	conn := redisconn.Dial(t, first.RESP)
	stable := map[string]bool{}
	for i := range 5000 {
		key := fmt.Sprintf("stable:%d", i)
		if i%2 == 0 {
			key = fmt.Sprintf("stable:{one slot}:%d", i)
		}
		stable[key] = false
		if err := conn.Send("SET", key, "v"); err != nil {
			t.Fatal(err)
		}
	}
	for range stable {
		if answer, err := conn.Read(); err != nil || answer != "+OK\r\n" {
			t.Fatalf("set: %q, %v", answer, err)
		}
	}
	cursor, pages := "0", 0
	for done := false; !done; done = cursor == "0" {
		if pages++; pages == 5 {
			first.Kill()
			conn = redisconn.Dial(t, second.RESP)
		}
		conn.Must(t, "SET", "passing:"+strconv.Itoa(pages), "v")
		answer := strings.Split(conn.Must(t, "SCAN", cursor, "COUNT", "20", "MATCH", "stable*"), "\r\n")
		if answer[0] != "*2" {
			continue // nobody leads yet
		}
		cursor = answer[2]
		for i := 5; i < len(answer); i += 2 {
			stable[answer[i]] = true
		}
	}
	if pages < 10 {
		t.Errorf("the scan took %d pages, want many", pages)
	}
	for key, found := range stable {
		if !found {
			t.Errorf("%s was not found", key)
		}
	}
}
