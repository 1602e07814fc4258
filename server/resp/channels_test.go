package resp

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/memory/budget"
	"github.com/ringraft/ringraft/server/resp/internal/peers"
	"github.com/ringraft/ringraft/server/resp/script"
)

// party is nodes that can reach each other.
type party struct {
	listeners map[string]func(from string, message []byte) ([]byte, error)
	hanging   string // a node that takes messages and never answers
	dead      string // a node that refuses connections
}

// partyNode is one of them.
type partyNode struct {
	standIn
	party *party
	id    string
}

func (n *partyNode) Others() (others []string) {
	for id := range n.party.listeners {
		if id != n.id {
			others = append(others, id)
		}
	}
	return others
}

func (n *partyNode) Reachable(node string) bool { return node != n.party.dead }

func (n *partyNode) OnTold(answer func(string, []byte) ([]byte, error)) {
	n.party.listeners[n.id] = answer
}

func (n *partyNode) Tell(ctx context.Context, node string, message []byte) ([]byte, error) {
	if node == n.party.dead {
		return nil, net.ErrClosed
	}
	if node == n.party.hanging {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	time.Sleep(time.Millisecond)
	return n.party.listeners[node](n.id, message)
}

// startParty starts a server per node, and returns a way to connect to each.
func startParty(t *testing.T, nodes int, cfg ServerConfig) (p *party, dials []func() *testClient) {
	t.Helper()
	p = &party{listeners: map[string]func(string, []byte) ([]byte, error){}}
	for i := range nodes {
		l := newPipes()
		cfg.Listener, cfg.Node = l, &partyNode{party: p, id: "n" + strconv.Itoa(i+1)}
		startServer(t, cfg)
		dials = append(dials, func() *testClient {
			conn := l.dial()
			t.Cleanup(func() { conn.Close() })
			return &testClient{t, conn, bufio.NewReader(conn)}
		})
	}
	return p, dials
}

// TestMessagesReachTheSubscribersOfAllNodes, in the order of their publisher.
func TestMessagesReachTheSubscribersOfAllNodes(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		_, dials := startParty(t, 3, ServerConfig{})
		publisher, near, far := dials[0](), dials[0](), dials[2]()
		near.want("SUBSCRIBE news", "[subscribe news :1]")
		far.want("PSUBSCRIBE n*", "[psubscribe n* :1]")
		const count = 100
		go func() {
			for i := range count {
				_, _ = io.WriteString(publisher.conn, bulks("PUBLISH", "news", strconv.Itoa(i))) // if it fails, no answer comes
			}
		}()
		var readers sync.WaitGroup
		readers.Go(func() {
			for i := range count {
				if got, want := near.read(), fmt.Sprintf("[message news %d]", i); got != want {
					t.Errorf("the subscriber gets %s, want %s", got, want)
				}
			}
		})
		readers.Go(func() {
			for i := range count {
				if got, want := far.read(), fmt.Sprintf("[pmessage n* news %d]", i); got != want {
					t.Errorf("the other node's subscriber gets %s, want %s", got, want)
				}
			}
		})
		for range count {
			if got := publisher.read(); got != ":2" {
				t.Errorf("%s receivers, want 2", got)
			}
		}
		readers.Wait()
		other := dials[1]()
		other.want("PUBSUB CHANNELS", "[news]")
		other.want("PUBSUB NUMSUB news none", "[news :1 none :0]")
		other.want("PUBSUB NUMPAT", ":1")
		near.conn.Close()
		synctest.Wait()
		other.want("PUBSUB CHANNELS", "[]")
	})
}

// TestANodeThatHangsDelaysOnePublisher, and the others get their answers at once.
func TestANodeThatHangsDelaysOnePublisher(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		p, dials := startParty(t, 3, ServerConfig{})
		p.hanging = "n2"
		publisher, far := dials[0](), dials[2]()
		far.want("SUBSCRIBE news", "[subscribe news :1]")
		for i, want := range []time.Duration{peers.Patience, time.Millisecond, time.Millisecond} {
			begun := time.Now()
			publisher.want("PUBLISH news "+strconv.Itoa(i), ":1")
			if took := time.Since(begun); took > want {
				t.Errorf("message %d took %v, want %v", i, took, want)
			}
			if got, want := far.read(), fmt.Sprintf("[message news %d]", i); got != want {
				t.Errorf("the subscriber gets %s, want %s", got, want)
			}
			time.Sleep(time.Millisecond)
		}
	})
}

// TestASubscriberThatDoesNotReadIsEnded and told why. Publishers do not wait for it, and others go on.
func TestASubscriberThatDoesNotReadIsEnded(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		cfg  ServerConfig
		want string
	}{
		"its own limit":       {ServerConfig{MaxUnsent: 100_000}, "-ERR this client does not read the messages of its channels: more than 100000 bytes wait"},
		"that of all clients": {ServerConfig{Memory: budget.New(1 << 20)}, "-ERR clients hold more than the 1048576 bytes"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			bubble.Test(t, func(t *testing.T) {
				_, dials := startParty(t, 1, tt.cfg)
				publisher, slow, good := dials[0](), dials[0](), dials[0]()
				slow.want("SUBSCRIBE news", "[subscribe news :1]")
				good.want("SUBSCRIBE news", "[subscribe news :1]")
				begun, message := time.Now(), strings.Repeat("x", 20_000)
				for range 100 {
					publisher.send("PUBLISH news " + message)
					publisher.read()
					if got := good.read(); got != "[message news "+message+"]" {
						t.Fatalf("the other subscriber gets %.100q", got)
					}
				}
				if took := time.Since(begun); took > 0 {
					t.Errorf("the publisher has waited for %v", took)
				}
				synctest.Wait() // the connection ends in its own goroutines
				publisher.want("PUBSUB NUMSUB news", "[news :1]")
				if text, err := io.ReadAll(slow.in); err != nil || !strings.Contains(string(text), tt.want) {
					t.Errorf("the slow one is told %.200q, %v; want %q", text[max(0, len(text)-200):], err, tt.want)
				}
			})
		})
	}
}

