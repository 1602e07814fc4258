package archive

import (
	"bytes"
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"testing"

	"filippo.io/age"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/server/transfer/objectstore"
)

var errCutOff = errors.New("the connection is cut")

// cutStore fails each upload after so many bytes.
type cutStore struct {
	objectstore.Store
	after int64
}

func (s cutStore) Upload(_ context.Context, _ string, content io.Reader, _ int64) error {
	_, err := io.CopyN(io.Discard, content, s.after)
	return errors.Join(errCutOff, err)
}

// TestALongLastCommandIsStoredWithoutACopy, also by a writer whose uploads have broken off.
func TestALongLastCommandIsStoredWithoutACopy(t *testing.T) {
	//lint:ignore SA1019 archive keygen makes such keys
	identity := must(age.GenerateX25519Identity())
	long := make([]byte, 3<<20)
	must(rand.NewChaCha8([32]byte{}).Read(long))
	for name, keys := range map[string]Keys{"plain": {}, "encrypted": {Recipients: []age.Recipient{identity.Recipient()}}} {
		t.Run(name, func(t *testing.T) {
			r := newRecorder(t, true, keys)
			r.apply(1, set("short", 1))
			r.apply(2, op.Set{Key: []byte("long"), Value: long})
			var w SegmentWriter
			put := func(a *Archive, missing int) (Segment, int64, error) {
				must(0, w.Begin(a, r.end))
				must(0, w.Add(r.pending[0].index, r.pending[0].command))
				first, rest := r.pending[1].command[:100], r.pending[1].command[100:]
				must(0, w.AddLast(r.pending[1].index, first, &io.LimitedReader{R: bytes.NewReader(rest[missing:]), N: int64(len(rest))}))
				mark := r.state.Mark()
				return w.Put(t.Context(), SegmentEnd{Index: mark.Index, Digest: mark.Digest, Sole: true})
			}

			for _, after := range []int64{0, 5, 1 << 20, 3 << 20} {
				failing := must(Open(t.Context(), cutStore{r.store, after}, keys))
				_, _, err := put(failing, 0)
				if !errors.Is(err, errCutOff) {
					t.Fatalf("after %d bytes: got %v, want %v", after, err, errCutOff)
				}
			}
			cut, _, err := put(r.archive, 1)
			if err == nil || r.store.Objects()[cut.name()] != nil {
				t.Fatalf("a command that ends early was stored, with the error %v", err)
			}
			segment, size, err := put(r.archive, 0)
			stored := len(r.store.Objects()[segment.name()])
			if err != nil || size != int64(stored) {
				t.Fatalf("Put reports %d bytes and %v; the object has %d", size, err, stored)
			}
			if w.packed.Cap() > blockBytes {
				t.Errorf("the writer has a buffer of %d bytes", w.packed.Cap())
			}

			r.end = segment.Position
			r.pending = nil
			r.apply(3, set("later", 3))
			r.segment()
			values, _, err := stateAt(t.Context(), readerOf(t, r.store.Objects(), identity), When{})
			if err != nil || values["short"] != "1" || values["later"] != "3" || values["long"] != string(long) {
				t.Errorf("got %d keys, a value of %d bytes, and %v", len(values), len(values["long"]), err)
			}
		})
	}
}
