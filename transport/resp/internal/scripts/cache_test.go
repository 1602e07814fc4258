package scripts

import (
	"strconv"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/access"
	"github.com/ringraft/ringraft/transport/resp/script"
)

// TestScriptsAreBounded in number and bytes; those used last stay.
func TestScriptsAreBounded(t *testing.T) {
	t.Parallel()
	s := New(nil, nil)
	first := script.SHA("return 0")
	for i := range 2 * maxScripts {
		if _, err := s.Load(t.Context(), "return "+strconv.Itoa(i), access.System); err != nil {
			t.Fatal(err)
		}
		if s.Find(first) == nil {
			t.Fatalf("a script that is used all the time is gone after %d others", i)
		}
	}
	if n := s.used.Len(); n != maxScripts || len(s.bySHA) != n {
		t.Errorf("%d scripts are kept, want %d", n, maxScripts)
	}
	long := "--" + strings.Repeat("x", script.MaxSource-16) + "\nreturn "
	for i := range 2 + maxScriptBytes/len(long) {
		if _, err := s.Load(t.Context(), long+strconv.Itoa(i), access.System); err != nil {
			t.Fatal(err)
		}
	}
	sum := 0
	for _, e := range s.bySHA {
		sum += e.Value.(*script.Script).Size()
	}
	if sum > maxScriptBytes || sum != s.bytes || sum < maxScriptBytes/2 {
		t.Errorf("scripts of %d bytes are kept and %d counted, want %d at most", sum, s.bytes, maxScriptBytes)
	}
}