// TestMessagesOfTransactionsLeaveOnceTheyHold: a script on a busy key may run several times, and EXEC may do nothing.
func TestMessagesOfTransactionsLeaveOnceTheyHold(t *testing.T) {
	t.Parallel()
	_, address := startServer(t, ServerConfig{Node: newTestNode(t)})
	subscriber, c, other := dial(t, address), dial(t, address), dial(t, address)
	subscriber.want("SUBSCRIBE news", "[subscribe news :1]")
	c.want("WATCH k", "+OK")
	other.want("SET k changed", "+OK")
	c.want("MULTI", "+OK")
	c.want("PUBLISH news lost", "+QUEUED")
	c.want("EXEC", "nil")
	c.want("MULTI", "+OK")
	c.want("PUBLISH news alone", "+QUEUED")
	c.want("EXEC", "[:1]")
	if got := subscriber.read(); got != "[message news alone]" {
		t.Errorf("the subscriber gets %s", got)
	}
	const clients, each = 8, 10
	var all sync.WaitGroup
	errs := make(chan error, clients)
	for range clients {
		x := dial(t, address)
		all.Go(func() {
			for range each {
				_, err := io.WriteString(x.conn, bulks("EVAL", `return redis.call("publish", "news", redis.call("incr", "n"))`, "1", "n"))
				if line, failed := x.in.ReadString('\n'); err != nil || failed != nil || line != ":1\r\n" {
					errs <- fmt.Errorf("a script answers %q, %w", line, errors.Join(err, failed))
					return
				}
			}
		})
	}
	seen := map[string]bool{}
	for range clients * each {
		seen[subscriber.read()] = true
	}
	all.Wait()
	close(errs)
	for err := range errs {
		t.Error(err)
	}
	for i := 1; i <= clients*each; i++ {
		if !seen[fmt.Sprintf("[message news %d]", i)] {
			t.Errorf("message %d is missing", i)
		}
	}
}

// TestSubscribersHearOnlyWhatTheyMayRead, also if they lose a right later.
func TestSubscribersHearOnlyWhatTheyMayRead(t *testing.T) {
	t.Parallel()
	users := access.NewDirectory()
	secret, kept := access.NewSecret()
	account := access.Account{Name: "shop", Secrets: []access.Secret{kept}, Rights: access.Rights{Grants: []access.Grant{{Prefix: "shop:", Read: true, Write: true}}}}
	users.Set([]access.Account{account})
	_, address := startServer(t, ServerConfig{Node: newTestNode(t), Users: users})
	c := dial(t, address)
	c.want("HELLO 3 AUTH shop "+secret, "[server redis version "+script.RedisVersion+" proto :3 id :1 mode cluster role master modules []]")
	c.want("PSUBSCRIBE shop:*", "[psubscribe shop:* :1]")
	c.want("PUBLISH shop:a 1", ":1")
	if got := c.read(); got != "[pmessage shop:* shop:a 1]" {
		t.Errorf("the subscriber gets %s", got)
	}
	account.Grants = []access.Grant{{Prefix: "shop:", Write: true}}
	users.Set([]access.Account{account})
	publisher := dial(t, address)
	publisher.want("AUTH shop "+secret, "+OK")
	publisher.want("PUBLISH shop:a 2", ":0")
	if rest, err := io.ReadAll(c.in); err != nil || len(rest) > 0 {
		t.Errorf("the subscriber gets %q, %v; want a closed connection", rest, err)
	}
}

func TestADeadNodeHidesNoSubscribersOfOthers(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		p, dials := startParty(t, 3, ServerConfig{})
		p.dead = "n2"
		dials[2]().want("SUBSCRIBE news", "[subscribe news :1]")
		dials[0]().want("PUBSUB NUMSUB news", "[news :1]")
	})
}

func TestAMessageToOneselfComesBehindTheReply(t *testing.T) {
	t.Parallel()
	c := connect(t, newTestNode(t))
	c.do("HELLO 3")
	c.want("SUBSCRIBE c", "[subscribe c :1]")
	c.want("SSUBSCRIBE s", "[ssubscribe s :1]")
	for lines, want := range map[string]string{
		"PUBLISH c 1":                                             ":1, [message c 1]",
		"SPUBLISH s 1":                                            ":1, [smessage s 1]",
		"PUBLISH c 1\nECHO a\nPUBLISH c 2":                        ":1, [message c 1], a, :1, [message c 2]",
		"SET k v\nPUBLISH c 1\nGET k":                             "+OK, :1, [message c 1], v",
		"MULTI\nPUBLISH c 1\nPING\nEXEC":                          "+OK, +QUEUED, +QUEUED, [:1 +PONG], [message c 1]",
		"MULTI\nSET k v\nPUBLISH c 1\nPUBLISH c 2\nEXEC":          "+OK, +QUEUED, +QUEUED, +QUEUED, [+OK :1 :1], [message c 1], [message c 2]",
		"EVAL return(redis.call('publish','c',1)) 0":              ":1, [message c 1]",
		"EVAL redis.call('del','k')redis.call('publish','c',1) 0": "nil, [message c 1]",
	} {
		c.send(append(strings.Split(lines, "\n"), "PING")...)
		var got []string
		for range strings.Count(want, ",") + 2 {
			got = append(got, c.read())
		}
		if strings.Join(got, ", ") != want+", +PONG" {
			t.Errorf("%q: %q, want %s, +PONG", lines, got, want)
		}
	}
}
