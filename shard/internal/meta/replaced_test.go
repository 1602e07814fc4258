package meta

import (
	"reflect"
	"testing"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/compat"
	"github.com/ringraft/ringraft/placement"
)

func TestReplacedValuesAreInSnapshotsFromTheirLevelOn(t *testing.T) {
	for level, want := range map[uint64]int{op.Tenants: 0, compat.Newest: 1} {
		first, err := placement.New("c", []placement.Node{{ID: "n1", Incarnation: "i"}}, 1, 1, placement.Settings{})
		if err != nil {
			t.Fatal(err)
		}
		first.FeatureLevel = level
		state := NewState(func(placement.Map) {})
		state.Apply(op.EncodeDetail(Command{Init: &first}))
		state.Apply(op.EncodeDetail(Command{Setting: &Setting{Name: "databases", Value: "20"}}))
		loaded := NewState(func(placement.Map) {})
		install, err := loaded.Decode(state.Encode())
		if err != nil {
			t.Fatal(err)
		}
		install()
		got := loaded.Cluster().Values
		if len(got) != want || !reflect.DeepEqual(got, state.Cluster().Values) {
			t.Errorf("level %d: got %+v, want %d values as in %+v", level, got, want, state.Cluster().Values)
		}
	}
}
