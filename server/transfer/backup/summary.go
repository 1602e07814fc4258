package backup

import (
	"cmp"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterid"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/raftfsm"
	"github.com/ringraft/ringraft/rule"
	"github.com/ringraft/ringraft/server/transfer"
)

// Summary describes a backup that was read and checked.
type Summary struct {
	clusterop.Saved
	placement.Configuration
	// HasConfiguration is false for a backup of release 1.1.0 or earlier. Only its rules and its policy are known, from its groups.
	HasConfiguration bool

	Hash         op.Hash
	Sizes        []GroupSize
	Slots        []int64 // logical bytes of each, as they were stored
	Compression  Compression
	LongestValue int64 // bytes of a string, or of a page of elements

	corrections map[uint64]int64 // by group, see Correction
}

// GroupSize is how much a backup has of a group.
type GroupSize struct {
	Group   uint64
	Records uint64
	Bytes   int64
}

// Summarize reads and checks the whole backup.
func (r *Reader) Summarize() (Summary, error) {
	s := Summary{Saved: r.Saved, Hash: clusterid.Hash(r.Cluster), HasConfiguration: len(r.Config) > 0, Slots: make([]int64, op.Slots)}
	s.corrections = map[uint64]int64{}
	var newest op.GroupSettings
	err := r.Each(s.measureValues, func(group uint64, c raftfsm.Contents) {
		if c.Settings.Epoch >= newest.Epoch {
			newest = c.Settings
		}
		s.corrections[group] = Correction(c.Time, r.Time-r.WallOffset)
		s.Sizes = append(s.Sizes, GroupSize{group, c.Records, c.Bytes})
		for slot, size := range c.Slots {
			s.Slots[slot] += size
		}
	})
	if err != nil {
		return s, err
	}
	if s.HasConfiguration {
		err = op.DecodeDetail(r.Config, &s.Configuration)
		return s, damaged(cmp.Or(err, s.Configuration.Check()))
	}
	if s.Rules, _, err = newest.Rules.Decode(); err != nil {
		return s, damaged(err)
	}
	s.Settings, err = s.Settings.Set("maxmemory-policy", rule.Policy(newest.Eviction).String())
	return s, damaged(err)
}

func (s *Summary) measureValues(slot uint16, records []op.Adopted) error {
	for _, r := range records {
		s.Compression.add(slot, &r)
		s.LongestValue = max(s.LongestValue, int64(min(r.Length(), op.MaxValueLimit))) // the highest setting allows longer strings
	}
	return nil
}

// ChosenSettings returns the backup's settings that differ from their defaults.
func (s *Summary) ChosenSettings() []placement.Setting { return chosenSettings(s.Settings) }

// Demand returns the bytes that the groups of a cluster would get.
func (s *Summary) Demand(m placement.Map) *transfer.Demand {
	demand := transfer.NewDemand(m)
	for slot, size := range s.Slots {
		demand.AddToGroup(uint16(slot), size)
	}
	s.Compression.addTo(demand, m)
	return demand
}
