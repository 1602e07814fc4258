package sentinel

import (
	"fmt"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/memory/budget"
)

func TestOnlyLettuceIsRemindedToLookAgain(t *testing.T) {
	for subscription, want := range map[string]int{
		"PSUBSCRIBE *":                    maxReminders,
		"SUBSCRIBE +slave failover-end":   maxReminders,
		"SUBSCRIBE +slave +switch-master": 0,
	} {
		bubble.Test(t, func(t *testing.T) {
			view := ledBy("a")
			view.Replicas = []Instance{{"c", "c:6379", true}, {"b", "b:6379", false}}
			s := &Server{ctx: t.Context(), cfg: Config{Names: []string{"jobs", "cache"}, View: func() View { return *view }, Users: access.NewDirectory(), Memory: budget.New(1 << 20)}}
			client, socket := net.Pipe()
			defer client.Close()
			c := newConn(s, socket)
			go c.Run()
			fmt.Fprintln(client, subscription)
			for _, after := range []string{"the start", "an event"} {
				_ = client.SetReadDeadline(time.Now().Add(time.Hour))
				received, _ := io.ReadAll(client) // until the deadline
				if got := strings.Count(string(received), "slave b:6379 b 6379 @ cache a 6379"); got != want {
					t.Errorf("%s: %d reminders after %s, want %d", subscription, got, after, want)
				}
				c.offer(event{"+sdown", "slave c:6379"})
			}
		})
	}
}
