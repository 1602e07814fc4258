package meta

import (
	"maps"
	"slices"
	"testing"

	"github.com/ringraft/ringraft/internal/op"
)

// TestEndOfAChangeIsEncodedWithoutItsReason, as in all earlier releases.
func TestEndOfAChangeIsEncodedWithoutItsReason(t *testing.T) {
	t.Parallel()
	var fields map[string]any
	if err := op.DecodeDetail(op.EncodeDetail(ChangeEnd{Group: 1, ID: 2, At: 3, Why: "no progress"}), &fields); err != nil {
		t.Fatal(err)
	}
	if got, want := slices.Sorted(maps.Keys(fields)), []string{"at", "done", "group", "id"}; !slices.Equal(got, want) {
		t.Errorf("the fields are %q, want %q", got, want)
	}
}
