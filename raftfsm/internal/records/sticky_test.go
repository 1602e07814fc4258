package records_test

import (
	"fmt"
	"testing"

	"github.com/ringraft/ringraft/internal/op"
	. "github.com/ringraft/ringraft/raftfsm/internal/fsmtest"
)

func sticky(key, value string) op.Set {
	return op.Set{Key: []byte(key), Value: []byte(value), Sticky: true}
}

// TestStickyRecordsAreEvictedAfterOthers as long as these have as many bytes.
func TestStickyRecordsAreEvictedAfterOthers(t *testing.T) {
	t.Parallel()
	const limit = 20_000
	value := string(make([]byte, 100))
	f := Limited(limit)
	Do(t, f, 0, sticky("lock", "token"))
	for i := range 1000 {
		Do(t, f, 0, Set(fmt.Sprintf("plain%d", i), value))
	}
	if !Get(f, "lock", 0).Found {
		t.Fatal("ordinary records have displaced a sticky one")
	}
	// It is renewed while others are written that are sticky, too.
	for i := range 1000 {
		Do(t, f, 0, sticky(fmt.Sprintf("absent%d", i), value))
		if i%50 == 0 {
			Do(t, f, 0, op.Expire{Key: []byte("lock"), TTL: 1000})
		}
	}
	s := CacheOf(f.State())
	if others := s.Bytes() - s.StickyBytes(); others < limit*4/10 || s.StickyBytes() < limit*4/10 {
		t.Errorf("%d bytes of sticky records and %d of others, want half of %d each", s.StickyBytes(), others, limit)
	}
	if !Get(f, "lock", 0).Found || Get(f, "absent0", 0).Found {
		t.Error("want the renewed one to stay, and the oldest to go")
	}
}

// TestAGroupFullOfStickyRecordsTakesOthers: none is refused, and what was just written stays.
func TestAGroupFullOfStickyRecordsTakesOthers(t *testing.T) {
	t.Parallel()
	f := Limited(2000)
	Do(t, f, 0, op.Set{Key: []byte("p"), Value: make([]byte, 800), Protect: true})
	for i := range 50 {
		Do(t, f, 0, sticky(fmt.Sprint(i), ""))
	}
	for i, o := range []op.Write{
		Set("a", string(make([]byte, 700))), Set("b", string(make([]byte, 1000))),
		op.MSet{Pairs: []op.Pair{{Key: []byte("a"), Value: make([]byte, 400)}, {Key: []byte("b"), Value: make([]byte, 400)}}},
		sticky("a", string(make([]byte, 1000))),
	} {
		if res := Do(t, f, 0, o)[0]; res.Err != nil {
			t.Errorf("write %d: %v", i, res.Err)
		}
		for _, key := range op.XXHash.Keys(o) {
			if !Get(f, string(key), 0).Found {
				t.Errorf("write %d: %q is gone at once", i, key)
			}
		}
	}
}
