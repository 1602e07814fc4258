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
