package benchmark

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"

	"github.com/urfave/cli/v2"

	"github.com/ringraft/ringraft/cmd/ringraft/internal/bench"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/internal/net/loadgen"
)

// maxResult bounds a result's file, in bytes.
const maxResult = 16 << 20

func benchCompareCommand(con *console.Console) *cli.Command {
	return &cli.Command{
		Name:      "compare",
		Usage:     "compare two results of bench",
		ArgsUsage: "A.json B.json",
		Description: fmt.Sprintf(`Prints every figure of both results, and the ratio B/A.

A ratio below %v in either direction is a tie: two runs of the same load differ by that
much if the machine does other work too.

JSON: [{"figure","a","b","ratio","verdict"}]. verdict is tie, better or worse.

Examples:
  ringraft bench > a.json
  ringraft bench --clients 256 > b.json
  ringraft bench compare a.json b.json`, bench.Tie),
		Flags:  []cli.Flag{console.OutputFlag("text")},
		Action: con.Action(2, 2, compareResults),
	}
}

func compareResults(_ context.Context, cmd *console.Invocation, args []string) error {
	a, err := readResult(args[0])
	if err != nil {
		return err
	}
	b, err := readResult(args[1])
	if err != nil {
		return err
	}
	list := bench.Compare(a, b)
	if cmd.JSON {
		return cmd.PrintJSON(list)
	}
	t := console.NewTable(cmd.Stdout)
	fmt.Fprintln(t, "FIGURE\tA\tB\tB/A\t")
	for _, c := range list {
		ratio := "–"
		if c.Ratio != 0 {
			ratio = fmt.Sprintf("%.2f", c.Ratio)
		}
		fmt.Fprintf(t, "%s\t%v\t%v\t%s\t%s\n", c.Figure, c.A, c.B, ratio, c.Verdict)
	}
	return t.Flush()
}

func readResult(path string) (r loadgen.Result, err error) {
	f, err := os.Open(path)
	if err != nil {
		return r, err
	}
	defer f.Close()
	decoder := json.NewDecoder(io.LimitReader(f, maxResult))
	if err := decoder.Decode(&r); err != nil {
		return r, fmt.Errorf("%s is not a bench result: %w", path, err)
	}
	if r.Seconds == 0 {
		return r, fmt.Errorf("%s is not a bench result: it has no seconds", path)
	}
	return r, nil
}
