package groupop

import (
	"bytes"
	"testing"

	"github.com/ringraft/ringraft/internal/data/collection"
	"github.com/ringraft/ringraft/internal/op"
)

func TestRehashLosesNoRestorableKindSilently(t *testing.T) {
	for kind := op.MediaKind; kind < op.OtherKind; kind++ {
		converted, stranded := Rehash(op.RedisHash, []op.Adopted{{Key: op.AttachedKey(7, kind, []byte("name"))}}, nil)
		needsKey := kind == op.PageKind || kind == op.MediaKind || kind == op.GhostKind
		if kept, want := len(converted)+len(stranded) == 1, kind.Has(op.Restorable) && !needsKey; kept != want {
			t.Errorf("kind %d: converted or stranded is %v, want %v", kind, kept, want)
		}
	}
}

func TestRehashMovesUndeliveredElementsWithTheirKey(t *testing.T) {
	pop := op.Pop{Element: op.Element{Key: []byte("list"), Name: []byte("lpop")}, Delivery: make([]byte, op.DeliverySize)}
	old := op.XXHash.AttachDelivery(pop, collection.Answer{List: [][]byte{[]byte("element")}}, 0)
	got, _ := Rehash(op.RedisHash, []op.Adopted{{Key: old.Key, Record: op.Record{Value: old.Value}}}, nil)
	if len(got) != 1 || !bytes.Equal(got[0].Key, op.RedisHash.DeliveryKey(pop.Key, pop.Delivery)) || !bytes.Equal(got[0].Value, old.Value) {
		t.Errorf("got %+v", got)
	}
}
