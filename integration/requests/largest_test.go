package requests

import (
	"errors"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/integration/testkit/redis"
	"github.com/ringraft/ringraft/integration/testkit/short"
	"github.com/ringraft/ringraft/integration/testkit/suite"
)

// largeWrite is a request that stores count values.
type largeWrite struct {
	form        string
	count, size int
	works       bool // otherwise it is past the node's memory
}

func (w largeWrite) String() string { return fmt.Sprintf("%s-%dx%d", w.form, w.count, w.size) }

func (w largeWrite) key(i int) string { return fmt.Sprint(w.prefix(), i) }

func (w largeWrite) prefix() string { return fmt.Sprint(keyPrefix, "new:", w, ":") }

func (w largeWrite) storedKeys() int {
	switch {
	case !w.works:
		return 0
	case w.form == "rpush":
		return 1
	}
	return w.count
}

func (w largeWrite) send(r *rig) ([]redis.Reply, error) {
	native := map[string]func(*rig, *node, []operation) ([]redis.Reply, error){"go": goTxn, "http": httpTxn}[w.form]
	if native == nil {
		return r.ours.pipeline(w.commands()...)
	}
	value := strings.Repeat("v", w.size)
	var operations []operation
	for i := range w.count {
		operations = append(operations, operation{verb: setVerb, key: w.key(i), value: value})
	}
	return native(r, r.nodes[0], operations)
}

func (w largeWrite) commands() []command {
	value := noise()[:w.size]
	sets := []command{{"MULTI"}}
	mset := command{"MSET"}
	push := command{"RPUSH", w.key(0)}
	for i := range w.count {
		sets = append(sets, command{"SET", w.key(i), value})
		mset = append(mset, w.key(i), value)
		push = append(push, value)
	}
	const script = "for i = 0, ARGV[2] - 1 do redis.call('set', ARGV[1] .. i, ARGV[3] .. i) end"
	return map[string][]command{
		"multi":  append(sets, command{"EXEC"}),
		"mset":   {mset},
		"rpush":  {push},
		"script": {{"EVAL", script, "0", w.prefix(), fmt.Sprint(w.count), value}},
	}[w.form]
}

func TestTheLargestWritesEvictWhatTheyStoreOrNothing(t *testing.T) {
	short.Skip(t)
	if runtime.GOOS != "linux" || suite.Race {
		t.Skip("the watchdog needs Linux, and nodes without the race detector")
	}
	r := newRig(t, setup{features: []feature{fullCache, cacheMode}, memory: 256 * mib})
	if err := r.start(); err != nil {
		t.Fatal(err)
	}
	for _, w := range []largeWrite{
		{"multi", 3500, 10_000, true},
		{"multi", 6000, 10_000, false},
		{"multi", 3000, 30_000, false},
		{"multi", 100_000, 100, false},
		{"mset", 40, mib, true},
		{"mset", 60, mib, false},
		{"mset", 9000, 10_000, false},
		{"rpush", 2000, 10_000, true},
		{"rpush", 5000, 10_000, false},
		{"script", 9000, 10_000, false},
		{"go", 40, mib, true},
		{"go", 60, mib, false},
		{"go", 60_000, 100, true},
		{"go", 150_000, 100, false},
		{"http", 18, mib, true},
		{"http", 40, mib, false},
		{"http", 40_000, 100, true},
		{"http", 150_000, 100, false},
	} {
		t.Run(w.String(), func(t *testing.T) {
			recurring, err := r.recurringFaults(func() (faults, error) { return w.attempt(r) })
			if err := errors.Join(err, recurring["eviction"], r.checkMemory()); err != nil {
				t.Error(err)
			}
		})
	}
}

func (w largeWrite) attempt(r *rig) (faults, error) {
	before, err := r.topUp()
	if err != nil {
		return nil, err
	}
	replies, err := w.send(r)
	if err != nil {
		return nil, err
	}
	after, err := r.settle()
	if err != nil {
		return nil, err
	}
	removal := command{"DEL"} // so that only ballast is ever evicted
	for i := range w.count {
		removal = append(removal, w.key(i))
	}
	removed, err := r.ours.must(removal)
	if err != nil {
		return nil, err
	}
	if err := w.checkOutcome(replies, removed[0].Number()); err != nil {
		return nil, wrongReply{err}
	}
	allowed := before.capacity() / 50
	if w.works {
		allowed += w.count * (w.size + elementOverhead) * 3 / 2
	}
	if evicted := after.evictedSince(before) * ballastSize; evicted > allowed {
		return faults{"eviction": fmt.Errorf("it evicts %d MiB, want at most %d", evicted/mib, allowed/mib)}, nil
	}
	return nil, nil
}

func (w largeWrite) checkOutcome(replies []redis.Reply, storedKeys int) error {
	refusal := slices.IndexFunc(replies, isError)
	switch {
	case w.works && refusal >= 0:
		return fmt.Errorf("got %s, want no error", replies[refusal].Line())
	case !w.works && (refusal < 0 || !namesALimit(replies[refusal])):
		return fmt.Errorf("got %s, want an error that names the limit", replies[len(replies)-1].Line())
	case storedKeys != w.storedKeys():
		return fmt.Errorf("it has stored %d keys, want %d", storedKeys, w.storedKeys())
	}
	return nil
}
