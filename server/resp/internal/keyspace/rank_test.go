package keyspace

import (
	"testing"

	"github.com/cespare/xxhash/v2"
	"pgregory.net/rapid"
)

func TestTheKeyBeforeARankHasThePreviousOne(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		r := rank(rapid.Uint64Min(1).Draw(t, "rank"))
		if got := rankOf(r.keyBefore()); got != r-1 {
			t.Fatalf("got the rank %d, want %d", got, r-1)
		}
	})
}

// TestCursorsKeepTheirMeaning: during an upgrade, nodes of other releases continue a scan.
func TestCursorsKeepTheirMeaning(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		key := rapid.SliceOf(rapid.Byte()).Draw(t, "key")
		want := xxhash.Sum64(key) % (1 << 51)
		if got := rankOf(key).offset(); got != want {
			t.Fatalf("got the offset %d, want %d", got, want)
		}
	})
}
