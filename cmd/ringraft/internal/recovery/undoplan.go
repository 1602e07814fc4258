package recovery

import (
	"bufio"
	"bytes"
	"fmt"
	"strings"

	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/undo"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/internal/sys/bytesize"
	"github.com/ringraft/ringraft/internal/sys/reuse"
	"github.com/ringraft/ringraft/internal/text/document"
	"github.com/ringraft/ringraft/server/transfer"
)

// This file shows the plan of an undo: to people on the standard error, and whole as JSON.

// previewUndo takes the reason of the restore point, or "".
func previewUndo(cmd *console.Invocation, scope undo.Scope, plan *undo.Plan, event string) {
	cmd.Note("%s: %d to restore, %d to revert, %d to delete, %d unchanged", describeScope(scope), plan.Restored, plan.Reverted, plan.Deleted, plan.Unchanged)
	for _, c := range plan.Samples {
		cmd.Note("  %-7s  %s", c.Action, describeKey(c))
	}
	noteMore(cmd, plan.Changes(), len(plan.Samples))
	leftAlone := func(n int64, what string) {
		if n > 0 {
			cmd.Note("left alone: %d %s", n, what)
		}
	}
	leftAlone(plan.Kept, "newer keys")
	leftAlone(plan.Expired, "keys that would have expired by now")
	leftAlone(plan.Native, "native locks, rate limits and queues: "+plan.NativeNames.String())
	leftAlone(plan.Locks-plan.Withheld, "locks of Redis clients")
	leftAlone(plan.Withheld, "absent keys that may be released locks; if they are not, add --with-locks")
	for _, c := range plan.WithheldSamples {
		cmd.Note("  %s", describeKey(c))
	}
	noteMore(cmd, plan.Withheld, len(plan.WithheldSamples))
	if plan.Conflicts > 0 {
		previewConflicts(cmd, plan, event)
		previewChoices(cmd, scope, plan)
	}
	if plan.Counts == (undo.Counts{}) && strings.Contains(string(scope.Prefix), "*") {
		cmd.Note("PREFIX is no pattern: leave out the *")
	}
}

func describeKey(c undo.Change) string {
	text := fmt.Sprintf("%-6s  %s", c.Type, console.Quoted(string(c.Key)))
	if c.Database != 0 {
		text += fmt.Sprint(" in database ", c.Database)
	}
	return text
}

func noteMore(cmd *console.Invocation, all int64, shown int) {
	if more := all - int64(shown); more > 0 {
		cmd.Note("  and %d more", more)
	}
}

func previewConflicts(cmd *console.Invocation, plan *undo.Plan, event string) {
	if event == clusterop.PointFlush {
		cmd.Note("created again since the flush: %d keys", plan.Conflicts)
	} else {
		cmd.Note("created again or changed since then: %d keys", plan.Conflicts)
	}
	for _, e := range plan.ConflictSamples {
		cmd.Note("  %s: %s then, %s now", describeKey(e.Change), bytesize.Format(e.PastBytes), bytesize.Format(e.LiveBytes))
	}
	noteMore(cmd, plan.Conflicts, len(plan.ConflictSamples))
}

func previewChoices(cmd *console.Invocation, scope undo.Scope, plan *undo.Plan) {
	if scope.Into != nil {
		cmd.Note("these keys keep their contents; another database in --into-db would get the old ones")
		return
	}
	mark := func(chosen bool) string {
		if chosen {
			return "*"
		}
		return " "
	}
	newer := ""
	if plan.Newer > 0 {
		newer = fmt.Sprintf(", and %d newer keys", plan.Newer)
	}
	cmd.Note("an undo cannot merge them. What each choice loses (* is this command):")
	cmd.Note("%s plain undo      their new contents%s. In a job queue, the new jobs are lost", mark(!scope.MissingOnly), newer)
	cmd.Note("%s --missing-only  their old contents. In a job queue, the old jobs never run", mark(scope.MissingOnly))
	cmd.Note("  --into-db N     nothing. The old keys go to an empty database, where a second worker can run the old jobs")
}

type undoDocument struct {
	To     int64 `json:"to"`
	Before int64 `json:"before,omitempty"` // the time to go back to for undoing this
	undo.Counts
	Conflicts int64 `json:"conflicts"`
	Withheld  int64 `json:"withheld"`
	transfer.EvictedDocument
}

func newUndoDocument(to int64, plan *undo.Plan) undoDocument {
	return undoDocument{To: to, Counts: plan.Counts, Conflicts: plan.Conflicts, Withheld: plan.Withheld}
}

type plannedKeyDocument struct {
	Action   string `json:"action"`
	Database int    `json:"database"`
	document.KeyField
	Type      string `json:"type"`
	Conflict  bool   `json:"conflict,omitempty"`
	PastBytes int64  `json:"past_bytes,omitempty"`
	LiveBytes int64  `json:"live_bytes,omitempty"`
}

// printWholePlan prints doc with the further field "keys". The list may not fit into memory.
func printWholePlan(cmd *console.Invocation, doc undoDocument, plan *undo.Plan) error {
	out := bufio.NewWriter(cmd.Stdout)
	var encoded bytes.Buffer
	write := func(before string, v any, cut string) {
		reuse.Poison(encoded.Bytes())
		encoded.Reset()
		_ = console.WriteJSON(&encoded, v) // never fails
		_, _ = out.WriteString(before)     // Flush has the error
		_, _ = out.Write(bytes.TrimSuffix(encoded.Bytes(), []byte(cut)))
	}
	write("", doc, "}\n")
	_, _ = out.WriteString(`,"keys":[`)
	separator := ""
	for e, err := range plan.Entries() {
		if err != nil {
			return err
		}
		write(separator, plannedKeyDocument{e.Action, e.Database, document.NewKey(e.Key), e.Type, e.Conflict, e.PastBytes, e.LiveBytes}, "\n")
		separator = ","
	}
	_, _ = out.WriteString("]}\n")
	return out.Flush()
}
