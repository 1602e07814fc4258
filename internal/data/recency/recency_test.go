package recency

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"
)

func TestNewest(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		profiles []Profile
		bytes    float64
		want     []float64
	}{
		"the newer group has all": {[]Profile{{{10, 100}}, {{20, 100}}}, 100, []float64{0, 100}},
		"a use counts in part":    {[]Profile{{{10, 100}, {30, 10}}, {{20, 100}}}, 60, []float64{10, 50}},
		"a tie is divided":        {[]Profile{{{10, 300}}, {{10, 100}}}, 200, []float64{150, 50}},
		"there are fewer bytes":   {[]Profile{{{10, 30}}, {{0, 20}}}, 200, []float64{30, 20}},
		"there are none":          {[]Profile{nil, nil}, 200, []float64{0, 0}},
	} {
		if got := Newest(tc.profiles, tc.bytes); !slices.Equal(got, tc.want) {
			t.Errorf("%s: got %v, want %v", name, got, tc.want)
		}
	}
}

func TestCondensedKeepsALargeUseApart(t *testing.T) {
	t.Parallel()
	large := Use{Time: 501, Bytes: 5000}
	p := Profile{large}
	for i := range int64(1000) {
		p = append(p, Use{Time: 2 * i, Bytes: 10})
	}
	got := p.Condensed()
	if len(got) > 2*periods || got.Bytes() != 15_000 || !slices.Contains(got, large) {
		t.Errorf("got %v", got)
	}
}

// The model knows the exact time of each record.
func TestTrackerIsCloseToTheExactTimes(t *testing.T) {
	t.Parallel()
	type record struct {
		stamp uint64
		Use
	}
	for seed := range uint64(5) {
		random := rand.New(rand.NewPCG(seed, 0))
		var tracker Tracker
		records := make([]record, 2000)
		var now int64
		for i := range uint64(30_000) {
			now += random.Int64N(4)
			r := &records[random.IntN(1+random.IntN(len(records)))]
			if r.stamp != 0 && i%2 == 0 {
				moves := tracker.Renew(r.stamp, i+1, now)
				if moves {
					tracker.Add(r.stamp, -r.Bytes, now)
					tracker.Add(i+1, r.Bytes, now)
				}
			} else {
				tracker.Add(r.stamp, -r.Bytes, now)
				r.Bytes = 1 + random.Int64N(1000)
				tracker.Add(i+1, r.Bytes, now)
			}
			r.stamp = i + 1
			r.Time = now
		}
		var exact Profile
		for _, r := range records {
			exact = append(exact, r.Use)
		}
		for since := int64(0); since < now; since += 100 {
			used := usedSince([]Profile{tracker.Profile(), exact}, since)
			if math.Abs(used[0]-used[1]) > float64(exact.Bytes())/8 || since == 0 && used[0] != used[1] {
				t.Fatalf("seed %d: %.0f bytes since %d, want %.0f", seed, used[0], since, used[1])
			}
		}
	}
}
