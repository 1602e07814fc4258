package records_test

import (
	"slices"
	"testing"

	"github.com/cespare/xxhash/v2"

	"github.com/ringraft/ringraft/internal/data/forecast"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/raftfsm"
	. "github.com/ringraft/ringraft/raftfsm/internal/fsmtest"
)

func TestSamplerSeesEachAccessAndChangesNoDigest(t *testing.T) {
	key := []byte("k")
	sampled, plain := raftfsm.New(raftfsm.Config{}), raftfsm.New(raftfsm.Config{})
	var s forecast.Sampler
	s.Configure(100, true)
	s.SetShifts([]uint8{0})
	sampled.SetSampler(&s)
	write := func(now int64, o op.Write) {
		Do(t, sampled, now, o)
		Do(t, plain, now, o)
	}
	hint := func([]byte) {}

	write(1, op.Delete{Key: key})
	write(1, op.Set{Key: key, Value: []byte("1"), TTL: 10})
	write(2, op.Add{Key: key, Delta: 1})
	sampled.Reads().ReadInto(nil, op.Get{Key: key}, 2, hint)
	sampled.Reads().ReadInto(nil, op.Get{Key: key}, 2, nil)
	sampled.Reads().View(key, 2, hint, func(v op.GroupView) { v.Lookup(key) })
	sampled.Reads().View(key, 2, nil, func(v op.GroupView) { v.Lookup(key) })
	write(20, op.Set{Key: key})

	batch, _ := s.Drain()
	var got []forecast.Kind
	for _, e := range batch.Events {
		got = append(got, e.Kind)
		if e.Hash != xxhash.Sum64(key) {
			t.Errorf("%+v has another hash than its key", e)
		}
	}
	want := []forecast.Kind{forecast.Delete, forecast.Write, forecast.Update, forecast.Read, forecast.Use, forecast.Expire, forecast.Write}
	if !slices.Equal(got, want) {
		t.Errorf("kinds %v, want %v", got, want)
	}
	if sampled.Mark() != plain.Mark() {
		t.Errorf("%+v with a sampler, and %+v without", sampled.Mark(), plain.Mark())
	}
}
