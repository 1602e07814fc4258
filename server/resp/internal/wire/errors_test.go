package wire

import (
	"testing"

	"github.com/ringraft/ringraft/internal/op"
)

func TestALockedKeyIsNamedWithoutItsPrefix(t *testing.T) {
	for key, name := range map[string]string{"k": `"k"`, "@db3:k\n": `"k\n" of database 3`, op.EmptyKey: `""`} {
		want := Error("TRYAGAIN a transaction has locked the key " + name)
		if got := ErrorOf(op.Locked([]byte(key))); got != want {
			t.Errorf("%q: got %s, want %s", key, got, want)
		}
	}
}
