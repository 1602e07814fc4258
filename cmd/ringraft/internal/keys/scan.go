package keys

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"math"

	"github.com/urfave/cli/v2"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/sys/reuse"
	"github.com/ringraft/ringraft/internal/text/document"
)

func scanCommand(con *console.Console) *cli.Command {
	return &cli.Command{
		Name:      "scan",
		Usage:     "print the keys that start with a prefix",
		ArgsUsage: "[PREFIX]",
		Description: `Prints a line per key, in no particular order. With --values, a tab and the value follow.
Bytes that cannot be printed, and backslashes, are escaped as in a Go string.

JSON: {"items":[{"key","version","ttl_ms"}],"next"}, with --values also "value".
If --limit ends the scan early, next is the cursor for --cursor. In text output the
cursor goes to standard error.

Examples:
  ringraft scan user:
  ringraft scan user: --limit 100 --values -o json`,
		Flags: console.WithClientFlags(
			&cli.IntFlag{Name: "limit", Usage: "print at most `NUMBER` keys; 0 means no limit"},
			&cli.StringFlag{Name: "cursor", Usage: "continue an earlier scan from `CURSOR`"},
			&cli.BoolFlag{Name: "values", Usage: "print the values too"},
			console.ReadFlag(), console.TokenFlag(),
		),
		Action: con.Action(0, 1, scan),
	}
}

func scan(ctx context.Context, cmd *console.Invocation, _ []string) error {
	prefix, limit := cmd.CLI.Args().First(), cmd.CLI.Int("limit")
	if limit < 0 {
		return console.Usagef("--limit is %d; it must be at least 1, or 0 for none", limit)
	}
	var opts []client.ReadOption
	if cmd.CLI.Bool("values") {
		opts = append(opts, client.WithValues())
	}
	if err := cmd.Connect(); err != nil {
		return err
	}
	p := scanPrinter{Invocation: cmd, values: cmd.CLI.Bool("values")}
	next, err := EachPage(ctx, cmd, prefix, cmd.CLI.String("cursor"), limit, p.page, opts...)
	if err != nil {
		return fmt.Errorf("scanning %q: %w", prefix, err)
	}
	return p.end(next)
}

// EachPage reads pages from cursor on, up to limit keys in all (0: to the end), and
// hands them to print. It returns the cursor to go on with, "" at the end.
func EachPage(ctx context.Context, cmd *console.Invocation, prefix, cursor string, limit int, print func([]client.Entry) error, opts ...client.ReadOption) (next string, err error) {
	limit = cmp.Or(limit, math.MaxInt)
	for {
		page, next, err := cmd.Client.ScanPage(ctx, prefix, cursor, min(limit, op.MaxKeys), opts...)
		if err == nil {
			err = print(page)
		}
		limit -= len(page)
		if err != nil || next == "" || limit <= 0 {
			return next, err
		}
		cursor = next
	}
}

// scanPrinter prints a scan page by page, as text or as one JSON document.
type scanPrinter struct {
	*console.Invocation
	values  bool
	printed bool // an item
	buf     bytes.Buffer
}

// page prints a page with one write.
func (p *scanPrinter) page(entries []client.Entry) error {
	reuse.Poison(p.buf.Bytes())
	p.buf.Reset()
	for _, e := range entries {
		if p.JSON {
			p.item(e)
			continue
		}
		p.buf.WriteString(console.Escape(e.Key))
		if p.values {
			p.buf.WriteByte('\t')
			p.buf.WriteString(console.Escape(string(e.Bytes)))
		}
		p.buf.WriteByte('\n')
	}
	_, err := p.Stdout.Write(p.buf.Bytes())
	return err
}

func (p *scanPrinter) item(e client.Entry) {
	if p.printed {
		p.buf.WriteString(",")
	} else {
		p.buf.WriteString("{\"items\":[\n")
	}
	p.printed = true
	var value *document.ValueField
	if p.values {
		value = console.NewValue(e.Bytes)
	}
	_ = console.WriteJSON(&p.buf, newRecord(e.Key, value, e.Version, e.TTL)) // a buffer takes all
}

// end prints the cursor to go on with, if there is one.
func (p *scanPrinter) end(next string) error {
	if !p.JSON {
		if next != "" {
			p.Note("there is more: continue with --cursor %s", next)
		}
		return nil
	}
	head := ""
	if !p.printed {
		head = `{"items":[`
	}
	return p.Print(fmt.Sprintf(`%s],"next":%q}`, head, next))
}
