package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"

	"github.com/urfave/cli/v2"

	"github.com/ringraft/ringraft/internal/migrate"
	"github.com/ringraft/ringraft/internal/tasks"
	"github.com/ringraft/ringraft/internal/textfile"
)

func (con *console) importCommand() *cli.Command {
	return &cli.Command{
		Name:      "import",
		Usage:     "import JSON, CSV or a Redis dump",
		ArgsUsage: "FILE|-",
		Description: `Redis and Valkey files are recognized by their content: RDB, AOF (also a directory), and
commands as for redis-cli --pipe. They are checked first, and need an empty cluster, --merge
or --replace. After an interruption, repeat the command.

Any other file has a JSON object per line, as export writes them:

  {"key": "a", "value": "b", "ttl": "30s", "media_type": "text/html"}

  key_base64, value_base64  replace key and value that are not UTF-8
  ttl                       without it, the record does not expire
  media_type                HTTP returns it with the value

The objects may also span lines, or be in a list. A CSV file has these fields as columns.

If a key comes twice, the last value wins. A line that cannot be stored is reported on
standard error, with its number and the reason. The import continues, and ends with exit
code 1.

At its end the import prints counts, also if it was interrupted. lines is the number of
lines, from the first of the file, that are done. To continue, use --skip LINES. Some lines
after that may be stored twice, which does no harm.

Examples:
  ringraft import dump.rdb
  ringraft import records.jsonl
  ringraft import prices.csv --encoding windows-1250
  ringraft export | ringraft --endpoints other:7401 import -`,
		Flags: withClientFlags(
			&cli.Int64Flag{Name: "skip", Usage: "skip the first `NUMBER` lines, which an earlier import has done"},
			&cli.StringFlag{Name: "format", Usage: "`FORMAT` of the file: csv or jsonl", DefaultText: "csv for a .csv file, otherwise jsonl"},
			&cli.BoolFlag{Name: "merge", Usage: "add a Redis file to the cluster's keys; it overwrites those with the same name"},
			&cli.BoolFlag{Name: "replace", Usage: "delete all keys and functions of the cluster before a Redis file is stored"},
			respFlag(), encodingFlag(), separatorFlag(), columnsFlag(), footerFlag(), shortRowsFlag(),
			&cli.BoolFlag{Name: "ignore-other-columns", Usage: "ignore CSV columns that are not record fields"},
		),
		Action: con.command(1, 1, importFile),
	}
}

// importCounts is what an import prints at its end.
type importCounts struct {
	Lines  int64 `json:"lines"`  // from the first of the file, without a gap, that are done
	Stored int64 `json:"stored"` // records
	Failed int64 `json:"failed"` // lines
}

func importFile(ctx context.Context, cmd *command, args []string) error {
	skip := cmd.c.Int64("skip")
	if skip < 0 {
		return usagef("--skip is %d; it must be 0 or more", skip)
	}
	kind, encoding, layout := cmd.fileFormat(args[0]), cmd.encoding(), cmd.layout()
	if cmd.mistake != nil {
		return cmd.mistake
	}
	paths, err := migrate.FilesAt(args[0])
	switch {
	case args[0] == "-" || errors.Is(err, fs.ErrNotExist): // openInput judges these
	case err != nil:
		return err
	case paths[0] != args[0]:
		return importRedis(ctx, cmd, migrate.Import{Paths: paths})
	}
	in, size, err := cmd.openInput(args[0])
	if err != nil {
		return err
	}
	defer in.Close()
	unread := bufio.NewReader(in)
	head, err := tasks.Await(ctx, new(tasks.Group), func() []byte { return peekRedis(unread) })
	switch ending := strings.ToLower(filepath.Ext(args[0])); {
	case err != nil:
		return fmt.Errorf("interrupted; to continue, use --skip %d", skip)
	case head != nil && size < 0:
		return importRedis(ctx, cmd, migrate.Import{Stream: unread, Head: head})
	case head != nil:
		return importRedis(ctx, cmd, migrate.Import{Paths: paths})
	case (ending == ".rdb" || ending == ".gz") && !beginsAsJSON(unread):
		return fmt.Errorf("%s is not a Redis dump; if it is compressed, unpack it first", quoted(args[0]))
	case cmd.c.Bool("replace"):
		return usagef("--replace is for Redis files only")
	}
	if err := cmd.connect(); err != nil {
		return err
	}
	bar := cmd.newProgress(size, "importing", true)
	var noting sync.Mutex
	note := func(text string) {
		noting.Lock()
		defer noting.Unlock()
		_ = bar.Clear() // a bar that cannot be drawn is no reason to stop
		cmd.note("%s", text)
	}
	im := newImporter(cmd.client, skip, func(line int64, err error) { note(fmt.Sprintf("line %d: %v", line, err)) })
	file := bufio.NewReader(io.TeeReader(unread, bar))
	text := textfile.NewReader(file, encoding, note)
	entries := jsonEntries(text)
	if kind == formatCSV && (cmd.c.IsSet("format") || !beginsAsJSON(file)) {
		entries = csvEntries(text, layout, cmd.c.Bool("ignore-other-columns"), note)
	}
	failure := im.run(ctx, entries)
	_ = bar.Finish()
	counts := im.counts()
	summary := fmt.Sprintf("%d lines done, %d records stored, %d lines failed", counts.Lines, counts.Stored, counts.Failed)
	if err := cmd.show(counts, summary); err != nil {
		return err
	}
	switch {
	case failure != nil && ctx.Err() != nil:
		return fmt.Errorf("interrupted; to continue, use --skip %d", counts.Lines)
	case failure != nil && counts.Lines == 0:
		return fmt.Errorf("importing: %w", failure)
	case failure != nil:
		return fmt.Errorf("importing: %w; to continue, use --skip %d", failure, counts.Lines)
	case counts.Failed > 0 && counts.Stored == 0 && kind == "":
		return fmt.Errorf("%d lines were not stored; if the file is CSV, add --format csv", counts.Failed)
	case counts.Failed > 0:
		return fmt.Errorf("%d lines were not stored", counts.Failed)
	}
	return nil
}

// openInput opens the file, or standard input for "-", and returns its size in
// bytes, -1 if that is not known.
func (con *console) openInput(path string) (io.ReadCloser, int64, error) {
	if path == "-" {
		return io.NopCloser(con.in), -1, nil
	}
	f, err := os.Open(path)
	if err != nil {
		return nil, 0, err
	}
	stat, err := f.Stat()
	switch {
	case err != nil:
		f.Close()
		return nil, 0, err
	case stat.Mode().IsRegular():
		return f, stat.Size(), nil
	}
	return f, -1, nil
}
