package console

import (
	"encoding/json"
	"fmt"
	"io"
	"iter"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/schollz/progressbar/v3"

	"github.com/ringraft/ringraft/internal/text/document"
)

// NewKey returns the JSON field of a key.
func NewKey(key string) document.KeyField { return document.NewKey([]byte(key)) }

// NewValue returns the field of a value, where there may be none.
func NewValue(value []byte) *document.ValueField { return new(document.NewValue(value)) }

// Milliseconds returns ttl for a JSON field, nil if it is none.
func Milliseconds(ttl time.Duration) *int64 {
	if ttl == 0 {
		return nil
	}
	return new(ttl.Milliseconds())
}

// PrintJSON prints v to Stdout as a line of JSON.
func (con *Console) PrintJSON(v any) error { return WriteJSON(con.Stdout, v) }

// WriteJSON writes v as a line of JSON, without escapes for HTML.
func WriteJSON(w io.Writer, v any) error {
	enc := json.NewEncoder(w)
	enc.SetEscapeHTML(false)
	return enc.Encode(v)
}

// Print prints v and a newline to Stdout.
func (con *Console) Print(v any) error {
	_, err := fmt.Fprintln(con.Stdout, v)
	return err
}

// Note prints a message for people.
func (con *Console) Note(format string, args ...any) {
	fmt.Fprintf(con.Stderr, format+"\n", args...)
}

// Escape returns s for a line of text. Bytes that cannot be printed, and backslashes, are escaped
// as in a Go string.
func Escape(s string) string {
	quoted := strconv.Quote(s)
	return strings.ReplaceAll(quoted[1:len(quoted)-1], `\"`, `"`)
}

// quotedBytes is how much of a key a message shows.
const quotedBytes = 64

// Quoted returns key for a message. A long key is cut.
func Quoted(key string) string {
	if len(key) <= quotedBytes {
		return strconv.Quote(key)
	}
	return strconv.Quote(key[:quotedBytes]) + "…"
}

// NewTable returns a writer that aligns the columns of tab-separated lines. Flush
// prints them.
func NewTable(w io.Writer) *tabwriter.Writer {
	return tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
}

// PrintEach prints the items as lines of JSON, or as a table under a heading. row returns cells with tabs between them.
// doing is for an error of items.
func PrintEach[T any](cmd *Invocation, doing string, items iter.Seq2[T, error], doc func(T) any, heading string, row func(T) string) error {
	t := NewTable(cmd.Stdout)
	if !cmd.JSON {
		fmt.Fprintln(t, heading)
	}
	for item, err := range items {
		switch {
		case err != nil:
			return fmt.Errorf("%s: %w", doing, err)
		case cmd.JSON:
			err = cmd.PrintJSON(doc(item))
		default:
			_, err = fmt.Fprintln(t, row(item))
		}
		if err != nil {
			return err
		}
	}
	return t.Flush()
}

// NewProgress returns a bar on standard error, which shows only if that is a
// terminal. total is -1 where it is not known.
func (con *Console) NewProgress(total int64, what string, inBytes bool) *progressbar.ProgressBar {
	w := Unguarded(con.Stderr)
	if !con.ErrTerminal {
		w = io.Discard
	}
	return progressbar.NewOptions64(total,
		progressbar.OptionSetWriter(w),
		progressbar.OptionSetVisibility(con.ErrTerminal),
		progressbar.OptionSetDescription(string(visible([]byte(what)))),
		progressbar.OptionShowBytes(inBytes),
		progressbar.OptionShowCount(),
		progressbar.OptionThrottle(100*time.Millisecond),
		progressbar.OptionSetSpinnerChangeInterval(0), // else the bar starts a goroutine
		progressbar.OptionClearOnFinish(),
	)
}

// Warn reports an error that does not end the command.
func (cmd *Invocation) Warn(err error) { cmd.Note("ringraft: %v", err) }

// Redraw replaces the lines that it has drawn before. The terminal cuts long ones, since a line must not become two.
func (con *Console) Redraw() func(lines []string) error {
	drawn := 0
	return func(lines []string) error {
		const noWrap, wrap, clear = "\x1b[?7l", "\x1b[?7h", "\x1b[J"
		up := ""
		if drawn > 0 {
			up = fmt.Sprintf("\x1b[%dA", drawn)
		}
		drawn = len(lines)
		_, err := fmt.Fprint(Unguarded(con.Stdout), up+clear+noWrap+string(visible([]byte(strings.Join(lines, "\n"))))+"\n"+wrap)
		return err
	}
}
