package benchmark

import (
	"context"
	"fmt"
	"math"

	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/internal/net/loadgen"
	"github.com/ringraft/ringraft/internal/op"
)

const (
	// maxTrials is how many rates a search tries.
	maxTrials = 7
	// precision is the ratio between a rate that is too high and one that is not, at which a search ends.
	precision = 1.07
)

// measure runs the load once, or searches for its highest rate.
func (b *benchRun) measure(ctx context.Context, cmd *console.Invocation) (loadgen.Result, error) {
	result, err := b.run(ctx, cmd, b.load.Duration, "measuring, ms")
	if err != nil || b.described.MaxP99 == 0 || result.OK == 0 {
		return result, err
	}
	return highestRate(result.OpsPerS, b.described.MaxP99, func(rate float64) (loadgen.Result, error) {
		b.load.Rate = rate
		b.load.Backlog = int(rate)
		b.described.Rate = rate
		trial, err := b.run(ctx, cmd, b.load.Duration, fmt.Sprintf("trying %.0f/s, ms", rate))
		cmd.Note("%.0f requests/s: p99 %.1f ms, %d without an answer", rate, trial.P99, unanswered(trial))
		return trial, err
	})
}

// highestRate bisects the rates below that of a closed loop. maxP99 is in ms. With an error, the result is that of the last trial.
func highestRate(ceiling, maxP99 float64, try func(rate float64) (loadgen.Result, error)) (best loadgen.Result, err error) {
	var floor float64
	var trial loadgen.Result
	for i := 0; i < maxTrials && ceiling > floor*precision; i++ {
		rate := math.Ceil((floor + ceiling) / 2)
		trial, err = try(rate)
		switch {
		case err != nil:
			return trial, err
		case trial.OK > 0 && trial.P99 < maxP99 && unanswered(trial) == 0:
			floor = rate
			best = trial
		default:
			ceiling = rate
		}
	}
	if floor == 0 {
		return trial, op.Unavailable("no rate has met --max-p99: at %.0f requests/s, the p99 is %.3f ms, and %d got no answer", ceiling, trial.P99, unanswered(trial))
	}
	return best, nil
}

func unanswered(r loadgen.Result) int64 { return r.Errors + r.Unknown + r.Unsent }
