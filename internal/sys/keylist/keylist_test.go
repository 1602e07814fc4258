package keylist

import (
	"fmt"
	"testing"
)

func TestMayRepeatFindsEqualKeys(t *testing.T) {
	for letters, want := range map[string]bool{"": false, "a": false, "abc": false, "aa": true, "abca": true} {
		if got := MayRepeat(len(letters), func(i int) []byte { return []byte{letters[i]} }); got != want {
			t.Errorf("keys %q: got %v, want %v", letters, got, want)
		}
	}
}

func TestMayRepeatFindsOneEqualKeyAmongMany(t *testing.T) {
	for _, different := range []int{1, 2, 1022, 1023, 1024, 100_000} {
		keyAt := func(i int) []byte { return fmt.Append(nil, "key:", i%different) }
		if MayRepeat(different, keyAt) {
			t.Errorf("%d different keys may repeat", different)
		}
		if !MayRepeat(different+1, keyAt) {
			t.Errorf("the first key is missed behind %d others", different)
		}
	}
}

func TestCollidingHashesEndTheSearch(t *testing.T) {
	set := make(hashSet, 1024)
	for i := range uint64(mostProbes + 1) {
		added := set.add(i << 32)
		if want := i < mostProbes; added != want {
			t.Errorf("hash %d: added is %v, want %v", i, added, want)
		}
	}
}
