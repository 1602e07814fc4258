package forecast

import (
	"math/rand/v2"
	"testing"
)

// BenchmarkSampledEvent measures the whole way of an event: the sampler, the encoding and the simulation of a full cache with TTLs.
func BenchmarkSampledEvent(b *testing.B) {
	const keys, perStep = 16_000, 4096
	m := NewModel(Group{Memory{Limit: keys * 100 / 5}, make([]Rule, 1)}, Budget{Keys: keys, Events: 2 * perStep}, 0)
	s := new(Sampler)
	s.Configure(perStep, true)
	s.SetShifts(m.Shifts())
	random := rand.New(rand.NewPCG(1, 1))
	for now := int64(1); b.Loop(); now++ {
		e := Event{Kind: Read, Hash: random.Uint64N(keys), Time: now, Size: 100, Deadline: now + hour, Found: now%3 == 0, Evictable: true}
		if now%3 == 2 {
			e.Kind = Write
		}
		s.SetIndex(uint64(now / 10))
		s.Add(e)
		if now%perStep == 0 {
			batch, _ := s.Drain()
			encoded, _ := batch.Events.MarshalBinary()
			if err := batch.Events.UnmarshalBinary(encoded); err != nil {
				b.Fatal(err)
			}
			m.Add(batch)
			m.Step(batch.Index, now)
		}
	}
}
