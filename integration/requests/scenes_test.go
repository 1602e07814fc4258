package requests

import (
	"fmt"
	"math/rand/v2"
	"slices"

	"github.com/ringraft/ringraft/integration/testkit/suite"
)

// spread is how a request uses keys.
type spread int

const (
	oneKey   spread = iota // all its commands have the same keys
	manyKeys               // each command has its own keys
	keyList                // one command has all keys
)

// scene is a kind of data, and a way to use it.
type scene struct {
	name     string
	spread   spread
	huge     bool // the data fills a good part of the memory
	mistyped bool // the keys have another type than the command wants
}

var scenes = []scene{
	{name: "one", spread: oneKey},
	{name: "many", spread: manyKeys},
	{name: "wide", spread: keyList},
	{name: "mistyped", spread: manyKeys, mistyped: true},
	{name: "huge-one", spread: oneKey, huge: true},
	{name: "huge-many", spread: manyKeys, huge: true},
	{name: "huge-wide", spread: keyList, huge: true},
}

// suits reports whether the sample can run in the scene, and does there what it does in no other.
func (sc scene) suits(s sample) bool {
	switch {
	case s.isAboutTheServer():
		return sc.name == "one"
	case s.usesAllKeys():
		return sc.spread == manyKeys && !sc.mistyped
	case sc.mistyped:
		return slices.ContainsFunc(s.keys(), isCollection) && !s.has("@keyspace")
	case sc.spread == keyList:
		_, found := s.described[0].keyList()
		return found && len(s.commands) == 1
	}
	return true
}

// shape is the size of the data of one kind.
type shape struct {
	keys     int
	elements int // of each collection, or 1
	size     int // bytes of a string, an element or an argument
}

func (s shape) String() string { return fmt.Sprintf("%dx%dx%d", s.keys, s.elements, s.size) }

func (s shape) bytes() int { return s.keys * s.elements * s.size }

const (
	// fewElements is enough for all pops of a trial on many keys.
	fewElements = 20
	// elementOverhead is what the limits of commands add to the size of an element.
	elementOverhead = 100
	// storedOverhead is about what a stored element takes beside its own bytes.
	storedOverhead = 40
)

// room is how many bytes a cluster can store.
type room struct{ node, group int }

// draw chooses the size of the data.
func (sc scene) draw(random *rand.Rand, s sample, r room) shape {
	collections := 0
	for _, name := range s.keys() {
		if isCollection(name) && !sc.mistyped {
			collections++
		}
	}
	parts := max(1, len(s.keys()))
	if s.uses("xreadgroup") && sc.huge {
		parts = 6 // the entries, two indexes of the pending ones, and the kept reply
	}
	copies := 1
	if sc.huge && (slices.Contains(s.keys(), "zset") || slices.Contains(s.keys(), "geo")) {
		copies = 2 // each member is stored twice
	}
	switch {
	case sc.spread == oneKey && collections == 0:
		if s.uses("append") {
			parts = 3 // the string, and two arguments
		}
		return shape{1, 1, min(sc.drawString(random), r.group*6/10/parts)}
	case sc.spread == oneKey:
		return sc.drawCollection(random, r.group/2/parts, copies)
	case collections == 0:
		return sc.drawStrings(random, r.node/3/parts)
	case sc.spread == keyList && sc.huge:
		return shape{7, min(r.node/3/parts/7, r.group/8) / (16 + elementOverhead), 16}
	}
	return sc.drawCollections(random, r.node/3/parts/copies)
}

func (sc scene) drawString(random *rand.Rand) int {
	if sc.huge {
		return pick(random, 4*mib, 9*mib, 15*mib, suite.OrLong(15*mib, 20*mib))
	}
	return pick(random, 1000, 12_000, 100_000, mib)
}

func (sc scene) drawCollection(random *rand.Rand, bytes, copies int) shape {
	if !sc.huge {
		size := pick(random, 100, 1000)
		return shape{1, 500 * kib / (size + elementOverhead), size}
	}
	size := pick(random, 16, 16, 100, 12_000, min(mib, bytes/200))
	return shape{1, min(bytes/(copies*size+storedOverhead), suite.OrLong(100_000, 1_000_000)), size}
}

func (sc scene) drawStrings(random *rand.Rand, bytes int) shape {
	if !sc.huge {
		size := pick(random, 4000, 12_000, 12_000, 100_000)
		return shape{min(1500*kib/size, 200), 1, size}
	}
	size := pick(random, 12_000, 14_000)
	if *suite.LongFlag {
		size = pick(random, 100, 1000, 12_000, 14_000, 100_000, mib)
	}
	return shape{min(bytes/size, 50_000), 1, size}
}

func (sc scene) drawCollections(random *rand.Rand, bytes int) shape {
	if !sc.huge {
		return shape{50, fewElements, pick(random, 100, 1000)}
	}
	size := pick(random, 100, 1000, 12_000)
	return shape{min(bytes/fewElements/(size+elementOverhead), suite.OrLong(2000, 20_000)), fewElements, size}
}

// tenths returns shapes with a tenth of the data: smaller keys, and fewer keys.
func (s shape) tenths() []shape {
	smaller := shape{s.keys, s.elements, s.size / 10}
	if s.elements >= 10*fewElements {
		smaller = shape{s.keys, s.elements / 10, s.size}
	}
	if s.keys < 10 {
		return []shape{smaller}
	}
	return []shape{smaller, {s.keys / 10, s.elements, s.size}}
}
