package op

import (
	"strings"
	"testing"

	"github.com/ringraft/ringraft/internal/redis/database"
)

func TestKeysOfHighDatabasesAreOrdinaryKeys(t *testing.T) {
	key := database.Key(200, []byte("{tag}k"))
	reserved := string(AttachedKey(0, MediaKind, nil)[:AttachedHead-1])
	if !strings.HasPrefix(string(key), reserved+"@") || kindByLetter['@'] != OtherKind {
		t.Errorf("an earlier release may have stored %q", key)
	}
	for _, hash := range []Hash{XXHash, RedisHash} {
		if got, want := hash.SlotOf(key), hash.SlotOf([]byte("tag")); got != want || KindOf(key) != ValueKind {
			t.Errorf("%s: slot %d and kind %d, want slot %d", hash, got, KindOf(key), want)
		}
	}
}
