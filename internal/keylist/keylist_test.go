package keylist

import "testing"

func TestMayRepeatFindsEqualKeys(t *testing.T) {
	for letters, want := range map[string]bool{"": false, "a": false, "abc": false, "aa": true, "abca": true} {
		if got := MayRepeat(len(letters), func(i int) []byte { return []byte{letters[i]} }); got != want {
			t.Errorf("keys %q: got %v, want %v", letters, got, want)
		}
	}
}
