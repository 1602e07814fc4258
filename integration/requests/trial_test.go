package requests

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"testing"

	"github.com/ringraft/ringraft/integration/testkit/cluster"
	"github.com/ringraft/ringraft/integration/testkit/redis"
)

// attempts is how often a trial runs before a count is a fault. Snapshots and other work of the nodes can only add to a count, and
// they do not come back each time. A wrong reply, or a process beyond its memory, is a fault at once.
const attempts = 3

// trial is one sample in one scene and one form.
type trial struct {
	*catalog
	scene  scene
	sample sample
	form   form
	shape  shape
	front  *node // it gets the request
}

// outcome is what one request has done.
type outcome struct {
	shape         shape
	before, after census
	used          usage
	wasRefused    bool

	sentBytes    int
	replyBytes   int // at Redis
	elements     int // of the request and of that reply
	changedBytes int // by which the collections of Redis have grown or shrunk
	redisCPU     float64
}

func (o outcome) figures() string {
	return fmt.Sprintf("%.2f MiB allocated, %.2f s, %d keys evicted", o.used.allocated/mib, o.used.cpu, o.after.evictedSince(o.before))
}

// faults has the counts that were too high, by the name of their property.
type faults map[string]error

func (f faults) add(property string, fault error) {
	if fault != nil {
		f[property] = fault
	}
}

// recurringFaults returns the faults that all attempts have. A master that becomes a replica disconnects its clients, which can happen
// after a replay, or if its disk is slow. Then the attempts start again on a new cluster.
func (r *rig) recurringFaults(attempt func() (faults, error)) (faults, error) {
	recurring, err := faultsOfAll(attempt)
	if err == nil || r.demotions() == r.knownDemotions || r.checkMemory() != nil {
		return recurring, err
	}
	if _, isWrongReply := errors.AsType[wrongReply](err); isWrongReply {
		return recurring, err
	}
	if err := r.start(); err != nil {
		return nil, err
	}
	return faultsOfAll(attempt)
}

func faultsOfAll(attempt func() (faults, error)) (faults, error) {
	recurring, err := attempt()
	for range attempts - 1 {
		if err != nil || len(recurring) == 0 {
			break
		}
		var again faults
		again, err = attempt()
		maps.DeleteFunc(recurring, func(property string, _ error) bool { return again[property] == nil })
	}
	return recurring, err
}

// run reports whether the cluster can serve further trials.
func (tr trial) run(t *testing.T) (isUsable bool) {
	recurring, err := tr.rig.recurringFaults(func() (faults, error) { return tr.attempt(t) })
	if err == nil && tr.isReplayed() {
		if err = tr.rig.replay(tr.front); err != nil {
			err = fmt.Errorf("at the replay of %s: %w", tr.front.ID, err)
		}
	}
	for _, property := range slices.Sorted(maps.Keys(recurring)) {
		t.Errorf("%s: %v (%s)", property, recurring[property], tr.circumstances())
	}
	excess := tr.rig.checkMemory()
	if excess != nil {
		t.Errorf("memory: %v (%s)", excess, tr.circumstances())
	}
	_, isWrongReply := errors.AsType[wrongReply](err)
	if err != nil {
		t.Errorf("%v (%s)\n%s", err, tr.circumstances(), cluster.Tail(tr.front.Process.Log()))
	}
	return excess == nil && (err == nil || isWrongReply)
}

func (tr trial) circumstances() string {
	return fmt.Sprintf("%v at %s; %v", tr.shape, tr.front.ID, tr.rig.setup)
}

// wrongReply is a difference from Redis.
type wrongReply struct{ error }

// attempt sends the request on a tenth of the data, then on all of it, and then several times in a row.
func (tr trial) attempt(t *testing.T) (faults, error) {
	found := faults{}
	shapes := append(tr.shape.tenths(), tr.shape)
	if tr.sample.isAboutTheServer() {
		shapes = []shape{tr.shape}
	}
	var datasets []dataset
	for _, s := range shapes {
		datasets = append(datasets, tr.datasets(s)...)
	}
	if err := tr.prepare(datasets); err != nil {
		return nil, fmt.Errorf("creating the data: %w", err)
	}
	if tr.sample.mayWrite() {
		tr.rig.store.markChanged(datasets)
	}
	var outcomes []outcome
	for _, s := range shapes {
		o, err := tr.observe(s, found)
		if err != nil {
			return nil, err
		}
		if *figuresFlag {
			t.Logf("%v: %s", s, o.figures())
		}
		found.add("eviction", tr.checkEviction(o))
		outcomes = append(outcomes, o)
	}
	large := outcomes[len(outcomes)-1]
	for _, small := range outcomes[:len(outcomes)-1] {
		if !large.wasRefused {
			found.add("growth", tr.checkGrowth(small, large))
		}
	}
	fault, err := tr.checkBystander(tr.shape)
	found.add("bystander", fault)
	if len(found) > 0 {
		tr.rig.store.markChanged(datasets) // they may have been evicted
	}
	return found, errors.Join(err, tr.stopHotKeys())
}

