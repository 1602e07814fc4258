package recovery

import (
	"fmt"
	"strings"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/client/direct"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/sys/tempfile"
	"github.com/ringraft/ringraft/server/transfer/backup"
)

// This file restores a backup into a cluster with another hash. See docs/reference/slots.md.

// shownOutboxes is how many outboxes a message names.
const shownOutboxes = 10

// convert makes f yield its records for the cluster's hash. It changes nothing in the cluster. The notes say what is left out.
// Only a conversion that leaves something out needs --convert.
func (f *backupFile) convert(cmd *console.Invocation, from op.Hash) (notes []string, err error) {
	to := direct.Of(cmd.Client).SlotHash()
	r, err := f.newReader()
	if err != nil {
		return nil, err
	}
	scratch, err := createTemp()
	if err != nil {
		return nil, err
	}
	f.scratch = tempfile.NewSpool(scratch)
	f.conversion, err = r.Convert(to, f.scratch)
	if err != nil {
		return nil, err
	}
	notes, err = checkStranded(cmd, &f.conversion.Stranded)
	if cmd.CLI.Bool("convert") {
		return notes, err
	}
	difference := fmt.Sprintf("the backup is of a cluster with --slots %s, and this one has --slots %s", from, to)
	if err != nil || len(notes) > 0 {
		return nil, fmt.Errorf("%s, so some records would be left out; add --convert, or restore into a cluster with --slots %s: %w",
			difference, from, client.ErrConditionNotMet)
	}
	return []string{difference + "; all records are converted, and some versions rise"}, nil
}

// checkStranded refuses a conversion that loses something that programs may need, unless flags allow that.
func checkStranded(cmd *console.Invocation, s *backup.Stranded) (notes []string, err error) {
	var problems []string
	if s.Unknown > 0 {
		problems = append(problems, fmt.Sprintf("this version cannot convert %d records; use the version of the backup's cluster", s.Unknown))
	}
	undrained := s.Undrained()
	if len(undrained) > 0 && !cmd.CLI.Bool("discard-events") {
		problems = append(problems, fmt.Sprintf("the outboxes %q have unhandled events, which cannot be converted; let their consumers finish and save again, or add --discard-events",
			undrained[:min(len(undrained), shownOutboxes)]))
	}
	if s.Answers > 0 && !cmd.CLI.Bool("discard-idempotency-keys") {
		problems = append(problems, fmt.Sprintf("%d HTTP idempotency keys last until %s, and cannot be converted; if no client will repeat these requests, add --discard-idempotency-keys",
			s.Answers, formatTime(s.AnswersEnd)))
	}
	if len(problems) > 0 {
		return nil, fmt.Errorf("%s: %w", strings.Join(problems, ". Also, "), client.ErrConditionNotMet)
	}
	if s.Events > 0 {
		notes = append(notes, fmt.Sprintf("outboxes start empty: %d stored events are left out, of %v", s.Events, s.Outboxes()))
	}
	if s.Answers > 0 {
		notes = append(notes, fmt.Sprintf("%d HTTP idempotency keys are left out", s.Answers))
	}
	return notes, nil
}
