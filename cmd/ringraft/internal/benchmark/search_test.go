package benchmark

import (
	"errors"
	"testing"

	"github.com/ringraft/ringraft/internal/net/loadgen"
	"github.com/ringraft/ringraft/internal/op"
)

func TestTheSearchFindsTheHighestRate(t *testing.T) {
	overloads := map[string]loadgen.Result{
		"slow":     {OK: 1, P99: 10},
		"refusing": {OK: 1, Errors: 1},
		"behind":   {OK: 1, Unsent: 1},
		"silent":   {},
	}
	for name, overloaded := range overloads {
		for _, capacity := range []float64{0, 13_000, 61_000, 100_000} {
			got, err := highestRate(100_000, 10, func(rate float64) (loadgen.Result, error) {
				if rate > capacity {
					return overloaded, nil
				}
				return loadgen.Result{OK: 1, P99: 9.9, OpsPerS: rate}, nil
			})
			if got.OpsPerS > capacity || got.OpsPerS*precision < capacity || errors.Is(err, op.ErrUnavailable) != (capacity == 0) {
				t.Errorf("%s beyond %v/s: got %v/s, %v", name, capacity, got.OpsPerS, err)
			}
		}
	}
}
