package raftfsm_test

import (
	"reflect"
	"testing"

	"go.uber.org/goleak"

	. "github.com/ringraft/ringraft/raftfsm/internal/fsmtest"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func TestHarnessTurnsOnEverySwitch(t *testing.T) {
	for field, value := range reflect.ValueOf(NewFSM().Settings()).Fields() {
		if value.Kind() == reflect.Bool && !value.Bool() {
			t.Errorf("%s is off: add it to atLevel", field.Name)
		}
	}
}
