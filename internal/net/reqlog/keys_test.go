package reqlog

import (
	"fmt"
	"math"
	"strconv"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
	"github.com/ringraft/ringraft/internal/op/clusterop"
)

// load lets some connections send requests for a time. next returns the key of a request. All send in turns, as often per second as perSecond says.
func load(l *Log, conns []*Samples, perSecond int, d time.Duration, writes bool, next func(i int) string) {
	const burst = 16
	for i := 0; i < int(float64(perSecond)*d.Seconds()); i += burst {
		c := conns[i/burst%len(conns)]
		s := &c.Reads
		if writes {
			s = &c.Writes
		}
		if s.Passed(burst) {
			s.Count([]byte(next(i)), 1)
		}
		time.Sleep(time.Second * burst / time.Duration(perSecond))
	}
}

func connections(l *Log, n int) (all []*Samples) {
	for range n {
		s := l.Samples()
		all = append(all, &s)
	}
	return all
}

func rateOf(hot clusterop.NodeHotKeys, key string) (reads, writes float64) {
	for _, k := range hot.Keys {
		if string(k.Key) == key {
			return k.Reads, k.Writes
		}
	}
	return 0, 0
}

// TestAHotKeyIsFoundWithinASecond, whenever it becomes hot, with about its rate. A second after the heat it is gone.
func TestAHotKeyIsFoundWithinASecond(t *testing.T) {
	t.Parallel()
	for _, writes := range []bool{false, true} {
		for _, before := range []time.Duration{0, 300 * time.Millisecond, 500 * time.Millisecond, 990 * time.Millisecond} {
			bubble.Test(t, func(t *testing.T) {
				const rate = 100_000
				l := New()
				conns := connections(l, 50)
				cold := func(i int) string { return strconv.Itoa(i) }
				load(l, conns, rate, 3*time.Second+before, writes, cold)
				if hot := l.HotKeys(); len(hot.Keys) != 0 {
					t.Errorf("%s is hot, though all keys get the same", hot.Keys[0].Key)
				}
				load(l, conns, rate, time.Second, writes, func(i int) string {
					if i/16%10 < 9 {
						return "hot"
					}
					return cold(i)
				})
				reads, written := rateOf(l.HotKeys(), "hot")
				got, other := reads, written
				if writes {
					got, other = written, reads
				}
				if got < 0.6*0.9*rate || got > 1.2*0.9*rate || other != 0 {
					t.Errorf("after %v: %.0f requests per second, and %.0f of the other kind; there were %d", before, got, other, rate*9/10)
				}
				load(l, conns, rate, 2*time.Second, writes, cold)
				if hot := l.HotKeys(); len(hot.Keys) != 0 {
					t.Errorf("%s is still hot", hot.Keys[0].Key)
				}
			})
		}
	}
}

// TestKeysInTurnAreNotHot, though a client asks for them in the same order for ever.
func TestKeysInTurnAreNotHot(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		l := New()
		s := l.Samples()
		for i := range 400_000 {
			if s.Reads.Passed(1) {
				s.Reads.Count([]byte(strconv.Itoa(i%readEvery)), 1)
			}
			if i%100 == 99 {
				time.Sleep(time.Millisecond)
			}
		}
		for _, k := range l.HotKeys().Keys {
			if k.Reads > 3*100_000/readEvery {
				t.Errorf("%s: %.0f reads per second; each key got %d", k.Key, k.Reads, 100_000/readEvery)
			}
		}
	})
}

// TestASketchIsAsGoodAsItPromises, whatever comes: it never counts too much for sure, and misses no key with more than its part.
func TestASketchIsAsGoodAsItPromises(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		var s Sketch
		truth, total := map[string]uint64{}, uint64(0)
		spread := rapid.IntRange(1, 3000).Draw(t, "keys")
		skew := rapid.Float64Range(0.2, 4).Draw(t, "skew")
		random := rapid.Float64Range(0, 0.999999)
		for range rapid.IntRange(1, 5000).Draw(t, "requests") {
			key := fmt.Sprint(int(float64(spread) * math.Pow(random.Draw(t, "key"), skew)))
			n := uint64(rapid.IntRange(1, 3).Draw(t, "stands for"))
			s.Add([]byte(key), n)
			truth[key], total = truth[key]+n, total+n
		}
		found := map[string]bool{}
		for _, p := range s.places[:s.used] {
			key := string(p.key)
			if found[key] {
				t.Fatalf("%s is there twice", key)
			}
			found[key] = true
			if p.sure() > truth[key] || p.count < truth[key] {
				t.Fatalf("%s: between %d and %d; it is %d", key, p.sure(), p.count, truth[key])
			}
		}
		for key, n := range truth {
			if n > total/counted && !found[key] {
				t.Fatalf("%s with %d of %d is missing", key, n, total)
			}
		}
		if s.total != total {
			t.Fatalf("the total is %d, not %d", s.total, total)
		}
	})
}

// TestAKeyThatGetsTooMuchIsToldForAWhile.
func TestAKeyThatGetsTooMuchIsToldForAWhile(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		rate, part int
		want       string
	}{
		"one key gets most requests": {50_000, 6, "hot"}, "one key gets many requests": {50_000, 4, ""}, "one key gets most of few": {5_000, 9, ""},
	} {
		bubble.Test(t, func(t *testing.T) {
			l := New()
			load(l, connections(l, 5), tt.rate, 3*time.Second, false, func(i int) string {
				if i/16%10 < tt.part {
					return "hot"
				}
				return strconv.Itoa(i)
			})
			if got := string(l.Hot()); got != tt.want {
				t.Errorf("%s: %q, want %q", name, got, tt.want)
			}
			time.Sleep(burningTime / 2)
			if got := string(l.Hot()); got != tt.want {
				t.Errorf("%s: %q after a while, want %q", name, got, tt.want)
			}
			time.Sleep(burningTime)
			if got := l.Hot(); got != nil {
				t.Errorf("%s: %s is still told", name, got)
			}
		})
	}
}

// BenchmarkSample is what a request costs more because hot keys are counted.
func BenchmarkSample(b *testing.B) {
	l := New()
	keys := make([][]byte, 100_000)
	for i := range keys {
		keys[i] = []byte(fmt.Sprint("key:", i))
	}
	b.RunParallel(func(pb *testing.PB) {
		s := l.Samples()
		for i := 0; pb.Next(); i++ {
			if s.Reads.Passed(1) {
				s.Reads.Count(keys[i*7919%len(keys)], 1)
			}
		}
	})
}
