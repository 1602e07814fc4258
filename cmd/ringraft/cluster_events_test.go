package main

import (
	"context"
	"regexp"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/internal/testkit/proxy"
	"github.com/ringraft/ringraft/op"
)

func TestClusterEvents(t *testing.T) {
	t.Parallel()
	s := newShell(t)
	s.run(t, "cluster", "config", "set", "max-bytes", "1GiB").check(t, exitDone, "", "")
	o := s.run(t, "cluster", "events")
	want := regexp.MustCompile(`^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ the cluster has formed; number of nodes: 1\n\d\S+Z max-bytes is 1GiB now\n$`)
	if o.code != exitDone || !want.MatchString(o.out) {
		t.Errorf("exit code %d, output %q, messages %q", o.code, o.out, o.err)
	}
	o = s.run(t, "cluster", "events", "-o", "json")
	want = regexp.MustCompile(`^{"number":1,"time":\d+,"event":"cluster-formed","value":"1"}\n{"number":2,"time":\d+,"event":"setting-changed","setting":"max-bytes","value":"1GiB"}\n$`)
	if o.code != exitDone || !want.MatchString(o.out) {
		t.Errorf("exit code %d, output %q, messages %q", o.code, o.out, o.err)
	}
}

// TestClusterEventsFollow until an interrupt, which is no failure.
func TestClusterEventsFollow(t *testing.T) {
	t.Parallel()
	s := newShell(t)
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	s.cluster.Intercept(func(_ string, req op.Request) *proxy.Fault {
		switch o, _ := req.Op.(op.History); {
		case o.After == 1: // the first event was printed
			return &proxy.Fault{Edit: func(res op.Result) op.Result {
				s.run(t, "cluster", "config", "set", "max-bytes", "1GiB")
				return res
			}}
		case o.After == 2:
			interrupt()
		}
		return nil
	})
	o := invocation{env: s.env}.runIn(ctx, t, "cluster", "events", "--follow")
	if o.code != exitDone || strings.Count(o.out, "\n") != 2 || !strings.Contains(o.out, "max-bytes is 1GiB now") {
		t.Errorf("exit code %d, output %q, messages %q", o.code, o.out, o.err)
	}
}
