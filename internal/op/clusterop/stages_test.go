package clusterop

import (
	"testing"

	"github.com/ringraft/ringraft/internal/op"
)

// TestSlowWritesOfElementsKeepTheirAnswers: where the time went stands where other commands have their answer.
func TestSlowWritesOfElementsKeepTheirAnswers(t *testing.T) {
	spent := Stages{Queue: 1, Log: 2, Apply: 3}
	slow := op.Result{Number: 7, Detail: spent.Encode()}
	if a, err := slow.Elements(); err != nil || a.Number != 7 || StagesOf(&slow) != spent {
		t.Errorf("%+v, %v, %+v; want 7 without an error, and %+v", a, err, StagesOf(&slow), spent)
	}
}
