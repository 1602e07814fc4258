package requests

// Redis has no counterpart of locks, queues, outboxes, sagas, watches and loads. So these have workflows instead of samples. A workflow
// takes some items through its steps, and compares what comes back with what it has put in. Each step is measured like a request.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/integration/testkit/suite"
)

// workflow is the life of some items. Its last steps remove them, if the product can.
type workflow struct {
	name   string
	steps  []step
	limits shape // the most items, and the most bytes of each. 0 is no limit
	// isEvictable says that a full group keeps the items only within a quarter of its limit. See docs/native/outbox.md, "Limits".
	isEvictable bool
}

// The events of outboxes cannot be removed, so that workflow is the last.
var workflows = []workflow{
	jobsWorkflow, queuesWorkflow, sagasWorkflow, locksWorkflow, semaphoreWorkflow, reservationsWorkflow, idempotencyWorkflow,
	watchWorkflow, loadsWorkflow, outboxWorkflow,
}

// step does one thing with all items.
type step struct {
	name   string
	covers string // see coverage_test.go
	stores bool   // it sends the items' bytes to be stored
	// isQuadratic is for a step whose cost grows with the square of the items. Only a documented cost may have it.
	isQuadratic bool

	viaGo   func(*batch) error
	viaHTTP func(*batch) error // nil: both forms use the Go client
}

const (
	goForm   = "go"
	httpForm = "http"
)

// workflowTrial is one workflow in one scene and one form.
type workflowTrial struct {
	*catalog
	workflow workflow
	scene    string
	form     string
	shape    shape
	front    *node // it gets the HTTP requests, and replays its log
}

// workflowTrials returns those that the seed runs. A short round has each workflow once in each form, and a long round has all trials.
func (c *catalog) workflowTrials() (share []workflowTrial) {
	round := (c.rig.seed - 1) / seedsPerRound()
	for _, w := range workflows {
		random := dice(round, w.name, "trials")
		scenes := []string{"many", "large"}
		random.Shuffle(len(scenes), func(i, j int) { scenes[i], scenes[j] = scenes[j], scenes[i] })
		trials := []workflowTrial{c.newWorkflowTrial(w, scenes[0], goForm), c.newWorkflowTrial(w, scenes[1], httpForm)}
		if *suite.LongFlag || *everyFlag {
			trials = append(trials, c.newWorkflowTrial(w, scenes[1], goForm), c.newWorkflowTrial(w, scenes[0], httpForm))
		}
		first := random.Uint64N(seedsPerRound())
		for i, tr := range trials {
			isSeedsTurn := (first+uint64(i))%seedsPerRound() == (c.rig.seed-1)%seedsPerRound()
			if tr.isPossible() && (isSeedsTurn || *everyFlag) {
				share = append(share, tr)
			}
		}
	}
	return share
}

func (c *catalog) newWorkflowTrial(w workflow, scene, form string) workflowTrial {
	tr := workflowTrial{catalog: c, workflow: w, scene: scene, form: form}
	random := dice(c.rig.seed, tr.name())
	tr.shape = tr.drawShape(random)
	dataNodes := slices.DeleteFunc(slices.Clone(c.rig.nodes), func(n *node) bool { return n.isWitness }) // a witness has no memory to lend
	tr.front = pick(random, dataNodes...)
	return tr
}

func (tr workflowTrial) isPossible() bool {
	return tr.form == goForm || slices.ContainsFunc(tr.workflow.steps, func(st step) bool { return st.viaHTTP != nil })
}

// drawShape chooses how many items there are, and their size. In the long form, they take up to half of a group.
func (tr workflowTrial) drawShape(random *rand.Rand) shape {
	size := pick(random, 100, 1000)
	count := suite.OrLong(100, 10_000)
	if tr.scene == "large" {
		size = pick(random, 12_000, 100_000, mib, mib)
		count = suite.OrLong(20, 2000)
	}
	bytes := suite.OrLong(2*mib, tr.room.group/2)
	if tr.workflow.isEvictable {
		bytes = min(bytes, tr.room.group/8)
	}
	limits := tr.workflow.limits
	size = min(size, cmp.Or(limits.size, size))
	return shape{min(count, cmp.Or(limits.keys, count), bytes/size), 1, size}
}

func (tr workflowTrial) name() string { return tr.scene + "/" + tr.workflow.name + "/" + tr.form }

