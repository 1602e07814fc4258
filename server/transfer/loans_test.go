package transfer

import (
	"errors"
	"slices"
	"testing"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/placement"
)

func TestDemandOnALenderMustLeaveTheBorrowerItsKeys(t *testing.T) {
	t.Parallel()
	m, err := placement.New("c", []placement.Node{{ID: "n1", Room: 100 << 20}}, 2, 1, placement.Settings{Automatic: true})
	if err != nil {
		t.Fatal(err)
	}
	m.FeatureLevel = op.NewestFeatures
	m = m.WithLimits().WithLoansFor(map[uint64]placement.Usage{1: {Bytes: 80 << 20}, 2: {}})
	used := Usage{1: {Bytes: 80 << 20, Limit: m.MaxBytesOf(1), Loan: m.MaxBytesOf(1) - 50<<20}, 2: {Limit: 50 << 20}}
	for mib, want := range map[int64]error{19: nil, 21: ErrTooSmall} {
		demand := NewDemand(m)
		demand.AddToGroup(uint16(slices.Index(m.Slots, 2)), mib<<20)
		if err := demand.Check(used, false); !errors.Is(err, want) {
			t.Errorf("%d MiB: %v, want %v", mib, err, want)
		}
	}
}
