package op

import (
	"bytes"
	"testing"

	"github.com/ringraft/ringraft/internal/data/collection"
)

func TestRehashLosesNoRestorableKindSilently(t *testing.T) {
	for kind := MediaKind; kind < otherKind; kind++ {
		converted, stranded := RedisHash.Rehash([]Adopted{{Key: AttachedKey(7, kind, []byte("name"))}}, nil)
		needsKey := kind == PageKind || kind == MediaKind || kind == GhostKind
		if kept, want := len(converted)+len(stranded) == 1, kind.Has(Restorable) && !needsKey; kept != want {
			t.Errorf("kind %c: converted or stranded is %v, want %v", recordKinds[kind].letter, kept, want)
		}
	}
}

func TestRehashMovesUndeliveredElementsWithTheirKey(t *testing.T) {
	pop := Pop{Element: Element{Key: []byte("list"), Name: []byte("lpop")}, Delivery: make([]byte, DeliverySize)}
	old := XXHash.AttachDelivery(pop, collection.Answer{List: [][]byte{[]byte("element")}}, 0)
	got, _ := RedisHash.Rehash([]Adopted{{Key: old.Key, Record: Record{Value: old.Value}}}, nil)
	if len(got) != 1 || !bytes.Equal(got[0].Key, RedisHash.DeliveryKey(pop.Key, pop.Delivery)) || !bytes.Equal(got[0].Value, old.Value) {
		t.Errorf("got %+v", got)
	}
}
