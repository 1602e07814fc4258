package keys

import (
	"encoding/json"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/ringraft/ringraft/cmd/ringraft/internal/clitest"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/integration/testkit/proxy"
	"github.com/ringraft/ringraft/internal/op"
)

func TestConditions(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ args, stands string }{
		{"set k new --if-absent", "yes"},
		{"set k new --if-present", "no"},
		{"set k new --if-version 7", "yes"},
		{"set k new --if-value other", "yes"},
		{"del k --if-version 7", "yes"},
		{"del k --if-present", "no"},
		{"incr k --if-absent", "yes"},
		{"expire k 1h --if-value other", "yes"},
		{"expire k never --if-version 7", "yes"},
	} {
		t.Run(c.args, func(t *testing.T) {
			t.Parallel()
			s := clitest.NewShell(t)
			message := "the key does not exist"
			if c.stands == "yes" {
				s.Put(t, "", "k", "41")
				message = "the key has version 1"
			}
			s.Run(t, strings.Fields(c.args)...).Check(t, console.ExitCondition, "", message)
			o := s.Run(t, append(strings.Fields(c.args), "-o", "json", "--show")...)
			var doc map[string]any
			if err := json.Unmarshal([]byte(o.Out), &doc); err != nil || o.Code != console.ExitCondition {
				t.Fatalf("exit code %d, output %q: %v", o.Code, o.Out, err)
			}
			if doc["key"] != "k" || doc["met"] != false || doc["found"] != (c.stands == "yes") {
				t.Errorf("told %v", doc)
			}
			if c.stands == "yes" && (doc["version"] != 1.0 || doc["value"] != "41" || !strings.Contains(o.Err, "41")) {
				t.Errorf("told %v and %q, want version 1 and the value", doc, o.Err)
			}
			if c.stands == "yes" {
				s.Run(t, "get", "k").Check(t, console.ExitDone, "41", "")
			}
		})
	}
}

func TestConditionsThatHold(t *testing.T) {
	t.Parallel()
	s := clitest.NewShell(t)
	s.Run(t, "set", "k", "1", "--if-absent").Check(t, console.ExitDone, "version 1\n", "")
	s.Run(t, "set", "k", "2", "--if-version", "1").Check(t, console.ExitDone, "version 2\n", "")
	s.Run(t, "expire", "k", "1h", "--if-value", "2").Check(t, console.ExitDone, "", "")
	s.Run(t, "incr", "k", "--if-present").Check(t, console.ExitDone, "3\n", "")
	s.Run(t, "del", "k", "--if-value", "3", "-o", "json").Check(t, console.ExitDone, `{"deleted":1,"keys":[{"key":"k","deleted":true}]}`+"\n", "")
	s.Run(t, "del", "k", "--if-absent").Check(t, console.ExitDone, "0\n", "")
}

func TestIncrWithinBounds(t *testing.T) {
	t.Parallel()
	s := clitest.NewShell(t)
	s.Run(t, "incr", "seats", "1", "--ttl", "1h").Check(t, console.ExitDone, "1\n", "")
	s.Run(t, "incr", "seats", "-1", "--at-least", "0").Check(t, console.ExitDone, "0\n", "")
	s.Run(t, "incr", "seats", "-1", "--at-least", "0").Check(t, console.ExitCondition, "", "the value is 0, and the sum would be beyond 0")
	s.Run(t, "incr", "seats", "-1", "--at-least", "0", "--show").Check(t, console.ExitCondition, "", ": 0")
	s.Run(t, "incr", "seats", "9", "--at-most", "5", "--clamp").Check(t, console.ExitDone, "5\n", "")
	s.Run(t, "incr", "seats", "--at-least", "2", "--at-most", "1").Check(t, console.ExitUsage, "", "--at-least is 2")
	if o := s.Run(t, "ttl", "seats"); o.Out == "none\n" {
		t.Error("the time to live is gone")
	}
}

// TestLostAnswersDoNotShow on the command line.
func TestLostAnswersDoNotShow(t *testing.T) {
	t.Parallel()
	s := clitest.NewShell(t)
	var opened, added atomic.Int64
	s.Cluster.Intercept(func(_ string, req op.Request) *proxy.Fault {
		switch code := req.Op.Code(); {
		case code == op.CodeOpenSessionFor && opened.Add(1) < 3, code == op.CodeAdd && added.Add(1) < 3:
			return &proxy.Fault{Cut: true}
		}
		return nil
	})
	s.Run(t, "incr", "n").Check(t, console.ExitDone, "1\n", "")
	s.Run(t, "incr", "n").Check(t, console.ExitDone, "2\n", "")
}

func TestAConditionCanBeSwitchedOff(t *testing.T) {
	t.Parallel()
	clitest.NewShell(t).Run(t, "set", "k", "v", "--if-present=false").Check(t, console.ExitDone, "version 1\n", "")
}
