package archive

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"runtime"
	"runtime/debug"
	"slices"
	"testing"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/internal/op/groupop"
	"github.com/ringraft/ringraft/internal/op/txnop"
	"github.com/ringraft/ringraft/server/transfer/headroom"
)

const mib = 1 << 20

func guardedReader(t *testing.T, objects map[string][]byte, free int64) *Reader {
	if runtime.GOOS != "linux" {
		t.Skip("only Linux replays into a file")
	}
	r := readerOf(t, objects)
	debug.FreeOSMemory()
	r.Guard = headroom.Start(free)
	t.Cleanup(r.Guard.Stop)
	return r
}

// fullCache returns the archive of a group that evicts, with values of all sizes. A base is in the middle of its log.
func fullCache(t *testing.T, limit int64) map[string][]byte {
	r := newRecorder(t, true, Keys{})
	r.apply(0, groupop.Configure{Settings: op.GroupSettings{MaxBytes: limit, Epoch: 1, Corrected: true, LikeRedis: true, Routine: true, Compact: true}})
	random := rand.New(rand.NewPCG(1, 2))
	for step := range 6000 {
		key := fmt.Append(nil, "k", random.IntN(3000))
		value := bytes.Repeat([]byte{byte(step)}, 1+random.IntN([]int{100, 15_000, 70_000, 200_000}[random.IntN(4)]))
		switch random.IntN(8) {
		case 0:
			r.apply(1, op.Delete{Key: key})
		case 1:
			r.apply(1, op.Splice{Key: fmt.Append(nil, "log", step%20), At: int64(step / 20 * 500), Part: value[:min(len(value), 500)], Max: 1 << 20})
		case 2:
			r.apply(1, op.Element{Key: []byte("list"), Name: []byte("rpush"), Args: [][]byte{value[:min(len(value), 300)]}})
		default:
			r.apply(1, op.Set{Key: key, Value: value})
		}
		if step%500 == 499 {
			r.segment()
		}
		if step == 3999 {
			r.base()
		}
	}
	r.point(2, clusterop.PointPeriodic)
	return r.store.Objects()
}

func digestsOf(t *testing.T, r *Reader, sample func()) (map[string]uint64, error) {
	r.Progress = func(int64, int64) { sample() }
	digests := map[string]uint64{}
	err := must(r.Choose(t.Context(), When{})).Select(t.Context(), func([]byte) bool { return true }, func(_ uint16, records []op.Adopted) error {
		for _, record := range records {
			digests[string(record.Key)] = xxhash.Sum64(record.Value)
		}
		return nil
	})
	return digests, err
}

// oneEntryForAllKeys returns the archive of a group whose last entry changes each key, and allocates no value.
func oneEntryForAllKeys(t *testing.T, size int64) map[string][]byte {
	const valueBytes = 10_000
	r := newRecorder(t, true, Keys{})
	var expirations []op.Write
	for i := range size / valueBytes {
		key := fmt.Append(nil, "k", i)
		r.apply(1, op.Set{Key: key, Value: bytes.Repeat([]byte{byte(i)}, valueBytes)})
		expirations = append(expirations, op.Expire{Key: key, TTL: time.Hour.Milliseconds()})
	}
	r.apply(1, expirations...)
	r.segment()
	r.point(2, clusterop.PointPeriodic)
	return r.store.Objects()
}

// Fake time stands still during the replay. So the arena's timer never fires, as on a very busy machine.
func TestAGroupThatExceedsTheFreeMemoryIsReplayedWhole(t *testing.T) {
	t.Setenv("TMPDIR", "") // make test has it in memory, and the replay needs a disk
	const free = 32 * mib
	for name, objects := range map[string]map[string][]byte{
		"a full cache":           fullCache(t, 2*free),
		"one entry for all keys": oneEntryForAllKeys(t, 2*free),
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) { checkReplayWithin(t, objects, free) })
		})
	}
}

