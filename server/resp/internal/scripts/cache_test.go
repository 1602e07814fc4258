package scripts

import (
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/server/resp/internal/peers"
	"github.com/ringraft/ringraft/server/resp/script"
)

// TestScriptsAreBounded in number and bytes; those used last stay.
func TestScriptsAreBounded(t *testing.T) {
	t.Parallel()
	s := New(nil, nil)
	first := script.SHA("return 0")
	for i := range 2 * maxEvaluated {
		if _, err := s.ForEval(t.Context(), "return "+strconv.Itoa(i), access.System); err != nil {
			t.Fatal(err)
		}
		if s.Find(first) == nil {
			t.Fatalf("a script that is used all the time is gone after %d others", i)
		}
	}
	if n := s.evaluated.order.Len(); n != maxEvaluated || len(s.evaluated.bySHA) != n {
		t.Errorf("%d scripts are kept, want %d", n, maxEvaluated)
	}
	long := "--" + strings.Repeat("x", script.MaxSource-16) + "\nreturn "
	for i := range 2 + maxScriptBytes/len(long) {
		if _, err := s.Load(t.Context(), long+strconv.Itoa(i), access.System); err != nil {
			t.Fatal(err)
		}
	}
	sum := 0
	for _, e := range s.loaded.bySHA {
		sum += e.Value.(*script.Script).Size()
	}
	if sum > maxScriptBytes || sum != s.loaded.bytes || sum < maxScriptBytes/2 {
		t.Errorf("scripts of %d bytes are kept and %d counted, want %d at most", sum, s.loaded.bytes, maxScriptBytes)
	}
}

// noOthers is the network of a single node.
type noOthers struct{ peers.Network }

func (noOthers) Others() []string { return nil }

func TestEvalEvictsNoLoadedScript(t *testing.T) {
	t.Parallel()
	bubble.Test(t, checkEvalEvictsNoLoadedScript) // messages of other nodes have a time limit
}

func checkEvalEvictsNoLoadedScript(t *testing.T) {
	s := New(peers.New(noOthers{}), nil)
	evaluate := func(text string) {
		if _, err := s.ForEval(t.Context(), text, access.System); err != nil {
			t.Fatal(err)
		}
	}
	var loaded []string
	for i := range 2 * maxEvaluated {
		loaded = append(loaded, "return "+strconv.Itoa(i))
	}
	evaluate(loaded[0])
	for texts := range slices.Chunk(loaded, 16) {
		fromPeer := message{Loaded: texts[0], More: texts[1:]}.encode()
		if _, err := s.Handle(t.Context(), fromPeer[1:]); err != nil {
			t.Fatal(err)
		}
	}
	evaluate(loaded[1])
	long := "--" + strings.Repeat("x", script.MaxSource-16)
	for i := range 2 + maxScriptBytes/len(long) {
		evaluate(long + strconv.Itoa(i))
	}
	if total := s.loaded.bytes + s.evaluated.bytes; total > maxScriptBytes {
		t.Errorf("the scripts have %d bytes, want %d at most", total, maxScriptBytes)
	}
	for i := range 2 * maxEvaluated {
		evaluate("return -" + strconv.Itoa(i))
	}
	for _, text := range loaded {
		if got := s.wantedText(message{Wanted: script.SHA(text), Marked: true}); string(got) != text {
			t.Fatalf("another node gets %q, want %q", got, text)
		}
	}
	evaluate("return")
	if got, want := s.wantedText(message{Wanted: script.SHA("return"), Marked: true}), "\x00return"; string(got) != want {
		t.Errorf("another node gets %q, want %q", got, want)
	}
}
