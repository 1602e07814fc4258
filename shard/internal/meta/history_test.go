package meta

import (
	"bytes"
	"fmt"
	"reflect"
	"testing"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/placement"
)

// firstState returns a state with the first map of a cluster at a feature level.
func firstState(t *testing.T, level uint64) *State {
	t.Helper()
	first := threeNodes(t)
	first.FeatureLevel = level
	s := NewState(func(placement.Map) {})
	s.apply(t, Command{Init: &first, Time: 1000})
	return s
}

func (s *State) apply(t *testing.T, c Command) {
	t.Helper()
	if p := s.Apply(op.EncodeDetail(c)).(Result); p.Kind != 0 {
		t.Fatal(p.Err())
	}
}

// TestHistoryIsTheSameOnAllReplicas, also on one that begins with a snapshot, and keeps the last events.
func TestHistoryIsTheSameOnAllReplicas(t *testing.T) {
	t.Parallel()
	s, late := firstState(t, op.ClusterEvents), NewState(func(placement.Map) {})
	for i := range maxEvents + 500 {
		if i == 700 {
			install, err := late.Decode(s.Encode())
			if err != nil {
				t.Fatal(err)
			}
			install()
		}
		c := Command{Setting: &Setting{Name: "max-bytes", Value: fmt.Sprintf("%dMiB", 100+i)}, Time: int64(2000 + i - i%7*3)} // by several clocks
		s.apply(t, c)
		if i >= 700 {
			late.apply(t, c)
		}
	}
	all := s.history.all()
	if len(all) != maxEvents || !reflect.DeepEqual(all, late.history.all()) {
		t.Fatalf("%d events, and %d on the late replica; want the same %d", len(all), len(late.history.all()), maxEvents)
	}
	for i, e := range all {
		if want := uint64(502 + i); e.Number != want || i > 0 && e.Time < all[i-1].Time {
			t.Fatalf("event %+v follows another one; want number %d, and no earlier time", e, want)
		}
	}
	if got := s.history.after(1499); len(got) != 2 || got[0].Number != 1500 || got[1].Value != "1599MiB" {
		t.Errorf("behind 1499: %+v", got)
	}
	if got := s.history.after(1501); len(got) != 0 {
		t.Errorf("behind the last: %+v", got)
	}
}

// TestABrokenLockIsOneEvent, also if its leader tells it twice. The cluster map stays as it is.
func TestABrokenLockIsOneEvent(t *testing.T) {
	t.Parallel()
	s := firstState(t, op.BrokenLocks)
	epoch := s.current.Epoch
	for _, token := range []uint64{7, 7, 8} {
		s.apply(t, Command{Broken: &BrokenLock{"l", token}, Time: 5000})
	}
	if events := s.history.after(1); len(events) != 2 || events[0].Token != 7 || events[1].Token != 8 || s.current.Epoch != epoch {
		t.Errorf("epoch %d, was %d; events %+v", s.current.Epoch, epoch, events)
	}
}

// TestOlderVersionsReadTheMetaState: until the level allows more, it is the map and nothing else.
func TestOlderVersionsReadTheMetaState(t *testing.T) {
	t.Parallel()
	s := firstState(t, op.ClusterEvents-1)
	s.apply(t, Command{Setting: &Setting{Name: "max-bytes", Value: "1GiB"}, Time: 5000, Why: "x"})
	if got := s.Encode(); !bytes.Equal(got, op.EncodeDetail(s.current)) {
		t.Errorf("the state is %q, not the map alone", got)
	}
	old := op.EncodeDetail(s.current)
	s.apply(t, Command{Features: op.ClusterEvents, Time: 6000})
	events := s.history.all()
	if len(events) != 1 || events[0].String() != "the feature level is 7 now" || events[0].Time != 6000 {
		t.Errorf("after the upgrade: %+v", events)
	}
	install, err := s.Decode(old)
	if err != nil {
		t.Fatal(err)
	}
	if install(); len(s.history.all()) != 0 || s.current.FeatureLevel != op.ClusterEvents-1 {
		t.Errorf("an old state has level %d and the events %+v", s.current.FeatureLevel, s.history.all())
	}
}