// stopHotKeys ends the session that a sample has started. It would change later trials.
func (tr trial) stopHotKeys() error {
	if !tr.sample.uses("hotkeys|start") {
		return nil
	}
	tr.form = forms[0]
	_, err := tr.send([]command{{"HOTKEYS", "STOP"}})
	return err
}

// prepare creates the data, and removes what earlier trials have left.
func (tr trial) prepare(datasets []dataset) error {
	if tr.scene.huge && tr.sample.mayWrite() && tr.rig.has(fullCache) { // it may evict all that is older than the last ballast
		if err := tr.rig.store.provide(nil); err != nil {
			return err
		}
	}
	if _, err := tr.rig.topUp(); err != nil { // first, so that the data is younger than the keys that fill the cache
		return err
	}
	if err := tr.rig.store.provide(datasets); err != nil {
		return err
	}
	return tr.rig.store.run(command{"SET", bystanderKey, "0"}, command{"SET", turnKey, "0"})
}

// observe sends the request once, and compares its replies and effects with those of Redis.
func (tr trial) observe(s shape, found faults) (o outcome, err error) {
	o.shape = s
	commands, err := tr.commands(s)
	if err != nil {
		return o, err
	}
	var got []redis.Reply
	err = tr.meter(&o, func() (err error) {
		if got, err = tr.send(commands); err != nil {
			return fmt.Errorf("sending the request: %w", err)
		}
		return nil
	})
	if err != nil {
		return o, err
	}
	if err := tr.checkRefusal(s, got); err != nil {
		return o, err
	}
	want, err := tr.askRedis(commands, &o)
	if err != nil {
		return o, fmt.Errorf("asking Redis: %w", err)
	}
	isPastALimit := tr.isPastALimit(o, got)
	o.wasRefused = isPastALimit || !slices.ContainsFunc(got, func(r redis.Reply) bool { return !isError(r) })
	overload := slices.IndexFunc(got, isOverload)
	var fault error
	switch {
	case isPastALimit:
	case overload >= 0:
		found.add("replies", errors.New(got[overload].Line()))
	case !tr.hasOracle():
		fault = tr.checkSuccess(got)
	default:
		fault = tr.checkReplies(commands, got, want)
		if fault == nil && tr.sample.mayWrite() && !tr.sample.has("nondeterministic_output") {
			fault, err = tr.checkData(s)
		}
	}
	if fault != nil {
		return o, wrongReply{fmt.Errorf("replies: on %v: %w", s, fault)}
	}
	return o, err
}

// meter notes what a request costs until all replicas have applied it.
func (c *catalog) meter(o *outcome, send func() error) (err error) {
	err = c.rig.await(func() (err error) { // if only one of several groups has room, it gets few of the new keys
		o.before, err = c.rig.topUp()
		return err
	})
	if err != nil {
		return err
	}
	start, err := c.rig.readUsage()
	if err != nil {
		return err
	}
	if err := send(); err != nil {
		return err
	}
	if o.after, err = c.rig.settle(); err != nil {
		return err
	}
	end, err := c.rig.readUsage()
	o.used = end.minus(start).minus(c.overhead)
	return err
}

// askRedis sends the request to Redis, and notes its work.
func (tr trial) askRedis(commands []command, o *outcome) (want []redis.Reply, err error) {
	for _, c := range commands {
		for _, word := range c {
			o.sentBytes += len(word)
		}
		o.elements += len(c)
	}
	if !tr.hasOracle() {
		return nil, nil
	}
	sizeBefore, err1 := tr.redisCollectionBytes(o.shape)
	cpuBefore, err2 := tr.rig.redisCPU()
	want, err3 := tr.sendToRedis(commands)
	cpuAfter, err4 := tr.rig.redisCPU()
	sizeAfter, err5 := tr.redisCollectionBytes(o.shape)
	bytes, elements := measure(want)
	o.replyBytes = bytes
	o.elements += elements
	o.changedBytes = max(sizeAfter-sizeBefore, sizeBefore-sizeAfter)
	o.redisCPU = cpuAfter - cpuBefore
	return want, errors.Join(err1, err2, err3, err4, err5)
}

// mayBeCollection reports whether the keys are collections, or can become the copies of one.
func (tr trial) mayBeCollection(d dataset) bool {
	return isCollection(d.name) || d.name == "new" && slices.ContainsFunc(tr.sample.keys(), isCollection)
}

// redisCollectionBytes estimates the size of the collections that a write may change. Redis frees them element by element.
func (tr trial) redisCollectionBytes(s shape) (sum int, err error) {
	for _, d := range tr.datasets(s) {
		if !tr.sample.mayWrite() || !tr.mayBeCollection(d) {
			continue
		}
		replies, err := tr.rig.redis.must(command{"MEMORY", "USAGE", d.key(s.keys - 1), "SAMPLES", "0"})
		if err != nil {
			return 0, err
		}
		sum += max(0, replies[0].Number()) * s.keys
	}
	return sum, nil
}
