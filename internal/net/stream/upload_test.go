package stream

import (
	"bytes"
	"io"
	"math/rand/v2"
	"os"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
	"github.com/ringraft/ringraft/internal/memory/budget"
)

// diskOnly is a node without spare memory.
type diskOnly struct {
	budget.Node
	open func() (*os.File, error)
}

func (diskOnly) Room() budget.Room                  { return budget.Room{} }
func (d diskOnly) TempFile(int64) (*os.File, error) { return d.open() }

// slowPeer sends up to 400 kB per second.
type slowPeer struct{ io.Reader }

func (p slowPeer) Read(b []byte) (int, error) {
	time.Sleep(50 * time.Millisecond)
	return p.Reader.Read(b[:min(len(b), 20_000)])
}

func TestASlowValueLeavesItsMemoryToOthers(t *testing.T) {
	t.Parallel()
	const size = 4 << 20
	sent := make([]byte, size+4)
	_, _ = rand.NewChaCha8([32]byte{}).Read(sent)
	for diskWorks, open := range map[bool]func() (*os.File, error){
		true:  func() (*os.File, error) { return os.CreateTemp(t.TempDir(), "") },
		false: func() (*os.File, error) { return os.Open(os.DevNull) },
	} {
		bubble.Test(t, func(t *testing.T) {
			b := budget.New(3 * size)
			b.Node = diskOnly{open: open}
			b.MaxUploads = 1
			r := Reader{Src: slowPeer{bytes.NewReader(sent)}, Arm: func(bool) error { return nil }, Memory: budget.Part{Account: b.Open(nil)}, Trusted: true}
			served := make(chan error, 1)
			time.AfterFunc(time.Second, func() {
				other := b.Open(nil)
				defer other.Close()
				served <- other.Await(2 * size)
			})
			value, err := r.Take(size)
			if len(served) == 0 {
				t.Error("the other request has waited for the whole value")
			}
			if (err == nil) != diskWorks || diskWorks && !bytes.Equal(value, sent[:size]) {
				t.Errorf("the disk works: %v; got %d bytes and %v", diskWorks, len(value), err)
			}
			if next, _ := r.Take(4); !bytes.Equal(next, sent[size:]) {
				t.Errorf("the next message is %x, want %x", next, sent[size:])
			}
			r.Memory.Account.Close()
			if err := <-served; err != nil {
				t.Error(err)
			}
			again := b.Open(nil).NewUpload(size)
			if again == nil {
				t.Fatal("the file was not released")
			}
			again.Release()
		})
	}
}
