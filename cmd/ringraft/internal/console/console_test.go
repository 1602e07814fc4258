package console

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/ringraft/ringraft/internal/op"
)

func TestExitCodes(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name string
		err  error
		want int
	}{
		{"done", nil, ExitDone},
		{"anything else", errors.New("no space left"), ExitFailed},
		{"usage", Usagef("--ttl is wrong"), ExitUsage},
		{"the cluster refuses a field", op.Invalid("value", "has 9 bytes"), ExitUsage},
		{"not found", op.ErrNotFound, ExitNotFound},
		{"the state does not allow it", &op.Error{Kind: op.KindConflict}, ExitCondition},
		{"out of memory", &op.Error{Kind: op.KindOutOfMemory}, ExitFailed},
		{"unavailable", op.Unavailable("no leader"), ExitUnavailable},
		{"another node serves it", &op.Error{Kind: op.KindWrongNode}, ExitUnavailable},
		{"unavailable at a deadline", fmt.Errorf("%w: %w", op.ErrUnavailable, context.DeadlineExceeded), ExitUnavailable},
		{"outcome unknown", op.UnknownOutcome("the connection broke"), ExitUnknown},
		{"unknown outweighs unavailable", errors.Join(op.ErrUnavailable, op.ErrUnknownOutcome), ExitUnknown},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			wrapped := c.err
			if wrapped != nil {
				wrapped = fmt.Errorf("doing something: %w", c.err)
			}
			if got := ExitCode(wrapped); got != c.want {
				t.Errorf("exitCode(%v) = %d, want %d", wrapped, got, c.want)
			}
		})
	}
}

func TestTextOfManualPagesIsNoCommand(t *testing.T) {
	t.Parallel()
	if got, want := roffText(".TH a\\b\n\n  'x'\n.y"), "\\&.TH a\\eb\n.PP\n.nf\n  \\(aqx\\(aq\n.fi\n\\&.y"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestTerminalsGetOnlyText(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"Söder\t👩‍🔧 \\ שלום\r\n\ufffd\n": "Söder\t👩‍🔧 \\ שלום\r\n\ufffd\n",
		"\x1b[31m\x07\b\x00":             `\x1b[31m\x07\x08\x00`,
		"paid\rdue\r":                    `paid\rdue\r`,
		"\u009b31m\x7f\x9b":              `\u009b31m\u007f\x9b`,
		"\u202egnp.exe\u2066\u2028":      `\u202egnp.exe\u2066\u2028`,
		"\xe2\x80":                       `\xe2\x80`,
	} {
		for _, size := range []int{1, 2, len(text)} { // a buffer ends anywhere
			var screen bytes.Buffer
			w := &textWriter{terminal: &screen}
			for rest := text; rest != ""; rest = rest[min(size, len(rest)):] {
				if _, err := w.Write([]byte(rest[:min(size, len(rest))])); err != nil {
					t.Fatal(err)
				}
			}
			if w.flush(); screen.String() != want {
				t.Errorf("%q in writes of %d bytes: %q, want %q", text, size, &screen, want)
			}
		}
	}
}