// run reports whether the cluster can serve further trials.
func (tr workflowTrial) run(t *testing.T) (isUsable bool) {
	recurring, err := tr.rig.recurringFaults(func() (faults, error) { return tr.attempt(t) })
	if err == nil && *suite.LongFlag { // in the short form, the seed's last replay follows the workflows
		if err = tr.rig.replay(tr.front); err != nil {
			err = fmt.Errorf("at the replay: %w", err)
		}
	}
	circumstances := fmt.Sprintf("%v at %s; %v", tr.shape, tr.front.ID, tr.rig.setup)
	for _, property := range slices.Sorted(maps.Keys(recurring)) {
		t.Errorf("%s: %v (%s)", property, recurring[property], circumstances)
	}
	excess := tr.rig.checkMemory()
	if excess != nil {
		t.Errorf("memory: %v (%s)", excess, circumstances)
	}
	if err != nil {
		t.Errorf("%v (%s)", err, circumstances)
	}
	return excess == nil && err == nil
}

// attempt treats an error that a busy machine can cause like a count: it is a fault only if each attempt gets one.
func (tr workflowTrial) attempt(t *testing.T) (faults, error) {
	found := faults{}
	err := tr.checkProperties(t, found)
	isOverload := errors.Is(err, client.ErrUnavailable) || errors.Is(err, client.ErrUnknownOutcome)
	if !isOverload || tr.rig.checkMemory() != nil {
		return found, err
	}
	t.Logf("starting a new cluster, since the items are left over after: %v", err)
	found.add("results", err)
	return found, tr.rig.start()
}

// tenths returns shapes with a tenth of the data. The short form has only one: fewer items of many, and smaller ones of large.
func (tr workflowTrial) tenths() []shape {
	both := tr.shape.tenths()
	switch {
	case *suite.LongFlag:
		return both
	case tr.scene == "large":
		return both[:1]
	}
	return both[1:]
}

// checkProperties runs the workflow on a tenth of the data, then on all of it, and then beside a small write.
func (tr workflowTrial) checkProperties(t *testing.T, found faults) error {
	var passes []map[string]outcome
	for _, s := range append(tr.tenths(), tr.shape) {
		outcomes, err := tr.observe(t, s)
		if err != nil {
			return err
		}
		passes = append(passes, outcomes)
	}
	for _, st := range tr.workflow.steps {
		large, isMeasured := passes[len(passes)-1][st.name]
		if !isMeasured {
			continue
		}
		request := tr.counterpart(st)
		for _, pass := range passes {
			o := pass[st.name]
			found.add("eviction in "+st.name, request.checkEviction(o))
			mustBeLinear := o.shape.size < large.shape.size || o.shape.keys < large.shape.keys && !st.isQuadratic
			if mustBeLinear {
				found.add("growth in "+st.name, request.checkGrowth(o, large))
			}
		}
	}
	return tr.checkBystander(found)
}

// checkBystander takes new items through all steps beside a small write.
func (tr workflowTrial) checkBystander(found faults) error {
	beside, err := tr.rig.dialAs(tr.front, tenantUser, tr.rig.database())
	if err != nil {
		return err
	}
	bystander := startBystander(beside)
	b := tr.newBatch(tr.shape)
	for _, st := range tr.workflow.steps {
		if err = tr.take(st, b); err != nil {
			break
		}
	}
	found.add("bystander", bystander.end())
	return err
}

// counterpart returns the trial whose bounds apply to a step: that of a SET or a GET of the items.
func (tr workflowTrial) counterpart(st step) trial {
	text := "GET string"
	if st.stores {
		text = "SET string $value"
	}
	return trial{catalog: tr.catalog, sample: parseSample(text, tr.commandTable)}
}

// observe takes new items through all steps, and returns the outcomes of those that use the trial's form, by their names.
func (tr workflowTrial) observe(t *testing.T, s shape) (map[string]outcome, error) {
	outcomes := map[string]outcome{}
	b := tr.newBatch(s)
	for _, st := range tr.workflow.steps {
		if tr.form == httpForm && st.viaHTTP == nil {
			if err := tr.take(st, b); err != nil {
				return nil, err
			}
			continue
		}
		o := outcome{shape: s, sentBytes: s.bytes()}
		if err := tr.meter(&o, func() error { return tr.take(st, b) }); err != nil {
			return nil, err
		}
		if !st.stores {
			o.after = o.after.withSessionsOf(o.before)
		}
		if *figuresFlag {
			t.Logf("%s on %v: %v", st.name, s, o.figures())
		}
		outcomes[st.name] = o
	}
	return outcomes, nil
}

// stepTimeout ends a step that waits for something in vain. It is long, since a step has thousands of requests.
const stepTimeout = 5 * suite.Timeout

// lease outlasts each workflow.
const lease = 24 * time.Hour

func (tr workflowTrial) take(st step, b *batch) error {
	ctx, cancel := context.WithTimeout(context.Background(), stepTimeout)
	defer cancel()
	b.ctx = ctx
	call := st.viaGo
	if tr.form == httpForm && st.viaHTTP != nil {
		call = st.viaHTTP
	}
	if err := call(b); err != nil {
		return fmt.Errorf("results in %s, on %v: %w", st.name, b.shape, err)
	}
	return nil
}
