package startup

import (
	"io"
	"testing"
	"testing/synctest"
)

func TestAPipeKnowsWhetherBytesWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		pipes := NewPipes()
		go func() {
			client, _ := pipes.DialContext(t.Context(), "", "")
			_, _ = client.Write([]byte("abc"))
		}()
		server, err := pipes.Accept()
		if err != nil {
			t.Fatal(err)
		}
		defer server.Close()
		for i, want := range []bool{true, true, false} {
			if _, err := io.ReadFull(server, make([]byte, 1)); err != nil {
				t.Fatal(err)
			}
			synctest.Wait()
			if got := server.(serverEnd).Waiting(); got != want {
				t.Errorf("after %d bytes: %v, want %v", i+1, got, want)
			}
		}
	})
}
