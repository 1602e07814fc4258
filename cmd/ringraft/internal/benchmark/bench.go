package benchmark

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"runtime"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/ringraft/ringraft/cmd/ringraft/internal/bench"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/internal/net/loadgen"
	"github.com/ringraft/ringraft/internal/op"
)

// CommandName is the name of the command.
const CommandName = "bench"

func benchCommand(con *console.Console) *cli.Command {
	return &cli.Command{
		Name:  CommandName,
		Usage: "benchmark a cluster",
		Description: `Runs a load test against the cluster, and prints the results. An interrupt ends the measurement
early.

How requests are sent:
  default  Each client sends its next request when the last one is answered. --pipeline
           sets how many requests a client has in flight.
  --rate   Requests are due at a fixed rate, whether or not earlier ones are answered.
           Latency counts from the time when a request was due. If more than --backlog
           requests wait, the others are not sent, and count as unsent.

--max-p99 finds the highest --rate whose p99 stays under a limit, without a failed request. It
takes up to eight times --duration, and prints the result of that rate.

Where they go:
  default  to the cluster, with the Go client
  --wire   to the nodes --endpoints in turn, with a plain connection per client. For reads
           that any node can answer. A client sends --pipeline requests in one write, and
           the next ones when all are answered.
  --resp   the same, to Redis servers. For Redis Cluster, or the port of --resp-cluster,
           add --cluster-client.
With --certs, all of them use TLS.

The keys are bench:0, bench:1 and so on. They stay in the cluster. If the load reads, all
keys are stored first, unless you give --no-fill. A read that finds no key counts as answered.

JSON, the default output: {"ops_per_s","p50_ms","p99_ms","p999_ms","max_ms","max_gap_ms",
"max_group_gap_ms","ok","errors","unknown","unsent","seconds","load","series"}.
docs/reference/benchmarks.md explains the fields.
Exit code 5: nothing was answered for 10 s, or no rate has met --max-p99.

Examples:
  ringraft bench --op set --clients 256
  ringraft bench --reads 90% --rate 50000 --zipf 0.99 --report report.html
  ringraft bench --resp 10.0.0.1:6379 --reads 90% --pipeline 16 --max-p99 10ms
  ringraft bench --op get --read local --wire --clients 50 --pipeline 16
  ringraft bench --resp 127.0.0.1:6379 --resp-wait 1 --clients 64 > redis.json
  ringraft bench compare redis.json ringraft.json`,
		Flags:       append(benchFlags(), console.ReadFlag(), console.EndpointsFlag(), console.CertsFlag(), console.UserFlag(), console.ZoneFlag(), console.TimeoutFlag(), console.OutputFlag("json")),
		Subcommands: []*cli.Command{benchCompareCommand(con)},
		Action:      con.Action(0, 0, runBench),
	}
}

// heapBallast stands in for the heap of an application, in bytes. The load itself has only a few MB. So the garbage collector would scan
// the stacks of all callers several times a second, and that would decide the p99.
const heapBallast = 64 << 20

// runBench puts the load on that the flags describe, and prints what came of it.
func runBench(ctx context.Context, cmd *console.Invocation, _ []string) error {
	defer runtime.KeepAlive(make([]byte, heapBallast))
	b := newBenchRun(&cmd.Flags)
	if err := b.connect(ctx, cmd); err != nil {
		return err
	}
	if b.fill {
		bar := cmd.NewProgress(int64(b.described.Keys), "putting keys", false)
		fill := b.load
		fill.Store = b.filler
		err := fill.Fill(ctx, func(keys int) { _ = bar.Add(keys) }) // a bar that cannot be drawn is no reason to stop
		_ = bar.Finish()
		if err != nil {
			return err
		}
	}
	if _, err := b.run(ctx, cmd, b.warmup, "warming up, ms"); err != nil {
		return err
	}
	result, failure := b.measure(ctx, cmd)
	if failures := result.Errors + result.Unknown; failures > 0 {
		cmd.Note("%d requests failed; the first: %v", failures, result.FirstError)
	}
	if err := printBench(cmd, result); err != nil {
		return err
	}
	if err := writeReport(cmd.CLI.String("report"), result); err != nil {
		return err
	}
	if failure == nil && result.OK == 0 {
		if result.FirstError != nil {
			return op.Unavailable("no request was answered: %v", result.FirstError)
		}
		return op.Unavailable("no request was answered within %v", b.load.Duration)
	}
	return failure
}

// run puts the load on for so long, not at all for 0.
func (b *benchRun) run(ctx context.Context, cmd *console.Invocation, duration time.Duration, what string) (loadgen.Result, error) {
	if duration == 0 {
		return loadgen.Result{}, nil
	}
	bar := cmd.NewProgress(duration.Milliseconds(), what, false)
	load := b.load
	load.Duration = duration
	load.Progress = func(elapsed time.Duration) { _ = bar.Set64(elapsed.Milliseconds()) }
	b.described.Started = time.Now()
	var watchers *bench.Watchers
	if b.described.Watchers > 0 {
		watchers = bench.Watch(ctx, cmd.Client, b.described.Watchers)
	}
	var jobs *bench.Jobs
	if b.described.Jobs {
		jobs = bench.StartJobs(ctx, cmd.Client)
		load.Store = jobs
	}
	result, err := load.Run(ctx)
	_ = bar.Finish()
	if jobs != nil {
		err = errors.Join(err, jobs.Finish(context.WithoutCancel(ctx)))
	}
	if watchers != nil {
		result.EventsPerS = float64(watchers.Events()) / time.Since(b.described.Started).Seconds()
		err = errors.Join(err, watchers.Close())
	}
	result.Load = b.described
	return result, err
}

func printBench(cmd *console.Invocation, r loadgen.Result) error {
	if cmd.JSON {
		return cmd.PrintJSON(r)
	}
	t := console.NewTable(cmd.Stdout)
	fmt.Fprintf(t, "operations/s\t%.0f\n", r.OpsPerS)
	fmt.Fprintf(t, "latency p50 / p99 / p99.9 / max\t%.3f / %.3f / %.3f / %.3f ms\n", r.P50, r.P99, r.P999, r.Max)
	fmt.Fprintf(t, "longest gap, of all / of a group\t%.3f / %.3f ms\n", r.MaxGap, r.MaxGroupGap)
	fmt.Fprintf(t, "answered / failed / unknown / not sent\t%d / %d / %d / %d\n", r.OK, r.Errors, r.Unknown, r.Unsent)
	return t.Flush()
}

// writeReport writes the report to the file path, unless that is "".
func writeReport(path string, r loadgen.Result) error {
	if path == "" {
		return nil
	}
	var page bytes.Buffer
	err := bench.WriteReport(&page, r)
	if err == nil {
		err = os.WriteFile(path, page.Bytes(), 0o666)
	}
	return console.Wrapf(err, "--report")
}
