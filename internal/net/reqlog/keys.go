package reqlog

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/internal/sys/reuse"
)

const (
	// readEvery is how many reads of a connection there are for each that is counted, on average.
	readEvery = 64
	// writeEvery is the same for writes, which are fewer and cost more.
	writeEvery = 16
	// window is how long requests are counted together.
	window = time.Second
	// mostHot is how many keys [Log.HotKeys] returns at most.
	mostHot = 64
	// A key is hot if it gets this part of the reads or writes, and enough samples that it is no accident.
	hotPart    = 0.01
	hotSamples = 8
	// A node has too many requests for a key if it gets more than half of them, and so many per second. That is told for a while, so that the
	// cluster's state does not change each second.
	burningRate = 10_000
	burningTime = 20 * time.Second
)

// keys counts which keys the clients read and write most, from samples.
type keys struct {
	begun  time.Time
	spread atomic.Pointer[keySet] // those whose reads are spread; nil: none

	mu      sync.Mutex
	window  time.Duration // the start of the running window, since begun
	reads   windows
	writes  windows
	burning []byte        // the last key that had too many requests
	until   time.Duration // when that is forgotten
	pinned  [][]byte      // see Pin
}

// windows have the samples of the running one and of the one before it.
type windows struct {
	now, last *Sketch
	every     int // requests for each sample
}

func newKeys() *keys {
	return &keys{begun: time.Now(), reads: windows{new(Sketch), new(Sketch), readEvery}, writes: windows{new(Sketch), new(Sketch), writeEvery}}
}

// Samples choose the requests of a connection that are counted. Only one goroutine may use them.
type Samples struct{ Reads, Writes Sampler }

// Samples returns those of a new connection.
func (l *Log) Samples() Samples {
	k := l.keys
	return Samples{Sampler{keys: k, to: &k.reads, left: 1 + rand.IntN(readEvery)}, Sampler{keys: k, to: &k.writes, left: 1 + rand.IntN(writeEvery)}}
}

// Sampler chooses reads, or writes.
type Sampler struct {
	keys *keys
	to   *windows
	left int // requests until the next sample
	owed int // requests for which the next sample stands
}

// Passed notes n requests. If it returns true, one of them must be passed to Count.
func (s *Sampler) Passed(n int) bool {
	s.left -= n
	return s.left <= 0
}

// Count counts a request, for all since the last one. The key is one of so many that it names. Count does not wait for other connections: if one of
// them is counting, the next sample stands for this one, too.
func (s *Sampler) Count(key []byte, of int) {
	for s.left <= 0 { // at random, since a client may ask for the same keys again and again in the same order
		s.left += 1 + rand.IntN(2*s.to.every-1)
		s.owed += s.to.every
	}
	if !s.keys.mu.TryLock() {
		return
	}
	defer s.keys.mu.Unlock()
	s.keys.turnLocked()
	s.to.now.Add(key, uint64(s.owed*of))
	s.owed = 0
}

// turnLocked begins a new window if the running one is over, and returns how long it has run.
func (k *keys) turnLocked() time.Duration {
	now := time.Since(k.begun)
	if now-k.window < window {
		return now - k.window
	}
	k.noteBurningLocked()
	for _, w := range []*windows{&k.reads, &k.writes} {
		w.last, w.now = w.now, w.last
		w.now.reset()
		if now-k.window >= 2*window {
			w.last.reset()
		}
	}
	k.window = now.Truncate(window)
	k.chooseLocked()
	return now - k.window
}

func (k *keys) noteBurningLocked() {
	total := k.reads.now.total + k.writes.now.total
	for _, s := range []*Sketch{k.reads.now, k.writes.now} {
		for i := range s.places[:s.used] {
			if n := s.places[i].sure(); n > total/2 && n >= burningRate {
				k.burning, k.until = reuse.Replace(k.burning, s.places[i].key), k.window+window+burningTime
			}
		}
	}
}

// HotKeys returns what the node's clients have read and written most in the last second, and the keys of its last slow requests.
func (l *Log) HotKeys() clusterop.NodeHotKeys {
	slow := l.slowKeys()
	k := l.keys
	k.mu.Lock()
	defer k.mu.Unlock()
	run := float64(k.turnLocked()) / float64(window)
	found := map[string]*clusterop.HotKey{}
	hotKey := func(key string) *clusterop.HotKey {
		if found[key] == nil {
			found[key] = &clusterop.HotKey{Key: []byte(key)}
		}
		return found[key]
	}
	reads := k.reads.rates(run, func(key string, rate float64) { hotKey(key).Reads = rate })
	writes := k.writes.rates(run, func(key string, rate float64) { hotKey(key).Writes = rate })
	for _, key := range k.pinned {
		hotKey(string(key)).Pinned = true
	}
	var hot []clusterop.HotKey
	for _, x := range found {
		hot = append(hot, *x)
	}
	slices.SortFunc(hot, func(a, b clusterop.HotKey) int {
		return cmp.Or(cmp.Compare(b.Reads+b.Writes, a.Reads+a.Writes), slices.Compare(a.Key, b.Key))
	})
	return clusterop.NodeHotKeys{Reads: reads, Writes: writes, Keys: hot[:min(len(hot), mostHot)], Slow: slow}
}

// rates tells of each hot key how many requests it got per second, and returns how many there were for all. The running window has lasted for a
// part of its time. The rest of the second is that of the window before.
func (w *windows) rates(run float64, tell func(key string, rate float64)) (total float64) {
	rates := map[string]float64{}
	add := func(s *Sketch, part float64) {
		total += part * float64(s.total)
		for _, p := range s.places[:s.used] {
			rates[string(p.key)] += part * float64(p.sure())
		}
	}
	add(w.last, 1-run)
	add(w.now, 1)
	for key, rate := range rates {
		if rate >= hotPart*total && rate >= float64(hotSamples*w.every) {
			tell(key, rate)
		}
	}
	return total
}

// Hot returns the key that has got most of the requests lately, if they were many. Otherwise it returns nil.
func (l *Log) Hot() []byte {
	l.keys.mu.Lock()
	defer l.keys.mu.Unlock()
	l.keys.turnLocked()
	if time.Since(l.keys.begun) >= l.keys.until {
		return nil
	}
	return slices.Clone(l.keys.burning)
}
