package reqlog

import (
	"bytes"
	"fmt"
	"testing"
)

func TestASlowRequestKeepsCopiesOfItsFirstKeys(t *testing.T) {
	t.Parallel()
	l := New()
	buffer := []byte("a b c d e")
	l.Add(Request{Keys: FirstKeys(nil)})
	l.Add(Request{Keys: FirstKeys(bytes.Fields(buffer)...)})
	clear(buffer)
	got := ""
	for _, r := range l.HotKeys().Slow {
		got += fmt.Sprintf("%d %s+%d;", r.ID, r.Keys, r.More)
	}
	if want := "1 [a b c]+2;0 []+0;"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
