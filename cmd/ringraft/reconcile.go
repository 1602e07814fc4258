package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"iter"
	"path/filepath"
	"strings"
	"unicode/utf8"

	"github.com/urfave/cli/v2"

	"github.com/ringraft/ringraft/queue"
	"github.com/ringraft/ringraft/reconcile"
)

func (con *console) reconcileCommand() *cli.Command {
	return &cli.Command{
		Name:      "reconcile",
		Usage:     "compare the records under a prefix with another list",
		ArgsUsage: "PREFIX",
		Description: `Reads the list from a file: CSV whose first line names the columns, or a JSON object per
line. Prints a line per difference: its kind, the key, the value here, and the value there.
The kinds are: missing here, missing there, different, and repeated (twice in the list).

The list has the keys without PREFIX, in the column --key-column. --fields are the columns to compare
with the fields of the same name in the records' values, which are JSON objects then.
GROSS=amount compares the column GROSS with the field amount. 12.50 equals 12.5. Without
--fields, the column value is compared with the whole value.

Both sides can be larger than the memory. The list is sorted in $TMPDIR, which needs as much
room as the list. Others may write meanwhile. A record that equals the list by then is not reported.

With --queue, each difference also becomes a job, with the id RUN/KEY. The queue shows how
old it is: see ringraft queue.

JSON: {"kind","key","here","there"}, a line each.
Exit code 4: there are differences.

Examples:
  ringraft reconcile pay/2026-12-23/ --with settled.csv \
    --key-column payment_id --fields amount,currency
  zcat settled.csv.gz | ringraft reconcile pay/ --with - --format csv \
    --key-column id --keys-only
  ringraft reconcile user: --with yesterday.jsonl --whole-keys
  ringraft reconcile stock/ --with stock.csv --queue differences \
    --run stock --owner warehouse`,
		Flags: withClientFlags(
			&cli.StringFlag{Name: "with", Usage: "`FILE` with the list, or - for standard input"},
			&cli.StringFlag{Name: "format", Usage: "`FORMAT` of the list: csv or jsonl", DefaultText: "as the file's name ends"},
			&cli.StringFlag{Name: "key-column", Aliases: []string{"id"}, Usage: "`COLUMN` with the key", Value: "key"},
			&cli.StringFlag{Name: "fields", Usage: "`COLUMN,…` to compare with fields of the values"},
			&cli.BoolFlag{Name: "keys-only", Usage: "compare no values"},
			&cli.BoolFlag{Name: "whole-keys", Usage: "the list has keys with PREFIX, as export writes them. Other keys are left out"},
			&cli.StringFlag{Name: "queue", Usage: "`NAME` of the queue that gets a job for each difference"},
			&cli.StringFlag{Name: "run", Usage: "`NAME` of the comparison. A difference that is found again gets no second job", DefaultText: "PREFIX"},
			&cli.StringFlag{Name: "owner", Usage: "`NAME` of the team that should do the jobs"},
			&cli.StringFlag{Name: "separator", Usage: "`CHARACTER` between the columns of CSV", Value: ","},
		),
		Action: con.command(1, 1, reconcileList),
	}
}

func reconcileList(ctx context.Context, cmd *command, args []string) error {
	format, read := cmd.listFormat(args[0])
	if cmd.mistake != nil {
		return cmd.mistake
	}
	in, _, err := cmd.openInput(cmd.c.String("with"))
	if err != nil {
		return err
	}
	defer in.Close()
	if err := cmd.connect(); err != nil {
		return err
	}
	list := read(in, format)
	if cmd.c.Bool("whole-keys") {
		list = only(list, func(r reconcile.Record) bool { return strings.HasPrefix(r.Key, args[0]) })
	}
	comparison := reconcile.Comparison{Client: cmd.client, Prefix: args[0], Value: format.Value, KeysOnly: format.KeysOnly}
	found, opened := 0, 0
	print := func(d reconcile.Difference) error {
		found++
		return cmd.printDifference(d)
	}
	differences := comparison.Differences(ctx, list)
	if name := cmd.c.String("queue"); name != "" {
		opened, err = reconcile.Open(ctx, queue.New(cmd.client, name), cmp.Or(cmd.c.String("run"), args[0]), cmd.c.String("owner"), differences, print)
	} else {
		for d, failure := range differences {
			if err = failure; err == nil {
				err = print(d)
			}
			if err != nil {
				break
			}
		}
	}
	if err != nil {
		return fmt.Errorf("comparing, after %d differences: %w", found, err)
	}
	cmd.note("differences: %d; records here: %d, there: %d", found, comparison.Here, comparison.There)
	if opened > 0 {
		cmd.note("new jobs: %d", opened)
	}
	if found > 0 {
		return verdict(exitCondition)
	}
	return nil
}

type listReader = func(io.Reader, reconcile.Format) iter.Seq2[reconcile.Record, error]

// listFormat returns what the flags say about the list.
func (f *flags) listFormat(prefix string) (reconcile.Format, listReader) {
	file := f.c.String("with")
	if file == "" {
		f.refuse(usagef("--with is missing; it names the file to compare with"))
	}
	kind := cmp.Or(f.c.String("format"), strings.TrimPrefix(filepath.Ext(file), "."))
	readers := map[string]listReader{"csv": reconcile.CSV, "jsonl": reconcile.JSONLines}
	if readers[kind] == nil {
		f.refuse(usagef("--format is %q; it must be csv or jsonl", kind))
	}
	comma, size := utf8.DecodeRuneInString(f.c.String("separator"))
	if size == 0 || size != len(f.c.String("separator")) || strings.ContainsRune("\"\r\n\ufffd", comma) {
		f.refuse(usagef("--separator is %q; it must be one character, such as ; or a tab", f.c.String("separator")))
	}
	format := reconcile.Format{Key: f.c.String("key-column"), KeysOnly: f.c.Bool("keys-only"), Comma: comma}
	if !f.c.Bool("whole-keys") {
		format.Prefix = prefix
	}
	if text := f.c.String("fields"); text != "" {
		if format.KeysOnly {
			f.refuse(usagef("--fields and --keys-only cannot be used together"))
		}
		for column := range strings.SplitSeq(text, ",") {
			there, here, renamed := strings.Cut(column, "=")
			if !renamed {
				here = there
			}
			if there == "" || here == "" {
				f.refuse(usagef("--fields is %q; it must be a list COLUMN,COLUMN=FIELD,…", text))
			}
			format.Fields = append(format.Fields, reconcile.Field{Here: here, There: there})
		}
	}
	return format, readers[kind]
}

func (cmd *command) printDifference(d reconcile.Difference) error {
	if !cmd.inJSON {
		return cmd.print(fmt.Sprintf("%s\t%s\t%s\t%s", d.Kind, escape(d.Key), shown(d.Here), shown(d.There)))
	}
	return cmd.printJSON(d)
}

// shown returns a value for a column of text, - for none.
func shown(value []byte) string {
	if value == nil {
		return "-"
	}
	return escape(string(value))
}
