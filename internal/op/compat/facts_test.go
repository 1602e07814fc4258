package compat

import (
	"math"
	"reflect"
	"testing"
)

func TestFactHoldsFromItsLevelOn(t *testing.T) {
	t.Parallel()
	for level, want := range map[uint64]bool{0: false, 4: false, 5: true, Newest: true, Newest + 1: true, math.MaxUint64: true} {
		if got := At(level).Elastic; got != want {
			t.Errorf("At(%d).Elastic = %v, want %v", level, got, want)
		}
		if got := Allows(level, 5); got != want {
			t.Errorf("Allows(%d, 5) = %v, want %v", level, got, want)
		}
	}
}

func TestEachLevelAddsAFact(t *testing.T) {
	t.Parallel()
	for level := uint64(2); level <= Newest; level++ {
		if *At(level) == *At(level - 1) {
			t.Errorf("level %d has the same facts as level %d", level, level-1)
		}
	}
}

func TestNewestLevelTurnsOnAllSwitches(t *testing.T) {
	t.Parallel()
	for field, on := range reflect.ValueOf(At(Newest).Switches()).Fields() {
		if !on.Bool() {
			t.Errorf("the switch %s is off", field.Name)
		}
	}
}
