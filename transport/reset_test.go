package transport

import (
	"errors"
	"io"
	"net"
	"syscall"
	"testing"

	"github.com/ringraft/ringraft/internal/op"
)

// TestACloseWithoutAnAnswerResetsTheConnection: only then does the kernel drop a request that a broken path has held back.
func TestACloseWithoutAnAnswerResetsTheConnection(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	for writes, want := range map[bool]error{true: syscall.ECONNRESET, false: nil} {
		conn, err := Dial(t.Context(), l.Addr().String(), ConnConfig{})
		if err != nil {
			t.Fatal(err)
		}
		node, err := l.Accept()
		if err != nil {
			t.Fatal(err)
		}
		if writes {
			go conn.Do(t.Context(), &op.Request{Op: op.Set{Key: []byte("k")}})
			if _, err := node.Read(make([]byte, 1)); err != nil {
				t.Fatal(err)
			}
		}
		conn.Close()
		if _, err := io.ReadAll(node); !errors.Is(err, want) {
			t.Errorf("with an open write %v: the node reads %v, want %v", writes, err, want)
		}
		node.Close()
	}
}
