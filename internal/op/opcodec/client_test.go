package opcodec

import (
	"bytes"
	"testing"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/lockop"
	"github.com/ringraft/ringraft/internal/op/txnop"
)

func TestAttachedRecordStandsInTheSlotThatItsKeyNames(t *testing.T) {
	t.Parallel()
	for _, slot := range []uint16{0, 1, 255, 256, op.Slots - 1} {
		key := op.AttachedKey(slot, op.AnswerKind, []byte("{tag}name"))
		if got := op.XXHash.SlotOf(key); got != slot {
			t.Errorf("slot %d, want %d", got, slot)
		}
		if op.KindOf(key) != op.AnswerKind {
			t.Errorf("the key of slot %d is of kind %d", slot, op.KindOf(key))
		}
	}
}

// TestKindsKeepTheirLetters: logs and snapshots hold them.
func TestKindsKeepTheirLetters(t *testing.T) {
	t.Parallel()
	letters := map[op.RecordKind]byte{op.EvictedKind: 'v', op.MediaKind: 't', op.ClaimKind: 'c', op.AnswerKind: 'a', op.WatchKind: 'w', op.TicketKind: 'o', op.LockKind: 'l', op.GuardKind: 'g', op.LimitKind: 'r', op.TermKind: 'm', op.PageKind: 'p', op.GhostKind: 'x', op.InviteKind: 'i', op.FunctionKind: 'f', op.EventKind: 'e', op.OutboxKind: 'n', op.ReaderKind: 'u', op.DeliveryKind: 'd', op.QueueKind: 'q', op.PieceKind: 's', op.NamesKind: 'k', op.ReceiptKind: 'j', op.LeaseKind: 'y'}
	if len(letters) != int(op.OtherKind-op.MediaKind) {
		t.Errorf("%d kinds have letters, want %d", int(op.OtherKind-op.MediaKind), len(letters))
	}
	for kind, letter := range letters {
		key := op.AttachedKey(0x0102, kind, []byte("name"))
		if want := "\x00ringraft\x00\x01\x02" + string(letter) + "name"; string(key) != want || op.KindOf(key) != kind {
			t.Errorf("kind %d has the key %q, of kind %d; want %q", kind, key, op.KindOf(key), want)
		}
	}
}

func TestOtherKeysAreNotAttached(t *testing.T) {
	t.Parallel()
	whole := op.AttachedKey(7, op.AnswerKind, nil)
	over := bytes.Clone(whole)
	over[len(op.AttachedPrefix)] = 0xff // no slot has that number
	for _, key := range [][]byte{nil, {0}, whole[:len(whole)-1], over, whole[1:], []byte("\x00ringraf\x00abc")} {
		if op.KindOf(key) != op.ValueKind {
			t.Errorf("%q is attached", key)
		}
	}
}

// TestClientsNameNoRecordsOfNodes, in whatever operation, but those of media types.
func TestClientsNameNoRecordsOfNodes(t *testing.T) {
	t.Parallel()
	plain := []byte("k")
	for letter, refused := range map[byte]bool{'a': true, 'c': true, 'l': true, 'g': true, 'r': true, 0: true, 'x': true, 't': false} {
		key := append([]byte(op.AttachedPrefix), 0, 7, letter, 'n')
		set := op.Set{Key: key}
		for _, o := range []op.Op{
			op.Get{Key: key}, op.Stat{Key: key}, op.Get{Key: key, Inspect: true}, op.MGet{Keys: [][]byte{plain, key}}, set, &set, op.Delete{Key: key}, op.Expire{Key: key}, op.Add{Key: key},
			op.MSet{Pairs: []op.Pair{{Key: plain}, {Key: key}}}, op.MDelete{Keys: [][]byte{plain, key}}, txnop.Txn{Compares: []op.Compare{{Key: key}}},
			txnop.Txn{Then: []op.Op{op.Get{Key: plain}, op.Delete{Key: key}}}, txnop.Txn{Else: []op.Op{set}}, txnop.Fenced{Op: set}, txnop.Once{Key: plain, Txn: txnop.Txn{Then: []op.Op{set}}},
		} {
			err := CheckClient(o)
			if (err != nil) != refused || refused && err.Field != "key" {
				t.Errorf("%s of kind %q: %v, want it refused: %v", o.Code(), letter, err, refused)
			}
		}
	}
	name := []byte("name")
	for _, o := range []op.Op{
		lockop.Acquire{Name: name}, lockop.Held{Name: name}, lockop.Take{Name: name}, txnop.Txn{Then: []op.Op{lockop.Renew{Name: name}, op.Set{Key: plain}}},
		txnop.Fenced{Name: name, Op: op.Set{Key: plain}},
	} {
		if err := CheckClient(o); err != nil {
			t.Errorf("%s names its own record: %v", o.Code(), err)
		}
	}
	if CheckClient(op.Scan{Attached: true}) == nil || CheckClient(op.Scan{}) != nil {
		t.Error("want clients to scan their own records, and no others")
	}
}

// Not parallel: allocations are counted for the whole process.
func TestCheckingAClientsOperationTakesNoMemory(t *testing.T) {
	for _, o := range []op.Op{op.Get{Key: []byte("k")}, op.Set{Key: []byte("k")}, txnop.Txn{Then: []op.Op{op.Get{Key: []byte("k")}, op.Get{Key: []byte("k")}}}} {
		if n := testing.AllocsPerRun(100, func() { _ = CheckClient(o) }); n != 0 {
			t.Errorf("%s: %v allocations", o.Code(), n)
		}
	}
}

func TestAFenceHidesNoOperationOfNodes(t *testing.T) {
	t.Parallel()
	if CheckClient(txnop.Fenced{Name: []byte("l"), Op: op.Pop{Element: op.Element{Key: []byte("k")}}}) == nil {
		t.Error("a client may send a fenced pop; want it refused")
	}
}

func TestEachRowHasOneDecoder(t *testing.T) {
	t.Parallel()
	for code := range 256 {
		decoders := 0
		for _, subject := range subjects {
			if subject[code] != nil {
				decoders++
			}
		}
		if want := min(len(op.SpecOf(op.Code(code)).Name), 1); decoders != want {
			t.Errorf("%s has %d decoders, want %d", op.Code(code), decoders, want)
		}
	}
}
