package main

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/internal/testkit/proxy"
	"github.com/ringraft/ringraft/op"
)

// TestLeadershipsMoveAwayFromANode, and the node stays. Which node leads depends on elections, so only the preference counts here.
func TestLeadershipsMoveAwayFromANode(t *testing.T) {
	t.Parallel()
	s := newShellOf(t, 3)
	preferring := func() (n int) {
		for _, g := range s.cluster.Map().Groups {
			if g.Replicas[0].Node == "n1" {
				n++
			}
		}
		return n
	}
	before := preferring()
	if o := s.run(t, "cluster", "drain", "n1", "--leaders", "--dry-run"); o.code != 0 || before == 0 || strings.Count(o.err, "would get another leader") < before {
		t.Errorf("%d groups prefer n1: %+v", before, o)
	}
	s.run(t, "cluster", "drain", "n1", "--leaders").check(t, 0, "", "leads group")
	if n := preferring(); n != 0 {
		t.Errorf("%d groups still prefer n1, before: %d", n, before)
	}
	s.run(t, "cluster", "remove", "n1", "--dry-run").check(t, exitUsage, "", "still has a replica")
	s.run(t, "cluster", "undrain", "n1", "--dry-run").check(t, 0, "", "no replica would move")
}

// TestWaitingHasAnEnd: the work goes on. Meanwhile the map does not show it.
func TestWaitingHasAnEnd(t *testing.T) {
	t.Parallel()
	s := newShell(t)
	before := s.cluster.Map()
	s.cluster.Intercept(func(_ string, req op.Request) *proxy.Fault {
		if req.Op.Code() == op.CodeMap {
			return answer(before)
		}
		return nil
	})
	s.run(t, "cluster", "groups", "5", "--wait", "1ms").check(t, exitUnavailable, "", "4 of 5 groups")
	s.cluster.Intercept(nil)
	s.run(t, "cluster", "groups", "5").check(t, 0, "", "5 of 5 groups")
	s.run(t, "cluster", "groups", "4").check(t, exitUsage, "", "cannot be merged")
	s.run(t, "cluster", "groups", "many").check(t, exitUsage, "", "not a number")
}

// TestADrainInTimeOrWithWhatIsLeft: the exit code tells scripts that the node cannot be removed yet.
func TestADrainInTimeOrWithWhatIsLeft(t *testing.T) {
	t.Parallel()
	s := newShellOf(t, 4)
	before := s.cluster.Map()
	s.cluster.Intercept(func(_ string, req op.Request) *proxy.Fault {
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
	s.run(t, "cluster", "drain", "n4", "--wait", "1ms").check(t, exitUnavailable, "", left)
	s.cluster.Intercept(nil)
	s.run(t, "cluster", "drain", "n4").check(t, exitDone, "", "n4: 0 replicas left")
}

// TestClientsFollowADividedGroup: a client whose map is from before takes no index of the new group for one of the old group, and its
// operations on many keys find both.
func TestClientsFollowADividedGroup(t *testing.T) {
	t.Parallel()
	s := newShell(t)
	ctx := t.Context()
	old, err := client.New(ctx, client.Config{Endpoints: s.cluster.Endpoints(), RequestTimeout: time.Minute})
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
	s.run(t, "cluster", "groups", "6").check(t, 0, "", "6 of 6 groups")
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
	newShell(t).run(t, "cluster", "drain", "n9", "--leaders").check(t, exitUsage, "", `no node "n9"`)
}

func TestAnInterruptedWaitIsNoSuccess(t *testing.T) {
	t.Parallel()
	s := newShell(t)
	s.disturb(op.CodeMap, *answer(s.cluster.Map()))
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	out := writerFunc(func(b []byte) (int, error) { interrupt(); return len(b), nil })
	con := &console{out: out, err: out, lookupEnv: func(name string) (string, bool) { v, ok := s.env[name]; return v, ok }}
	if code := con.run(ctx, []string{"ringraft", "cluster", "groups", "5"}); code != exitFailed {
		t.Errorf("exit code %d, want %d", code, exitFailed)
	}
}
