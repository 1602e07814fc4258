package database

import "testing"

func TestSplitIsTheInverseOfKey(t *testing.T) {
	for db := range Count {
		for _, name := range []string{"", "k", ":", "@db", "@db1", "@db0:k", "@db01:k", "@db16:k"} {
			key := Key(db, []byte(name))
			if gotDB, got := Split(key); len(key) == 0 || gotDB != db || string(got) != name {
				t.Errorf("%q in database %d is %q, which splits into %d and %q", name, db, key, gotDB, got)
			}
		}
	}
}

func TestOnlyTheExactPrefixNamesAHighDatabase(t *testing.T) {
	for _, rest := range []string{"", "16", "5:k", "016:k", "1024:k", "16k:", "99999999999999999999:k"} {
		key := []byte(highMark + rest)
		if db, _ := Split(key); db != 0 || IsHigh(key) {
			t.Errorf("%q is in database %d, want 0", key, db)
		}
	}
	prefix := Prefix(200)
	for length := range len(prefix) + 1 {
		if _, known := OfPrefix(prefix[:length]); known != (length == len(prefix)) {
			t.Errorf("OfPrefix(%q): known is %t", prefix[:length], known)
		}
	}
}
