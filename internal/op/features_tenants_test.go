package op

import (
	"strings"
	"testing"

	"github.com/ringraft/ringraft/internal/redis/database"
	"github.com/ringraft/ringraft/rule"
)

func TestHighDatabasesWaitForTheirLevel(t *testing.T) {
	key := database.Key(1023, []byte("k"))
	for _, o := range []Op{
		Set{Key: key},
		Set{Key: database.Key(1023, make([]byte, MaxLongKey))},
		Txn{Then: []Op{Delete{Key: key}}},
		Adopt{OnSlot: XXHash.SlotOf(key), Records: []Adopted{{Key: key, Record: Record{Version: 1}}}},
		Flush{Slots: []uint16{0}, HighDatabase: 16},
		NoteFlush{HighDatabase: 1023},
		SetRule{Rule: rule.Rule{Prefix: string(key)}},
	} {
		before := Check(o, Limits{MaxValue: 1, Features: Tenants - 1})
		after := Check(o, Limits{MaxValue: 1, Features: Tenants})
		if before == nil || after != nil {
			t.Errorf("%s: %v below the level, and %v at it", o.Code(), before, after)
		}
	}
}

func TestKeysOfHighDatabasesAreOrdinaryKeys(t *testing.T) {
	key := database.Key(200, []byte("{tag}k"))
	reserved := string(AttachedKey(0, MediaKind, nil)[:attachedHead-1])
	if !strings.HasPrefix(string(key), reserved+"@") || strings.Contains(kindLetters, "@") {
		t.Errorf("an earlier release may have stored %q", key)
	}
	for _, hash := range []Hash{XXHash, RedisHash} {
		if got, want := hash.SlotOf(key), hash.SlotOf([]byte("tag")); got != want || KindOf(key) != ValueKind {
			t.Errorf("%s: slot %d and kind %d, want slot %d", hash, got, KindOf(key), want)
		}
	}
}
