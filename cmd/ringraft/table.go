package main

import (
	"fmt"
	"io"
	"iter"
	"text/tabwriter"
	"time"
)

// newTable returns a writer that aligns the columns of tab-separated lines. Flush
// prints them.
func newTable(w io.Writer) *tabwriter.Writer {
	return tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
}

// printEach prints the items as lines of JSON, or as a table under a heading. row returns cells with tabs between them.
// doing is for an error of items.
func printEach[T any](cmd *command, doing string, items iter.Seq2[T, error], doc func(T) any, heading string, row func(T) string) error {
	t := newTable(cmd.out)
	if !cmd.inJSON {
		fmt.Fprintln(t, heading)
	}
	for item, err := range items {
		switch {
		case err != nil:
			return fmt.Errorf("%s: %w", doing, err)
		case cmd.inJSON:
			err = cmd.printJSON(doc(item))
		default:
			_, err = fmt.Fprintln(t, row(item))
		}
		if err != nil {
			return err
		}
	}
	return t.Flush()
}

// only leaves out the items that keep refuses. Errors stay.
func only[T any](items iter.Seq2[T, error], keep func(T) bool) iter.Seq2[T, error] {
	return func(yield func(T, error) bool) {
		for item, err := range items {
			if (err != nil || keep(item)) && !yield(item, err) {
				return
			}
		}
	}
}

// age returns how long ago t was, in whole seconds.
func age(t time.Time) time.Duration { return max(time.Since(t), 0).Round(time.Second) }
