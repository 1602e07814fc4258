package main

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"math"

	"github.com/urfave/cli/v2"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/internal/document"
	"github.com/ringraft/ringraft/op"
)

func (con *console) scanCommand() *cli.Command {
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
		Flags: withClientFlags(
			&cli.IntFlag{Name: "limit", Usage: "print at most `NUMBER` keys; 0 means no limit"},
			&cli.StringFlag{Name: "cursor", Usage: "continue an earlier scan from `CURSOR`"},
			&cli.BoolFlag{Name: "values", Usage: "print the values too"},
			readFlag(), tokenFlag(),
		),
		Action: con.command(0, 1, scan),
	}
}

func scan(ctx context.Context, cmd *command, _ []string) error {
	prefix, limit := cmd.c.Args().First(), cmd.c.Int("limit")
	if limit < 0 {
		return usagef("--limit is %d; it must be at least 1, or 0 for none", limit)
	}
	var opts []client.ReadOption
	if cmd.c.Bool("values") {
		opts = append(opts, client.WithValues())
	}
	if err := cmd.connect(); err != nil {
		return err
	}
	p := scanPrinter{command: cmd, values: cmd.c.Bool("values")}
	next, err := cmd.eachPage(ctx, prefix, cmd.c.String("cursor"), limit, p.page, opts...)
	if err != nil {
		return fmt.Errorf("scanning %q: %w", prefix, err)
	}
	return p.end(next)
}

// eachPage reads pages from cursor on, up to limit keys in all (0: to the end), and
// hands them to print. It returns the cursor to go on with, "" at the end.
func (cmd *command) eachPage(ctx context.Context, prefix, cursor string, limit int, print func([]client.Entry) error, opts ...client.ReadOption) (next string, err error) {
	limit = cmp.Or(limit, math.MaxInt)
	for {
		page, next, err := cmd.client.ScanPage(ctx, prefix, cursor, min(limit, op.MaxKeys), opts...)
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
	*command
	values  bool
	printed bool // an item
	buf     bytes.Buffer
}

// page prints a page with one write.
func (p *scanPrinter) page(entries []client.Entry) error {
	p.buf.Reset()
	for _, e := range entries {
		if p.inJSON {
			p.item(e)
			continue
		}
		p.buf.WriteString(escape(e.Key))
		if p.values {
			p.buf.WriteByte('\t')
			p.buf.WriteString(escape(string(e.Bytes)))
		}
		p.buf.WriteByte('\n')
	}
	_, err := p.out.Write(p.buf.Bytes())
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
		value = newValue(e.Bytes)
	}
	_ = writeJSON(&p.buf, newRecord(e.Key, value, e.Version, e.TTL)) // a buffer takes all
}

// end prints the cursor to go on with, if there is one.
func (p *scanPrinter) end(next string) error {
	if !p.inJSON {
		if next != "" {
			p.note("there is more: continue with --cursor %s", next)
		}
		return nil
	}
	head := ""
	if !p.printed {
		head = `{"items":[`
	}
	return p.print(fmt.Sprintf(`%s],"next":%q}`, head, next))
}
