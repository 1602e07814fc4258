package requests

import (
	"fmt"
	"runtime"
	"slices"
	"testing"

	"github.com/ringraft/ringraft/integration/testkit/livecluster"
	"github.com/ringraft/ringraft/integration/testkit/short"
	"github.com/ringraft/ringraft/integration/testkit/suite"
)

// catalog is what all trials of a seed share.
type catalog struct {
	rig          *rig
	commandTable table
	redisTable   table
	samples      []sample
	room         room
	overhead     usage // of a measurement without a request
	batches      int   // how many the workflows have had
}

func TestEveryRequest(t *testing.T) {
	short.Skip(t)
	if runtime.GOOS != "linux" || suite.Race {
		t.Skip("the watchdog needs Linux, and nodes without the race detector")
	}
	if _, err := linearCommands(); err != nil {
		t.Fatal(err)
	}
	for _, seed := range seeds() {
		t.Run(fmt.Sprint("seed-", seed), func(t *testing.T) {
			t.Parallel()
			s, err := setupOf(seed)
			if err != nil {
				t.Fatal(err)
			}
			t.Log(s)
			runSeed(t, newRig(t, s))
		})
	}
}

func runSeed(t *testing.T, r *rig) {
	c, err := newCatalog(r)
	if err != nil {
		t.Fatal(err)
	}
	checkPaths(t, r)
	for _, tr := range c.trials() {
		runTrial(t, r, tr.name(), tr.run)
	}
	for _, tr := range c.workflowTrials() {
		runTrial(t, r, tr.name(), tr.run)
	}
	if err := r.replay(r.nodes[0]); err != nil {
		t.Fatalf("at the last replay: %v; %v", err, r.checkMemory())
	}
	state, err := r.settle()
	if err != nil {
		t.Fatal(err)
	}
	livecluster.WantEqualDigests(t, state.nodes)
}

// runTrial starts a new cluster after a trial that has left an unusable one.
func runTrial(t *testing.T, r *rig, name string, run func(*testing.T) (isUsable bool)) {
	isUsable := true
	t.Run(name, func(t *testing.T) { isUsable = run(t) })
	if isUsable {
		return
	}
	if err := r.start(); err != nil {
		t.Fatalf("starting a new cluster: %v", err)
	}
}

// newCatalog starts the cluster, and asks it what to try.
func newCatalog(r *rig) (c *catalog, err error) {
	c = &catalog{rig: r}
	if err := r.start(); err != nil {
		return nil, err
	}
	if c.commandTable, err = readTable(r.ours); err != nil {
		return nil, err
	}
	if c.redisTable, err = readTable(r.redis); err != nil {
		return nil, err
	}
	if c.samples, err = readSamples(c.commandTable); err != nil {
		return nil, err
	}
	c.room = room{node: r.memory * 45 / 100, group: r.memory * 45 / 100 / min(r.groupCount(), 4)}
	c.overhead, err = r.measureOverhead()
	return c, err
}

// trials returns those that the seed runs.
func (c *catalog) trials() (trials []trial) {
	for _, s := range c.samples {
		trials = append(trials, shareOf(c.rig.seed, c.trialsOf(s))...)
	}
	return trials
}

// trialsOf returns all trials of a sample.
func (c *catalog) trialsOf(s sample) (trials []trial) {
	for _, sc := range scenes {
		if !sc.suits(s) {
			continue
		}
		size := sc.draw(dice(c.rig.seed, sc.name, s.name), s, c.room)
		for _, f := range forms {
			tr := trial{catalog: c, scene: sc, sample: s, form: f, shape: size}
			if tr.isPossible() {
				trials = append(trials, tr.placed())
			}
		}
	}
	return trials
}

func (tr trial) name() string { return tr.scene.name + "/" + tr.sample.name + "/" + tr.form.name }

func (tr trial) isPossible() bool {
	needsManyCommands := tr.scene.spread == manyKeys && !tr.sample.usesAllKeys()
	if tr.form.native != nil && tr.scene.spread == keyList {
		return false
	}
	return tr.form.accepts(tr.sample) && !(tr.form.single && needsManyCommands)
}

// placed chooses the node that gets the request.
func (tr trial) placed() trial {
	nodes := slices.Clone(tr.rig.nodes)
	if tr.scene.huge { // see docs/reference/witness.md: it has no memory to lend
		nodes = slices.DeleteFunc(nodes, func(n *node) bool { return n.isWitness })
	}
	tr.front = pick(dice(tr.rig.seed, tr.name(), "front"), nodes...)
	if tr.form.name == "script" && tr.scene.spread == keyList {
		tr.shape.keys = min(tr.shape.keys, maxScriptKeys)
	}
	return tr
}
