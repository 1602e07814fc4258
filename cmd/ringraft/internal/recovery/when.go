package recovery

import (
	"errors"
	"fmt"
	"time"

	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/server/transfer/archive"
)

// askWhen is archive.ParseWhen for a flag. If the clocks have shown the time twice, it asks which one is meant, unless --yes forbids that.
func askWhen(cmd *console.Invocation, flag string, now time.Time) (archive.When, error) {
	when, err := archive.ParseWhen(cmd.CLI.String(flag), now)
	twice, ambiguous := errors.AsType[*archive.AmbiguousError](err)
	if !ambiguous || cmd.CLI.Bool("yes") || cmd.UsageErr != nil {
		return when, err
	}
	cmd.Note("the clocks were set back, so %s came twice:", console.Quoted(cmd.CLI.String(flag)))
	for i, at := range twice.Times {
		zone, _ := at.Zone()
		cmd.Note("  %d  %s (%s), %v ago", i+1, archive.FormatTime(at.UnixMilli(), at.Location()), zone, now.Sub(at).Round(time.Second))
	}
	answer, _ := cmd.Prompt(cmd.CLI.Context, "Type 1 or 2: ") // an interruption is no answer
	for i, at := range twice.Times {
		if answer == fmt.Sprint(i+1) {
			return archive.When{Time: at.UnixMilli()}, nil
		}
	}
	return when, err
}
