package requests

import (
	"fmt"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/internal/testkit/redis"
	"github.com/ringraft/ringraft/internal/testkit/short"
	"github.com/ringraft/ringraft/internal/testkit/suite"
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
		t.Run(w.String(), func(t *testing.T) { w.check(t, r) })
	}
}

func (w largeWrite) check(t *testing.T, r *rig) {
	before, err := r.topUp()
	if err != nil {
		t.Fatal(err)
	}
	replies, err := w.send(r)
	if err != nil {
		t.Fatalf("%v; %v", err, r.checkMemory())
	}
	after, err := r.settle()
	if err != nil {
		t.Fatalf("%v; %v", err, r.checkMemory())
	}
	removal := command{"DEL"} // so that only ballast is ever evicted
	for i := range w.count {
		removal = append(removal, w.key(i))
	}
	removed, err := r.ours.must(removal)
	if err != nil {
		t.Fatal(err)
	}
	allowed := before.capacity() / 50
	refusal := slices.IndexFunc(replies, isError)
	switch {
	case w.works && refusal >= 0:
		t.Errorf("got %s, want no error", replies[refusal].Line())
	case w.works:
		allowed += w.count * (w.size + elementOverhead) * 3 / 2
	case refusal < 0 || !namesALimit(replies[refusal]):
		t.Errorf("got %s, want an error that names the limit", replies[len(replies)-1].Line())
	}
	if keys := removed[0].Number(); keys != w.storedKeys() {
		t.Errorf("it has stored %d keys, want %d", keys, w.storedKeys())
	}
	if evicted := after.evictedSince(before) * ballastSize; evicted > allowed {
		t.Errorf("it evicts %d MiB, want at most %d", evicted/mib, allowed/mib)
	}
	if err := r.checkMemory(); err != nil {
		t.Fatal(err)
	}
}
