package frequency

import (
	"math/rand/v2"
	"strconv"
	"sync"
	"testing"
)

func keyOf(i int) []byte { return strconv.AppendInt(nil, int64(i), 10) }

func TestFrequentKeysKeepTheirCountsAmongManyOthers(t *testing.T) {
	const keys = 300_000
	var table Table
	uses := make([]int64, keys)
	for i := range keys {
		table.Add(keyOf(i), 0)
		uses[i]++
	}
	zipf := rand.NewZipf(rand.New(rand.NewPCG(1, 2)), 1.01, 1, keys-1)
	for range 500_000 {
		i := int(zipf.Uint64())
		table.Add(keyOf(i), 0)
		uses[i]++
	}
	for i, want := range uses {
		if got := table.Count(keyOf(i), 0); got > want+2 || want > 200 && got < want-5 {
			t.Errorf("key %d: got %d, want about %d", i, got, want)
		}
	}
}

func TestCountsAreHalvedWithTime(t *testing.T) {
	var table Table
	var clients sync.WaitGroup
	key := keyOf(1)
	for range 4 {
		clients.Go(func() {
			for range 1000 {
				table.Add(key, 0)
			}
		})
	}
	clients.Wait()
	table.Add(key, halfLife)
	table.Add(key, halfLife-1) // its clock was read earlier
	got := [...]int64{table.Count(key, halfLife), table.Count(key, 2*halfLife), table.Count(key, 1000*halfLife)}
	if want := [...]int64{2002, 1001, 0}; got != want {
		t.Errorf("got %v, want %v", got, want)
	}
}

func BenchmarkAdd(b *testing.B) {
	var table Table
	key := []byte("key:000000000000")
	for i := 0; b.Loop(); i++ {
		key[14] = byte(i >> 8)
		key[15] = byte(i)
		table.Add(key, 0)
	}
}
