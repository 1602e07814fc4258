package redis

import (
	"errors"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/redisconn"
	"github.com/ringraft/ringraft/integration/testkit/simcluster"
)

// A script's message travels in the log, and a PUBLISH on a link. These tests delay the log at the node of a subscriber.

const setAndPublish = `redis.call("set", KEYS[1], ARGV[1]) redis.call("publish", "news", ARGV[1])`

// subscribeToNews returns a function that waits for late messages. It returns all messages, and "EOF" after a disconnect.
func subscribeToNews(t *testing.T, conn *redisconn.Conn) (received func() string) {
	conn.Must(t, "SUBSCRIBE", "news")
	all := make(chan string, 1)
	go func() {
		var messages []string
		for {
			_ = conn.Socket.SetDeadline(time.Time{}) // it fails if the pipe is closed
			push, err := conn.ReadReply()
			if errors.Is(err, io.EOF) {
				messages = append(messages, "EOF")
			}
			if err != nil {
				all <- strings.Join(messages, " ")
				return
			}
			messages = append(messages, push.Items[2].Content())
		}
	}()
	return func() string {
		time.Sleep(10 * time.Second)
		conn.Socket.Close()
		return <-all
	}
}

func TestSimNoPublishOvertakesAScriptWithAnUnknownOutcome(t *testing.T) {
	t.Parallel()
	plain := []string{"PUBLISH", "news", "second"}
	keyless := []string{"EVAL", `redis.call("publish", "news", "second")`, "0"}
	for name, test := range map[string]struct {
		nodes           int
		next            []string
		reconnects      bool
		here, elsewhere string // what subscribers get at the node that is cut off, and at the leader
	}{
		"at a follower":         {3, plain, false, "second EOF", "first second"},
		"without a replica":     {5, plain, false, "second EOF", "first second"},
		"a script without keys": {3, keyless, false, "second EOF", "first second"},
		"no further message":    {3, []string{"PING"}, false, "first", "first"},
		"another connection":    {3, plain, true, "second first", "first second"},
	} {
		t.Run(name, func(t *testing.T) {
			simcluster.InFakeTime(t, func(t *testing.T) {
				c := newScaleCluster(t, test.nodes, 3)
				publisher := c.fronts.dial(c.entry)
				publisher.Must(t, "EVAL", setAndPublish, "1", c.tag, "opens the session")
				time.Sleep(time.Second)
				here := subscribeToNews(t, c.fronts.dial(c.entry))
				elsewhere := subscribeToNews(t, c.fronts.dial(c.Leader(c.group.ID)))
				for _, node := range c.Without(c.entry) {
					c.Fabric.CutOneWay(node, c.entry)
				}
				reply := publisher.Must(t, "EVAL", setAndPublish, "1", c.tag, "first")
				if !strings.HasPrefix(reply, "-UNKNOWN") {
					t.Fatalf("the script returns %q, want UNKNOWN", reply)
				}
				time.Sleep(time.Second)
				if test.reconnects {
					publisher = c.fronts.dial(c.entry)
				}
				publisher.Must(t, test.next...)
				c.Fabric.HealAll()
				if got := here(); got != test.here {
					t.Errorf("the subscriber that was cut off gets %q, want %q", got, test.here)
				}
				if got := elsewhere(); got != test.elsewhere {
					t.Errorf("the subscriber at the leader gets %q, want %q", got, test.elsewhere)
				}
			})
		})
	}
}

// The script runs before the subscription, so its message may be missing. It must not come last.
func TestSimNoPublishOvertakesAScriptAtANewSubscriber(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		before, after time.Duration // how long the node is cut off around the script
		healsFirst    bool          // before the subscription
	}{
		"a slow disk alone":           {0, 0, true},
		"the cut is not noticed yet":  {0, 6 * time.Second, false},
		"the cut is known":            {5 * time.Second, 2 * time.Second, false},
		"it subscribes after the cut": {5 * time.Second, 2 * time.Second, true},
	} {
		t.Run(name, func(t *testing.T) {
			onMachines(t, func(t *testing.T, m *machines) {
				away := m.followers[0]
				publisher := m.fronts[m.master].Dial()
				m.timed(m.fronts[away].Dial(), "SUBSCRIBE other") // the node follows the logs from here on
				m.delaySyncs(away, slowSync)
				if test.after > 0 {
					m.Fabric.Isolate(away)
				}
				time.Sleep(test.before)
				publisher.Must(t, "EVAL", setAndPublish, "1", "key", "first")
				time.Sleep(test.after)
				if test.healsFirst {
					m.Fabric.HealAll()
				}
				received := subscribeToNews(t, m.fronts[away].Dial())
				m.timed(publisher, "PUBLISH news second")
				m.Fabric.HealAll()
				want := []string{"second", "first second"}
				if got := received(); !slices.Contains(want, got) {
					t.Errorf("the subscriber gets %q, want one of %q", got, want)
				}
			})
		})
	}
}
