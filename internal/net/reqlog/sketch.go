package reqlog

import (
	"cmp"
	"hash/maphash"
	"math"
	"slices"

	"github.com/ringraft/ringraft/internal/sys/reuse"
)

// counted is how many keys a [Sketch] counts. A key that gets more than 1/256 of all requests is always among them.
const counted = 256

// Sketch counts what the most frequent keys get: requests, or bytes. It is the algorithm "space-saving" of Metwally, Agrawal and El Abbadi (2005).
// The zero value is empty.
type Sketch struct {
	total  uint64 // of all keys
	used   int    // how many of the places are used
	places [counted]place
	chains [2 * counted]int16 // by hash: 1 + the first place of a chain; 0: none
	floor  uint64             // no key has a lower count
	hand   int                // where the last key was replaced
}

// place has a key that is counted.
type place struct {
	key    []byte
	count  uint64
	excess uint64 // by how much the count may be too high
	hash   uint64
	next   int16 // in the chain, as in Sketch.chains
}

// sure returns how much the key has had at least.
func (p *place) sure() uint64 { return p.count - p.excess }

var sketchSeed = maphash.MakeSeed()

// Add counts n more for a key.
func (s *Sketch) Add(key []byte, n uint64) {
	hash := maphash.Bytes(sketchSeed, key)
	s.total += n
	first := &s.chains[hash%uint64(len(s.chains))]
	for i := *first; i != 0; i = s.places[i-1].next {
		if p := &s.places[i-1]; p.hash == hash && string(p.key) == string(key) {
			p.count += n
			return
		}
	}
	i := s.used
	if i < counted {
		s.used++
		s.places[i].count = 0
	} else {
		i = s.least()
		s.unchain(i)
	}
	p := &s.places[i]
	*p = place{key: reuse.Replace(p.key, key), count: p.count + n, excess: p.count, hash: hash, next: *first}
	*first = int16(i + 1)
}

// least returns the place of a key that is counted least. Another one takes it over, with its count.
func (s *Sketch) least() int {
	for range counted {
		s.hand = (s.hand + 1) % counted
		if s.places[s.hand].count <= s.floor {
			return s.hand
		}
	}
	s.floor = math.MaxUint64
	for i := range s.places {
		if n := s.places[i].count; n < s.floor {
			s.floor, s.hand = n, i
		}
	}
	return s.hand
}

func (s *Sketch) unchain(i int) {
	at := &s.chains[s.places[i].hash%uint64(len(s.chains))]
	for int(*at) != i+1 {
		at = &s.places[*at-1].next
	}
	*at = s.places[i].next
}

// Total returns how much all keys have had.
func (s *Sketch) Total() uint64 { return s.total }

// Count is how much a key has had at least.
type Count struct {
	Key   []byte
	Count uint64
}

// Top returns the n keys that have had most, in order.
func (s *Sketch) Top(n int) (top []Count) {
	for i := range s.places[:s.used] {
		if p := &s.places[i]; p.sure() > 0 {
			top = append(top, Count{slices.Clone(p.key), p.sure()})
		}
	}
	slices.SortFunc(top, func(a, b Count) int { return cmp.Or(cmp.Compare(b.Count, a.Count), slices.Compare(a.Key, b.Key)) })
	return top[:min(len(top), n)]
}

func (s *Sketch) reset() {
	s.total, s.used, s.floor = 0, 0, 0
	clear(s.chains[:])
}
