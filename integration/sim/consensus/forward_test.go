package consensus

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/simcluster"
	"github.com/ringraft/ringraft/integration/testkit/workload"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/shard"
	callerpkg "github.com/ringraft/ringraft/transport/caller"
)

// sessionless is a node to which no group gives a session.
type sessionless struct{ *shard.Front }

var noSession = op.Result{Err: op.Unavailable("there are too many sessions"), Index: 1}

func (n sessionless) Answer(req op.Request, reply op.Replier) {
	if req.Op.Code() == op.CodeOpenSessionFor {
		reply.Reply(noSession)
		return
	}
	n.Front.Answer(req, reply)
}

// TestSimEveryNodeServesEveryGroup asks each of five nodes, of which two have no
// replica of a group, for keys of all groups.
func TestSimEveryNodeServesEveryGroup(t *testing.T) {
	t.Parallel()
	simcluster.InFakeTime(t, func(t *testing.T) {
		c := simcluster.New(t, 5, 5)
		m := c.ClusterMap()
		for i, member := range c.Init {
			for _, g := range m.Groups {
				start := time.Now()
				key, value := workload.KeyOf(m, g.ID), fmt.Sprintf("%d-%d", i, g.ID)
				if res := c.Through(member.ID, op.Set{Key: key, Value: []byte(value)}, op.Local, time.Second); res.Err != nil || res.Index == 0 {
					t.Fatalf("set through %s: %+v", member.ID, res)
				}
				for _, level := range []op.Level{op.Linearizable, op.Local} {
					res := c.Through(member.ID, op.Get{Key: key}, level, time.Second)
					if res.Err != nil || level == op.Linearizable && string(res.Value) != value {
						t.Errorf("%s get through %s: %+v, want %s", level, member.ID, res, value)
					}
				}
				if took := time.Since(start); took > time.Millisecond {
					t.Errorf("the requests through %s took %v; want no pause between the nodes asked", member.ID, took)
				}
			}
		}
		refused := c.Through("n1", op.MGet{Keys: [][]byte{workload.KeyOf(m, 1), workload.KeyOf(m, 2)}}, op.Local, time.Second)
		if !errors.Is(refused.Err, op.ErrRefused) {
			t.Errorf("keys of two groups: %+v, want a refusal", refused)
		}
	})
}

// TestSimRequestsFindTheNewLeader: a request that meets a leader's death is served
// once there is another, through whichever node it came.
func TestSimRequestsFindTheNewLeader(t *testing.T) {
	t.Parallel()
	simcluster.InFakeTime(t, func(t *testing.T) {
		c := simcluster.New(t, 5, 1)
		m := c.ClusterMap()
		key := workload.KeyOf(m, 1)
		for round := range 3 {
			victim := c.Leader(1)
			if round%2 == 0 {
				c.Halt(victim)
			} else {
				c.Fabric.Isolate(victim)
			}
			for _, id := range c.Without(victim) {
				if round%2 == 0 { // who is dead has certainly not done it
					if res := c.Through(id, op.Add{Key: []byte("n"), Delta: 1}, op.Local, 20*time.Second); res.Err != nil {
						t.Errorf("add through %s: %v", id, res.Err)
					}
				}
				if res := c.Through(id, op.Get{Key: key}, op.Linearizable, 20*time.Second); res.Err != nil {
					t.Errorf("get through %s: %v", id, res.Err)
				}
			}
			if round%2 == 0 {
				c.Restart(victim)
			}
			c.Fabric.HealAll()
			c.WaitReady()
		}
	})
}

// TestSimWithoutAMajorityRequestsEndInTime: what nobody can serve ends with the
// caller's patience, and says truly whether it may have happened.
func TestSimWithoutAMajorityRequestsEndInTime(t *testing.T) {
	simcluster.Run(t, 1, func(t *testing.T, c *simcluster.Cluster) {
		for _, m := range c.Init {
			c.Fabric.Isolate(m.ID)
		}
		for _, m := range c.Init {
			for _, tc := range []struct {
				req  op.Request
				want []error
			}{
				{op.Request{Op: op.Get{Key: []byte("k")}, Level: op.Linearizable}, []error{op.ErrUnavailable}},
				{op.Request{Op: op.Add{Key: []byte("n"), Delta: 1}}, []error{op.ErrUnavailable, op.ErrUnknownOutcome}},
			} {
				start := time.Now()
				res := c.Through(m.ID, tc.req.Op, tc.req.Level, 8*time.Second)
				if took := time.Since(start); took > 9*time.Second {
					t.Errorf("%s through %s took %v", tc.req.Op.Code(), m.ID, took)
				}
				ok := false
				for _, want := range tc.want {
					ok = ok || errors.Is(res.Err, want)
				}
				if !ok {
					t.Errorf("%s through %s: %+v, want %v", tc.req.Op.Code(), m.ID, res, tc.want)
				}
			}
		}
	})
}

// TestSimForwardedWritesHappenOnce: replies are lost on their way back. With a session
// each write is repeated until its answer is known, and has happened once; without
// one, its outcome is unknown, and nobody repeats it.
func TestSimForwardedWritesHappenOnce(t *testing.T) {
	for _, inSession := range []bool{true, false} {
		t.Run(fmt.Sprintf("in a session: %v", inSession), func(t *testing.T) {
			simcluster.Run(t, 1, func(t *testing.T, c *simcluster.Cluster) { loseReplies(t, c, inSession) })
		})
	}
}

