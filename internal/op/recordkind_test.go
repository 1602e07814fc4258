package op

import (
	"bytes"
	"testing"
)

func TestAttachedRecordStandsInTheSlotThatItsKeyNames(t *testing.T) {
	t.Parallel()
	for _, slot := range []uint16{0, 1, 255, 256, Slots - 1} {
		key := AttachedKey(slot, AnswerKind, []byte("{tag}name"))
		if got := XXHash.SlotOf(key); got != slot {
			t.Errorf("slot %d, want %d", got, slot)
		}
		if KindOf(key) != AnswerKind {
			t.Errorf("the key of slot %d is of kind %d", slot, KindOf(key))
		}
	}
}

// TestKindsKeepTheirLetters: logs and snapshots hold them.
func TestKindsKeepTheirLetters(t *testing.T) {
	t.Parallel()
	letters := map[RecordKind]byte{EvictedKind: 'v', MediaKind: 't', ClaimKind: 'c', AnswerKind: 'a', WatchKind: 'w', TicketKind: 'o', LockKind: 'l', GuardKind: 'g', LimitKind: 'r', TermKind: 'm', PageKind: 'p', GhostKind: 'x', InviteKind: 'i', FunctionKind: 'f', EventKind: 'e', OutboxKind: 'n', ReaderKind: 'u', DeliveryKind: 'd', QueueKind: 'q', PieceKind: 's', NamesKind: 'k', ReceiptKind: 'j', LeaseKind: 'y'}
	if len(letters) != int(otherKind-MediaKind) {
		t.Errorf("%d kinds have letters, want %d", int(otherKind-MediaKind), len(letters))
	}
	for kind, letter := range letters {
		key := AttachedKey(0x0102, kind, []byte("name"))
		if want := "\x00ringraft\x00\x01\x02" + string(letter) + "name"; string(key) != want || KindOf(key) != kind {
			t.Errorf("kind %d has the key %q, of kind %d; want %q", kind, key, KindOf(key), want)
		}
	}
}

func TestOtherKeysAreNotAttached(t *testing.T) {
	t.Parallel()
	whole := AttachedKey(7, AnswerKind, nil)
	over := bytes.Clone(whole)
	over[len(attachedPrefix)] = 0xff // no slot has that number
	for _, key := range [][]byte{nil, {0}, whole[:len(whole)-1], over, whole[1:], []byte("\x00ringraf\x00abc")} {
		if KindOf(key) != ValueKind {
			t.Errorf("%q is attached", key)
		}
	}
}

// TestClientsNameNoRecordsOfNodes, in whatever operation, but those of media types.
func TestClientsNameNoRecordsOfNodes(t *testing.T) {
	t.Parallel()
	plain := []byte("k")
	for letter, refused := range map[byte]bool{'a': true, 'c': true, 'l': true, 'g': true, 'r': true, 0: true, 'x': true, 't': false} {
		key := append([]byte(attachedPrefix), 0, 7, letter, 'n')
		set := Set{Key: key}
		for _, o := range []Op{
			Get{Key: key}, Stat{Key: key}, Get{Key: key, Inspect: true}, MGet{Keys: [][]byte{plain, key}}, set, &set, Delete{Key: key}, Expire{Key: key}, Add{Key: key},
			MSet{Pairs: []Pair{{Key: plain}, {Key: key}}}, MDelete{Keys: [][]byte{plain, key}}, Txn{Compares: []Compare{{Key: key}}},
			Txn{Then: []Op{Get{Key: plain}, Delete{Key: key}}}, Txn{Else: []Op{set}}, Fenced{Op: set}, Once{Key: plain, Txn: Txn{Then: []Op{set}}},
		} {
			err := CheckClient(o)
			if (err != nil) != refused || refused && err.Field != "key" {
				t.Errorf("%s of kind %q: %v, want it refused: %v", o.Code(), letter, err, refused)
			}
		}
	}
	name := []byte("name")
	for _, o := range []Op{
		Acquire{Name: name}, Held{Name: name}, Take{Name: name}, Txn{Then: []Op{Renew{Name: name}, Set{Key: plain}}},
		Fenced{Name: name, Op: Set{Key: plain}},
	} {
		if err := CheckClient(o); err != nil {
			t.Errorf("%s names its own record: %v", o.Code(), err)
		}
	}
	if CheckClient(Scan{Attached: true}) == nil || CheckClient(Scan{}) != nil {
		t.Error("want clients to scan their own records, and no others")
	}
}

// Not parallel: allocations are counted for the whole process.
func TestCheckingAClientsOperationTakesNoMemory(t *testing.T) {
	for _, o := range []Op{Get{Key: []byte("k")}, Set{Key: []byte("k")}, Txn{Then: []Op{Get{Key: []byte("k")}, Get{Key: []byte("k")}}}} {
		if n := testing.AllocsPerRun(100, func() { _ = CheckClient(o) }); n != 0 {
			t.Errorf("%s: %v allocations", o.Code(), n)
		}
	}
}

func TestAFenceHidesNoOperationOfNodes(t *testing.T) {
	t.Parallel()
	if CheckClient(Fenced{Name: []byte("l"), Op: Pop{Element: Element{Key: []byte("k")}}}) == nil {
		t.Error("a client may send a fenced pop; want it refused")
	}
}
