package transfer

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"runtime/debug"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/migrate"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/recordfile"
	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/server/transfer"
)

func importCommand(con *console.Console) *cli.Command {
	return &cli.Command{
		Name:      "import",
		Usage:     "import JSON, CSV or a Redis dump",
		ArgsUsage: "FILE|-",
		Description: `Redis and Valkey files are recognized by their content: RDB, AOF (also a directory), and
commands as for redis-cli --pipe. They are checked first, and need an empty cluster, --merge
or --replace. After an interruption, repeat the command.

With --db, such a file goes into one database, and the others stay in use. --merge and
--replace then concern only that database. If the file has several, choose with --from-db.

Any other file has a JSON object per line, as export writes them:

  {"key": "a", "value": "b", "ttl": "30s", "media_type": "text/html"}

  key_base64, value_base64  replace key and value that are not UTF-8
  ttl                       counts from the import; without it, the record does not expire
  expires                   a time such as 2030-01-02T15:04:05Z, in place of ttl
  media_type                HTTP returns it with the value

The objects may also span lines, or be in a list. A CSV file has these fields as columns.

A file with a key that the cluster has needs --merge or --replace. Without --merge, standard
input ends before such a key. Records that have expired are left out.

If a key appears twice, the last value wins. A line that cannot be stored is reported on
standard error, with its number and the reason. The import continues, and ends with exit
code 1.

A file that does not fit is refused first. Standard input is stored until a key is evicted.
With --may-evict, the import continues instead. That is the default under an allkeys policy,
except for a Redis file on standard input. The import counts the evicted keys, and names the
first ten, in JSON as "evicted" and "evicted_keys". --evicted-keys lists all of them.

The import ends by printing counts, even if it was interrupted. lines is the number of
lines, from the start of the file, that are done. To continue, use --skip LINES. Some lines
after that may be stored twice, which does no harm.

Examples:
  ringraft import dump.rdb
  ringraft import shop.rdb --db 5
  ringraft import records.jsonl
  ringraft import prices.csv --encoding windows-1250
  ringraft export | ringraft --endpoints other:7401 import -`,
		Flags: withRespFlags(
			&cli.Int64Flag{Name: "skip", Usage: "skip the first `NUMBER` lines, which an earlier import has done"},
			&cli.StringFlag{Name: "format", Usage: "`FORMAT` of the file: csv or jsonl", DefaultText: "csv for a .csv file, otherwise jsonl"},
			&cli.IntFlag{Name: "db", Usage: "store a Redis file in the database `N`", DefaultText: "those of the file"},
			&cli.IntFlag{Name: "from-db", Usage: "with --db, take only the database `N` of the file", DefaultText: "its only one"},
			&cli.BoolFlag{Name: "merge", Usage: "add the file to the cluster's keys; it overwrites those with the same name"},
			&cli.BoolFlag{Name: "replace", Usage: "first delete all keys of the cluster, and for a Redis file its functions; with --db, the keys of that database"},
			&cli.BoolFlag{Name: "may-evict", Usage: "let a full cluster evict keys, by its policy; --may-evict=false forbids it under an allkeys policy too"},
			console.EvictedKeysFlag(),
			console.EncodingFlag(), console.SeparatorFlag(), console.ColumnsFlag(), console.FooterFlag(), console.ShortRowsFlag(),
			&cli.BoolFlag{Name: "ignore-other-columns", Usage: "ignore CSV columns that are not record fields"},
		),
		Action: con.Action(1, 1, runImport),
	}
}

func runImport(ctx context.Context, cmd *console.Invocation, args []string) error {
	return cmd.WithEvictedKeys(func(evicted *transfer.KeyFile) error { return importFile(ctx, cmd, args, evicted) })
}

func importFile(ctx context.Context, cmd *console.Invocation, args []string, evicted *transfer.KeyFile) error {
	skip := cmd.CLI.Int64("skip")
	if skip < 0 {
		return console.Usagef("--skip is %d; it must be 0 or more", skip)
	}
	records := recordImport{cmd: cmd, skip: skip, kind: cmd.FileFormat(args[0]), encoding: cmd.Encoding(), layout: cmd.Layout(), evicted: evicted}
	if cmd.UsageErr != nil {
		return cmd.UsageErr
	}
	paths, err := migrate.FilesAt(args[0])
	switch {
	case args[0] == "-" || errors.Is(err, fs.ErrNotExist): // OpenInput judges these
	case err != nil:
		return err
	case paths[0] != args[0]:
		return importRedis(ctx, cmd, migrate.Import{Paths: paths}, evicted)
	}
	in, size, err := cmd.OpenInput(args[0])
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
		return importRedis(ctx, cmd, migrate.Import{Stream: unread, Head: head}, evicted)
	case head != nil:
		return importRedis(ctx, cmd, migrate.Import{Paths: paths}, evicted)
	case (ending == ".rdb" || ending == ".gz") && !recordfile.BeginsAsJSON(unread):
		return fmt.Errorf("%s is not a Redis dump; if it is compressed, unpack it first", console.Quoted(args[0]))
	case cmd.CLI.IsSet("db") || cmd.CLI.IsSet("from-db"):
		return console.Usagef("--db and --from-db are for Redis files only")
	}
	if size >= 0 && args[0] != "-" {
		records.path = args[0]
	}
	if err := records.checkChoice(); err != nil {
		return err
	}
	if err := cmd.Connect(); err != nil {
		return err
	}
	return records.run(ctx, unread, size)
}