func checkReplayWithin(t *testing.T, objects map[string][]byte, free int64) {
	want := must(digestsOf(t, readerOf(t, objects), func() {}))
	r := guardedReader(t, objects, free)
	before, most := headroom.Resident(), int64(0)
	got, err := digestsOf(t, r, func() { most = max(most, headroom.Resident()) })
	if err != nil || !maps.Equal(got, want) || len(got) < 1000 {
		t.Errorf("got %d records, %v; want the same %d as on the heap", len(got), err, len(want))
	}
	if most-before > free && !hasRaceDetector() {
		t.Errorf("the process has grown by %d bytes; %d are free", most-before, free)
	}
}

// hasRaceDetector, which multiplies the memory.
func hasRaceDetector() bool {
	build, known := debug.ReadBuildInfo()
	return known && slices.Contains(build.Settings, debug.BuildSetting{Key: "-race", Value: "true"})
}

func TestAShortageOfMemoryIsNoDamage(t *testing.T) {
	for _, inBase := range []bool{true, false} {
		r := newRecorder(t, true, Keys{})
		for batch := range 100 {
			var sets []op.Write
			for i := range 2000 {
				sets = append(sets, set(fmt.Sprint(batch, ":", i), 1))
			}
			r.apply(1, sets...)
		}
		r.segment()
		if inBase {
			r.base()
		}
		r.point(2, clusterop.PointPeriodic)
		objects := r.store.Objects()
		t.Run(fmt.Sprint("in the base: ", inBase), func(t *testing.T) {
			_, err := digestsOf(t, guardedReader(t, objects, 4*mib), func() {})
			if !errors.Is(err, headroom.ErrShort) || isDamage(err) {
				t.Errorf("got %v, want %v", err, headroom.ErrShort)
			}
		})
	}
}

func TestSelectLeavesOutThePagesOfOtherKeys(t *testing.T) {
	r := newRecorder(t, true, Keys{})
	for _, key := range []string{"{t}a", "{t}b"} {
		r.apply(1, op.Element{Key: []byte(key), Name: []byte("rpush"), Args: slices.Repeat([][]byte{bytes.Repeat([]byte(key), 50)}, 100)})
	}
	r.segment()
	var all []byte
	in := must(readerOf(t, r.store.Objects()).Choose(t.Context(), When{}))
	must(0, in.Select(t.Context(), func(key []byte) bool { return string(key) == "{t}a" }, func(_ uint16, records []op.Adopted) error {
		for _, record := range records {
			all = append(all, record.Value...)
		}
		return nil
	}))
	if own, other := bytes.Count(all, []byte("{t}a")), bytes.Count(all, []byte("{t}b")); own != 5000 || other != 0 {
		t.Errorf("the records name the key %d times, and the other one %d times; want 5000 and 0", own, other)
	}
}

func TestReleasesAreSingleDeletionsAfterTheInstant(t *testing.T) {
	keys := func(prefix string, n int) (list [][]byte) {
		for i := range n {
			list = append(list, fmt.Append(nil, prefix, i))
		}
		return list
	}
	r := newRecorder(t, true, Keys{})
	r.apply(1, op.Delete{Key: []byte("earlier")})
	r.apply(3, op.Delete{Key: []byte("deleted")}, set("written", 1), op.Expire{Key: []byte("shortened"), TTL: 1})
	r.apply(4, txnop.Txn{Then: []op.Op{op.Delete{Key: []byte("scripted")}}}, op.MDelete{Keys: keys("pair", 2)}, op.MDelete{Keys: keys("cleanup", 17)})
	r.segment()
	r.point(5, clusterop.PointFlush)
	r.apply(6, op.MDelete{Keys: keys("flushed", 2)})
	r.segment()
	releases := func() (got []string, complete bool) {
		in := must(readerOf(t, r.store.Objects()).Choose(t.Context(), When{Time: second(2)}))
		complete = must(in.Releases(t.Context(), func(key []byte) { got = append(got, string(key)) }))
		return got, complete
	}
	const want = "[deleted shortened scripted pair0 pair1]"
	if got, complete := releases(); fmt.Sprint(got) != want || !complete {
		t.Errorf("got %v, %t; want %s", got, complete, want)
	}
	r.apply(20, set("lost", 1))
	r.beginTimeline()
	if _, complete := releases(); complete {
		t.Error("the releases are complete in spite of a gap")
	}
}
