package workload

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/integration/testkit/cachevalue"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/txnop"
)

const (
	// Each client has cachedTags hash tags of cachedKeys keys, and writes all keys of a tag at once.
	cachedTags, cachedKeys = 16, 100
	cachedLength           = 550
	// modelTime is after how long the values look different, so that the cluster learns another dictionary.
	modelTime = 6 * time.Second
)

// cachedValues are strings that shrink well. A key shows its last acknowledged value, or one with an unknown outcome.
type cachedValues struct {
	Violations
	mu   sync.Mutex
	tags map[string]*cachedTag
	last uint64 // generation
}

// cachedTag belongs to one client.
type cachedTag struct {
	name         string
	acknowledged *generation
	unknown      []generation
}

// generation stands for the values of one write.
type generation struct {
	model  cachevalue.Model
	number uint64
}

func (g generation) value(key int) []byte {
	return g.model.Value(g.number*cachedKeys+uint64(key), cachedLength)
}

// CachedValues returns a workload for clusters with compression.
func CachedValues() Crowd { return Crowd{&cachedValues{tags: map[string]*cachedTag{}}, 2} }

func (t *cachedTag) key(i int) []byte { return fmt.Appendf(nil, "{%s}%d", t.name, i) }

func (w *cachedValues) tag(who, number int) *cachedTag {
	w.mu.Lock()
	defer w.mu.Unlock()
	name := fmt.Sprintf("cached-%d-%d", who, number%cachedTags)
	if w.tags[name] == nil {
		w.tags[name] = &cachedTag{name: name}
	}
	return w.tags[name]
}

func (w *cachedValues) nextGeneration() generation {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.last++
	return generation{cachevalue.Model(time.Now().UnixNano() / int64(modelTime)), w.last}
}

func (w *cachedValues) Step(a Caller, who int, random *rand.Rand) {
	first := random.IntN(cachedTags)
	tags := []*cachedTag{w.tag(who, first), w.tag(who, first+1)}[:1+random.IntN(2)] // two may be in different groups
	w.write(a, tags)

	read, key := w.tag(who, random.IntN(cachedTags)), random.IntN(cachedKeys)
	res, out := a.Do(op.Get{Key: read.key(key)}, client.Linearizable)
	if out == Done {
		w.check(read, key, res)
	}
}

func (w *cachedValues) write(a Caller, tags []*cachedTag) {
	g := w.nextGeneration()
	var o txnop.Txn
	for _, t := range tags {
		for i := range cachedKeys {
			o.Then = append(o.Then, op.Set{Key: t.key(i), Value: g.value(i)})
		}
	}
	_, out := a.Do(o, client.Local)
	for _, t := range tags {
		switch out {
		case Done:
			t.acknowledged = &g
		case Unknown:
			t.unknown = append(t.unknown, g)
		}
	}
}

func (w *cachedValues) check(t *cachedTag, key int, res op.Result) {
	shown := func(g generation) bool { return bytes.Equal(res.Value, g.value(key)) }
	switch {
	case t.acknowledged == nil && !res.Found:
	case t.acknowledged != nil && shown(*t.acknowledged):
	case slices.ContainsFunc(t.unknown, shown):
	default:
		w.Report("%s is %.80q; acknowledged was %v, and unknown are %v", t.key(key), res.Value, t.acknowledged, t.unknown)
	}
}

func (w *cachedValues) Settle(a Caller) {
	for _, t := range w.tags {
		for key := 0; key < cachedKeys; key += 11 {
			res, answered := w.settledRead(a, op.Get{Key: t.key(key)})
			if answered {
				w.check(t, key, res)
			}
		}
	}
}