var errReplaceAndMerge = console.Usagef("--replace deletes the cluster's keys, and --merge keeps them; choose one")

// redisHead is how many bytes show whether a file is one of Redis.
const redisHead = 4 << 10

// importMemory is the soft limit of an import's memory, in bytes.
const importMemory = 144 << 20

// peekRedis returns the beginning of a file of Redis, or nil for another one. A pipe of JSON is not held up.
func peekRedis(file *bufio.Reader) []byte {
	if first, _ := file.Peek(1); len(first) == 0 || first[0] == '{' { // an error comes again
		return nil
	}
	if head, _ := file.Peek(redisHead); migrate.Recognizes(head) {
		return bytes.Clone(head)
	}
	return nil
}

func importRedis(ctx context.Context, cmd *console.Invocation, im migrate.Import, evicted *transfer.KeyFile) error {
	im.Replace, im.Merge = cmd.CLI.Bool("replace"), cmd.CLI.Bool("merge")
	if db := optionalDatabase(cmd, "db"); db != nil {
		im.Into = &migrate.Destination{DB: *db, From: optionalDatabase(cmd, "from-db")}
	}
	switch {
	case cmd.UsageErr != nil:
		return cmd.UsageErr
	case im.Into == nil && cmd.CLI.IsSet("from-db"):
		return console.Usagef("--from-db needs --db")
	case im.Replace && im.Merge:
		return errReplaceAndMerge
	case cmd.CLI.IsSet("skip"):
		return console.Usagef("--skip is not for Redis files; repeat the command without it")
	}
	cluster, err := migrationCluster(ctx, cmd)
	if err != nil {
		return err
	}
	placed, err := cmd.Client.Map(ctx)
	if err != nil {
		return err
	}
	// Evictions need a copy of a stream in $TMPDIR, for which a job that has not asked for them may have no room.
	needsCopy := im.Stream != nil && !im.Replace && !im.Merge && im.Into == nil
	if cmd.CLI.Bool("may-evict") || newEvictionConsent(cmd, placed).always && !needsCopy {
		im.Evict = func(context.Context) error { return nil } // the cluster has its policy
	}
	cluster.ListEvictionsIn(evicted)
	// The import makes much garbage and keeps little, so the default would collect all the time.
	defer debug.SetGCPercent(debug.SetGCPercent(400))
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(min(importMemory, debug.SetMemoryLimit(-1))))
	size := int64(0)
	for _, path := range im.Paths {
		if stat, err := os.Stat(path); err == nil { // else the import says why
			size += stat.Size()
		}
	}
	bar := cmd.NewProgress(cmp.Or(size, -1), "importing", true)
	im.Progress = func(phase string) io.Writer {
		bar.Reset()
		bar.Describe(phase)
		return bar
	}
	counts, err := im.Run(ctx, cluster)
	_ = bar.Finish()
	if err != nil {
		cmd.ShowEvicted(counts.Evicted)
	}
	switch {
	case err != nil && ctx.Err() != nil:
		return errors.New("interrupted; to continue, repeat the command")
	case err != nil:
		return withEvictionAdvice(err)
	}
	cmd.NoteEvicted(counts.Evicted)
	doc := redisImportDocument{counts, counts.Evicted.Document()}
	summary := fmt.Sprintf("%d keys stored, %d had expired, %d commands replayed", counts.Keys, counts.Expired, counts.Commands)
	return cmd.Show(doc, summary+evictedSummary(doc.EvictedDocument.Evicted))
}

type redisImportDocument struct {
	migrate.Imported
	transfer.EvictedDocument
}

func evictedSummary(keys int64) string {
	if keys == 0 {
		return ""
	}
	return fmt.Sprintf(", %d keys evicted", keys)
}

func withEvictionAdvice(err error) error {
	if shortage, ok := errors.AsType[*transfer.Shortage](err); ok && shortage.Evicts {
		return fmt.Errorf("%w; or allow evictions with --may-evict", err)
	}
	return err
}