func loseReplies(t *testing.T, c *simcluster.Cluster, inSession bool) {
	key := []byte("n")
	if !inSession {
		for _, s := range c.Nodes {
			s.Caller = callerpkg.Within(sessionless{s.Node.Front()}, 5*time.Second)
		}
	}
	done, unknown := 0, 0
	for i := 1; i <= 30; i++ {
		leader, origin := c.Leader(1), c.Follower(0, 1)
		c.Fabric.CutOneWay(leader, origin) // the request arrives, its answer does not
		heal := time.AfterFunc(time.Duration(i)*100*time.Millisecond, func() {
			c.Fabric.Reset(leader, origin)
			c.Fabric.HealAll()
		})
		switch res := c.Through(origin, op.Add{Key: key, Delta: 1}, op.Local, 30*time.Second); {
		case res.Err == nil:
			if done++; inSession && res.Number != int64(i) {
				t.Fatalf("the sum is %d after %d writes", res.Number, i)
			}
		case errors.Is(res.Err, op.ErrUnknownOutcome):
			unknown++
		default:
			t.Fatalf("write %d: %v", i, res.Err)
		}
		heal.Stop()
		c.Fabric.HealAll()
		c.WaitReady()
	}
	sum, err := strconv.Atoi(string(c.Do(op.Get{Key: key}, op.Linearizable).Value))
	switch {
	case err != nil:
		t.Fatal(err)
	case inSession && (done != 30 || sum != 30):
		t.Errorf("in a session %d of 30 writes were answered, and happened %d times", done, sum)
	case !inSession && (unknown == 0 || sum < done || sum > done+unknown):
		t.Errorf("%d writes were done, %d unknown, the sum is %d", done, unknown, sum)
	}
}

// TestSimLeaderTellsTheLatestOnlyWithAMajority: a follower's question confirms the leader if it
// comes from the leader's term. One from another term, or from a node without a replica, does not.
func TestSimLeaderTellsTheLatestOnlyWithAMajority(t *testing.T) {
	simcluster.Run(t, 1, func(t *testing.T, c *simcluster.Cluster) {
		c.Do(op.Set{Key: []byte("k"), Value: []byte("1")}, op.Local)
		leader := c.Leader(1)
		term := c.ReplicaStatus(leader, 1).Term
		c.Fabric.Isolate(leader) // nobody else can confirm it, and it does not know yet
		ask := func(node string, term uint64) bool {
			const latest = 8 // the kind of the call
			question := []byte{latest}
			for _, field := range []uint64{1, term, 0} { // group, term, applied
				question = binary.BigEndian.AppendUint64(question, field)
			}
			ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
			defer cancel()
			answer, err := c.Nodes[leader].Node.PeerHandler().HandleCall(ctx, shard.Caller{Node: node, Member: true}, question)
			if err != nil || len(answer) == 0 {
				return false
			}
			res, err := op.DecodeResult(answer[1:]) // behind its length, which is short
			return err == nil && res.Err == nil && res.Index > 0
		}
		for _, test := range []struct {
			node string
			term uint64
			want bool
		}{{c.Follower(0, 1), term, true}, {c.Follower(0, 1), term + 1, false}, {c.Follower(0, 1), term - 1, false}, {"n9", term, false}} {
			if got := ask(test.node, test.term); got != test.want {
				t.Errorf("a question of %s from term %d, in term %d: answered is %v, want %v", test.node, test.term, term, got, test.want)
			}
		}
	})
}

// TestSimLinearizableReadsNeverGoBack reads through all nodes, by way of others, while
// one writer counts up.
func TestSimLinearizableReadsNeverGoBack(t *testing.T) {
	for seed := range uint64(4) {
		t.Run(fmt.Sprintf("seed %d", seed), func(t *testing.T) {
			simcluster.Run(t, 1, func(t *testing.T, c *simcluster.Cluster) { neverBack(t, c, seed) })
		})
	}
}

func neverBack(t *testing.T, c *simcluster.Cluster, seed uint64) {
	random := rand.New(rand.NewPCG(seed, 3))
	key := []byte("k")
	seen, fault, down, answers := 0, time.Now(), "", 0
	late := map[int]bool{} // writes without an outcome: each may still happen, once
	for i := 1; i <= 600; i++ {
		if time.Now().After(fault) {
			down = c.NextFault(random, down)
			fault = time.Now().Add(time.Duration(random.IntN(5000)) * time.Millisecond)
		}
		if res := c.Through(shuffled(c, random)[0], op.Set{Key: key, Value: fmt.Append(nil, i)}, op.Local, time.Second); res.Err == nil {
			seen = i
		} else {
			late[i] = true
		}
		id := shuffled(c, random)[0]
		res := c.Through(id, op.Get{Key: key}, op.Linearizable, time.Second)
		if res.Err == nil {
			got, _ := strconv.Atoi(string(res.Value))
			if got < seen && !late[got] {
				t.Fatalf("seed %d: %d through %s, after %d", seed, got, id, seen)
			}
			seen = got
			delete(late, got)
			answers++
		}
		time.Sleep(time.Duration(random.IntN(20)) * time.Millisecond)
	}
	if answers < 100 {
		t.Errorf("seed %d: %d answers: the test proves little", seed, answers)
	}
	if down != "" {
		c.Restart(down)
	}
}
