package admin

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/clitest"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/integration/testkit/proxy"
	"github.com/ringraft/ringraft/internal/op"
)

// TestLeadershipsMoveAwayFromANode, and the node stays. Which node leads depends on elections, so only the preference counts here.
func TestLeadershipsMoveAwayFromANode(t *testing.T) {
	t.Parallel()
	s := clitest.NewShellOf(t, 3)
	preferring := func() (n int) {
		for _, g := range s.Cluster.Map().Groups {
			if g.Replicas[0].Node == "n1" {
				n++
			}
		}
		return n
	}
	before := preferring()
	if o := s.Run(t, "cluster", "drain", "n1", "--leaders", "--dry-run"); o.Code != 0 || before == 0 || strings.Count(o.Err, "would get another leader") < before {
		t.Errorf("%d groups prefer n1: %+v", before, o)
	}
	s.Run(t, "cluster", "drain", "n1", "--leaders").Check(t, 0, "", "leads group")
	if n := preferring(); n != 0 {
		t.Errorf("%d groups still prefer n1, before: %d", n, before)
	}
	s.Run(t, "cluster", "remove", "n1", "--dry-run").Check(t, console.ExitUsage, "", "still has a replica")
	s.Run(t, "cluster", "undrain", "n1", "--dry-run").Check(t, 0, "", "no replica would move")
}

// TestWaitingHasAnEnd: the work goes on. Meanwhile the map does not show it.
func TestWaitingHasAnEnd(t *testing.T) {
	t.Parallel()
	s := clitest.NewShell(t)
	before := s.Cluster.Map()
	s.Cluster.Intercept(func(_ string, req op.Request) *proxy.Fault {
		if req.Op.Code() == op.CodeMap {
			return answer(before)
		}
		return nil
	})
	s.Run(t, "cluster", "groups", "5", "--wait", "1ms").Check(t, console.ExitUnavailable, "", "4 of 5 groups")
	s.Cluster.Intercept(nil)
	s.Run(t, "cluster", "groups", "5").Check(t, 0, "", "5 of 5 groups")
	s.Run(t, "cluster", "groups", "4").Check(t, console.ExitUsage, "", "cannot be merged")
	s.Run(t, "cluster", "groups", "many").Check(t, console.ExitUsage, "", "not a number")
}

// TestADrainInTimeOrWithWhatIsLeft: the exit code tells scripts that the node cannot be removed yet.
func TestADrainInTimeOrWithWhatIsLeft(t *testing.T) {
	t.Parallel()
	s := clitest.NewShellOf(t, 4)
	before := s.Cluster.Map()
	s.Cluster.Intercept(func(_ string, req op.Request) *proxy.Fault {
		if req.Op.Code() == op.CodeMap {
			return answer(before)
		}
		return nil
	})
	groups := groupsOn(before, "n4")
	if len(groups) == 0 {
		t.Fatal("n4 has no replica")
	}
	left := fmt.Sprintf("n4: %d replicas left, of group %s", len(groups), strings.Join(groups, ", "))
	s.Run(t, "cluster", "drain", "n4", "--wait", "1ms").Check(t, console.ExitUnavailable, "", left)
	s.Cluster.Intercept(nil)
	s.Run(t, "cluster", "drain", "n4").Check(t, console.ExitDone, "", "n4: 0 replicas left")
}

// TestClientsFollowADividedGroup: a client whose map is from before takes no index of the new group for one of the old group, and its
// operations on many keys find both.
func TestClientsFollowADividedGroup(t *testing.T) {
	t.Parallel()
	s := clitest.NewDirectShell(t)
	ctx := t.Context()
	old, err := client.New(ctx, client.Config{Endpoints: []string{s.Env["RINGRAFT_ENDPOINTS"]}, RequestTimeout: time.Minute})
	if err != nil {
		t.Fatal(err)
	}
	defer old.Close()
	var pairs []client.Pair
	for i := range 40 {
		pairs = append(pairs, client.Pair{Key: fmt.Sprint("key ", i), Value: []byte("v")})
		if _, err := old.Set(ctx, pairs[i].Key, nil); err != nil { // opens a session with each group
			t.Fatal(err)
		}
	}
	s.Run(t, "cluster", "groups", "6").Check(t, 0, "", "6 of 6 groups")
	if results, err := old.SetMany(ctx, pairs); err != nil {
		t.Errorf("%+v, %v", results, err)
	}
	for _, p := range pairs {
		if v, err := old.Get(ctx, p.Key, client.At(client.Session)); err != nil || string(v.Bytes) != "v" {
			t.Errorf("%s: %q, %v", p.Key, v.Bytes, err)
		}
	}
}

func TestADrainOfLeadersNeedsANodeThatExists(t *testing.T) {
	t.Parallel()
	clitest.NewShell(t).Run(t, "cluster", "drain", "n9", "--leaders").Check(t, console.ExitUsage, "", `no node "n9"`)
}

func TestAnInterruptedWaitIsNoSuccess(t *testing.T) {
	t.Parallel()
	s := clitest.NewShell(t)
	s.Disturb(op.CodeMap, *answer(s.Cluster.Map()))
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	out := clitest.WriterFunc(func(b []byte) (int, error) { interrupt(); return len(b), nil })
	con := &console.Console{Stdout: out, Stderr: out, LookupEnv: func(name string) (string, bool) { v, ok := s.Env[name]; return v, ok }}
	if code := clitest.RunOn(ctx, con, []string{"ringraft", "cluster", "groups", "5"}); code != console.ExitFailed {
		t.Errorf("exit code %d, want %d", code, console.ExitFailed)
	}
}
