package compat

import (
	"math"
	"reflect"
	"testing"
)

func TestFactHoldsFromItsLevelOn(t *testing.T) {
	t.Parallel()
	for level, want := range map[uint64]bool{0: false, 6: false, 7: true, Newest: true, Newest + 1: true, math.MaxUint64: true} {
		if got := At(level).ClusterEvents; got != want {
			t.Errorf("At(%d).ClusterEvents = %v, want %v", level, got, want)
		}
		if got := Allows(level, 7); got != want {
			t.Errorf("Allows(%d, 7) = %v, want %v", level, got, want)
		}
	}
}

func TestEachLevelAddsAFact(t *testing.T) {
	t.Parallel()
	for level := uint64(Oldest); level <= Newest; level++ {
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
