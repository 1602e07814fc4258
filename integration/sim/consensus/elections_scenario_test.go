package consensus

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/scenario"
	"github.com/ringraft/ringraft/integration/testkit/short"
	"github.com/ringraft/ringraft/integration/testkit/simcluster"
	"github.com/ringraft/ringraft/integration/testkit/workload"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/shard"
)

// TestSimElectionScenarios runs testdata/elections in fake time: nodes die, fall silent and
// come back, and it is told who leads. See election.do for the commands.
func TestSimElectionScenarios(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	scenario.Each(t, "testdata/elections/*.txt", func(t *testing.T, path string) {
		t.Parallel()
		simcluster.InFakeTime(t, func(t *testing.T) {
			e := &election{t: t}
			scenario.Run(t, path, e.do)
		})
	})
}

// election is the cluster of a scenario.
type election struct {
	t *testing.T
	*simcluster.Cluster
	before map[uint64]uint64 // each group's term when leaders were last told
	dead   map[string]func() // wait until nothing is left of a process
}

func (e *election) do(command string) string {
	w := scenario.Words(strings.Fields(command))
	switch w.Next() {
	case "cluster": // nodes=N groups=N replicas=N heartbeat=D: a new one, a minute after it has formed
		if e.Cluster != nil {
			e.end()
		}
		e.form(w)
		return e.leaders()
	case "leaders": // of all groups
		return e.leaders()
	case "wait": // DURATION
		time.Sleep(scenario.Duration(e.t, w.Next()))
	case "kill": // NODE…
		for _, id := range w {
			e.dead[id] = e.Die(id)
		}
	case "stop": // NODE: it hands over first
		if err := e.Nodes[w[0]].Node.Shutdown().Drain(e.t.Context()); err != nil {
			e.t.Fatal(err)
		}
		time.Sleep(atOnce) // all have heard of the new leaders
		e.Halt(w[0])
	case "start": // NODE
		e.bury(w[0])
		e.Restart(w[0])
	case "isolate": // NODE: nothing reaches it or comes from it
		e.Fabric.Isolate(w[0])
	case "mute": // NODE: it hears the others, but they do not hear it
		for _, other := range e.Without(w[0]) {
			e.Fabric.CutOneWay(w[0], other)
		}
	case "cut": // NODE NODE
		e.Fabric.Cut(w[0], w[1])
	case "heal":
		e.Fabric.HealAll()
	case "write": // GROUP NODE: asks this node
		group, id := uint64(scenario.Int(e.t, w.Next())), w.Next()
		return doneOrWhy(e.At(id, op.Set{Key: workload.KeyOf(e.ClusterMap(), group), Value: []byte("v")}, op.Local))
	case "write-all": // to all groups, also the meta group, by whichever node takes it
		said := []string{"meta group: " + doneOrWhy(e.tryOnce(clusterop.SetConfig{Name: "max-bytes", Value: "9MiB"}))}
		for _, g := range e.ClusterMap().Groups {
			said = append(said, fmt.Sprintf("group %d: %s", g.ID, doneOrWhy(e.tryOnce(op.Set{Key: workload.KeyOf(e.ClusterMap(), g.ID)}))))
		}
		return strings.Join(said, "\n")
	default:
		e.t.Fatalf("there is no command %q", command)
	}
	return ""
}

func (e *election) tryOnce(o op.Op) op.Result {
	res, err := e.Try(o, op.Local)
	if err != nil {
		return op.Fail(&op.Error{Message: err.Error()})
	}
	return res
}

func doneOrWhy(res op.Result) string {
	if res.Err != nil {
		return res.Err.Error()
	}
	return "done"
}

func (e *election) form(w scenario.Words) {
	number := func(name string) int { return int(scenario.Int(e.t, w.Option(name))) }
	replicas, heartbeat := number("replicas"), scenario.Duration(e.t, w.Option("heartbeat"))
	c := simcluster.NewUnformed(e.t, number("nodes"), number("groups"))
	c.Tune = func(cfg *shard.Config) { cfg.Replicas, cfg.Heartbeat = replicas, heartbeat }
	c.Form()
	time.Sleep(time.Minute) // leaders are the preferred ones
	e.Cluster, e.before, e.dead = c, nil, map[string]func(){}
	e.t.Cleanup(e.end)
}

// end waits for all that is left of the cluster.
func (e *election) end() {
	for id := range e.dead {
		e.bury(id)
	}
	e.Stop()
}

func (e *election) bury(id string) {
	if wait := e.dead[id]; wait != nil {
		wait()
		delete(e.dead, id)
	}
}

// leaders tells who leads each group, and which groups have a new term since the last time.
func (e *election) leaders() string {
	led, terms := map[uint64]string{}, map[uint64]uint64{}
	for _, m := range e.Init {
		if e.Nodes[m.ID].Node == nil {
			continue
		}
		for _, r := range e.StatusOf(m.ID).Replicas {
			if r.Role == "leader" && r.Term >= terms[r.Group] {
				led[r.Group] = m.ID
			} else if r.Term > terms[r.Group] {
				delete(led, r.Group)
			}
			terms[r.Group] = max(terms[r.Group], r.Term)
		}
	}
	var b strings.Builder
	for _, group := range slices.Sorted(maps.Keys(terms)) {
		if group == 0 {
			continue // the meta group has no preferred leader: chance decides
		}
		fmt.Fprintf(&b, "group %d: %s", group, cmp.Or(led[group], "nobody"))
		if e.before != nil && terms[group] != e.before[group] && led[group] != "" {
			fmt.Fprintf(&b, ", elected")
		}
		b.WriteByte('\n')
	}
	e.before = terms
	return b.String()
}
