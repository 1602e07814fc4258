package recovery

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"filippo.io/age"
	"github.com/urfave/cli/v2"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/client/direct"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/admin"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/internal/sys/bytesize"
	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/server/transfer/archive"
)

func archiveCommand(con *console.Console) *cli.Command {
	return &cli.Command{
		Name:  "archive",
		Usage: "inspect and renew the continuous backups of server --archive",
		Description: `With --archive, status and verify need no cluster.

Examples:
  ringraft archive status
  ringraft archive verify --archive s3://bucket/prod`,
		Subcommands: []*cli.Command{
			{
				Name: "status", Usage: "print which times can be restored, the lag and the size",
				Description: `It also lists the last flushes with their databases and numbers of keys, the last restores, replacing
imports and undos, and the other clusters that have used the location. It needs no key.
Exit code 7: objects are missing, or nothing can be restored. JSON: {"location","cluster","hash","groups",
"bytes","objects","lag_ms","restorable":[{"from","to"}],"events":[{"time","event",
"databases":[{"db","keys"}],"key_by_key"}],"other_clusters":[{"cluster","location"}],"problems"}.

Examples:
  ringraft archive status`,
				Flags: console.WithClientFlags(archiveFlag(), fromClusterFlag()), Action: con.Action(0, 0, archiveStatus),
			},
			{
				Name: "verify", Usage: "replay the whole archive, and compare its digests",
				Description: `It needs the memory of one group. Exit code 1: objects are missing or damaged.
JSON: {"bases","points","entries","digests","restorable":[{"from","to"}],"problems"}.

Examples:
  ringraft archive verify --identity archive.key`,
				Flags: console.WithClientFlags(archiveFlag(), fromClusterFlag(), identityFlag()), Action: con.Action(0, 0, verifyArchive),
			},
			{
				Name: "base", Usage: "upload a new base of each group now",
				Description: `Restores of later times then need no earlier object. The command waits until all bases are stored.
It needs an administrator. JSON: {"time","groups"}.

Examples:
  ringraft archive base`,
				Flags: console.ClientFlags(), Action: con.ConnectedAction(0, 0, takeBase),
			},
			{
				Name: "keygen", Usage: "make a key pair for an encrypted archive", ArgsUsage: "FILE",
				Description: `FILE gets the private key, for --identity. Keep it away from the nodes, and do not lose it.
The command prints the public key, for the setting archive-recipient. Keys of age-keygen work too.

Examples:
  ringraft archive keygen archive.key`,
				Action: con.Action(1, 1, makeArchiveKey),
			},
		},
	}
}

// shownEvents is how many events the text of a status has.
const shownEvents = 10

type archiveDocument struct {
	Location string         `json:"location"`
	Cluster  string         `json:"cluster"`
	Hash     string         `json:"hash"`
	Groups   int            `json:"groups"`
	Bytes    int64          `json:"bytes"`
	Objects  int            `json:"objects"`
	Lag      *int64         `json:"lag_ms"` // nil without a restore point
	Spans    []archive.Span `json:"restorable"`
	Events   []archiveEvent `json:"events"`
	Others   []otherArchive `json:"other_clusters,omitempty"`
	Problems []string       `json:"problems"`
}

type otherArchive struct {
	Cluster  string `json:"cluster"`
	Location string `json:"location"`
}

type archiveEvent struct {
	Time  int64  `json:"time"`
	Event string `json:"event"`
	// These are those of a flush, as far as they are known.
	Databases []flushedDatabase `json:"databases,omitempty"`
	KeyByKey  bool              `json:"key_by_key,omitempty"` // some of the keys may have stayed
}

type flushedDatabase struct {
	DB   int    `json:"db"`
	Keys *int64 `json:"keys"`
}

func newArchiveEvent(e archive.Event) archiveEvent {
	doc := archiveEvent{Time: e.Time, Event: e.Reason}
	if e.Flush == nil || e.Flush.Databases.IsEmpty() {
		return doc
	}
	doc.KeyByKey = e.Flush.KeyByKey
	for _, db := range e.Flush.Emptied() {
		flushed := flushedDatabase{DB: db}
		if e.Flush.Keys != nil {
			flushed.Keys = new(e.Flush.KeysOf(db))
		}
		doc.Databases = append(doc.Databases, flushed)
	}
	return doc
}

func eventLine(e archive.Event) string {
	line := statusLine("before "+e.Reason, "%s", formatTime(e.Time))
	if e.Flush != nil {
		line += "  " + e.Flush.String()
	}
	return line
}

func archiveStatus(ctx context.Context, cmd *console.Invocation, _ []string) error {
	a, err := openArchive(ctx, cmd)
	if err != nil {
		return err
	}
	defer a.Close()
	s, err := a.Status(ctx)
	if err != nil {
		return err
	}
	if a.stale != nil {
		s.Problems = append(s.Problems, a.stale.Error())
	}
	doc := archiveDocument{
		Location: a.String(), Cluster: a.Cluster, Hash: a.Hash, Groups: s.Groups, Bytes: s.Bytes, Objects: s.Objects,
		Spans: append([]archive.Span{}, s.Spans...), Events: []archiveEvent{}, Problems: append([]string{}, s.Problems...),
	}
	lines := []any{
		statusLine("archive", "%s", doc.Location),
		statusLine("cluster", "%s", console.Escape(doc.Cluster)),
		statusLine("slots", "%s", doc.Hash),
		statusLine("size", "%s in %d objects", bytesize.Format(s.Bytes), s.Objects),
	}
	if len(s.Spans) > 0 {
		lag := ageOf(s.Spans[len(s.Spans)-1].To)
		doc.Lag = new(lag.Milliseconds())
		lines = append(lines, statusLine("lag", "%v", lag))
	}
	lines = append(lines, coverageLines(s.Spans, s.Problems)...)
	if len(s.Events) > shownEvents {
		lines = append(lines, statusLine("events", "%d earlier ones; -o json lists all", len(s.Events)-shownEvents))
	}
	for i, e := range s.Events {
		doc.Events = append(doc.Events, newArchiveEvent(e))
		if i >= len(s.Events)-shownEvents {
			lines = append(lines, eventLine(e))
		}
	}
	for _, other := range a.location {
		if other.Cluster != a.Cluster {
			doc.Others = append(doc.Others, otherArchive{other.Cluster, other.String()})
			lines = append(lines, statusLine("other cluster", "%s in %s", console.Escape(other.Cluster), console.Escape(other.String())))
		}
	}
	err = cmd.Show(doc, lines...)
	if err == nil && (len(s.Problems) > 0 || len(s.Spans) == 0) {
		return console.ExitStatus(console.ExitDegraded)
	}
	return err
}

func statusLine(name, format string, args ...any) string {
	return fmt.Sprintf("%-15s %s", name, fmt.Sprintf(format, args...))
}

func coverageLines(spans []archive.Span, problems []string) (lines []any) {
	for _, s := range spans {
		lines = append(lines, statusLine("restorable", "%s to %s", formatTime(s.From), formatTime(s.To)))
	}
	if len(spans) == 0 {
		lines = append(lines, statusLine("restorable", "nothing"))
	}
	for _, problem := range problems {
		lines = append(lines, statusLine("problem", "%s", problem))
	}
	return lines
}

func verifyArchive(ctx context.Context, cmd *console.Invocation, _ []string) error {
	a, err := openArchive(ctx, cmd)
	if err != nil {
		return err
	}
	defer a.Close()
	bar := a.showProgress()
	r, err := a.Verify(ctx)
	_ = bar.Close() // it is only for display
	if err != nil {
		return err
	}
	lines := []any{statusLine("replayed", "bases: %d, entries: %d, digests compared: %d", r.Bases, r.Entries, r.Digests)}
	lines = append(lines, coverageLines(r.Spans, r.Problems)...)
	if len(r.Problems) == 0 && len(r.Spans) > 0 {
		return cmd.Show(r, append(lines, "ok")...)
	}
	if err := cmd.Show(r, lines...); err != nil {
		return err
	}
	return console.ExitStatus(console.ExitFailed)
}

const (
	basePause = 200 * time.Millisecond
	// basePatience is how long archive base waits while no group has a leader that uploads, or uploads fail.
	basePatience = 30 * time.Second
)

func takeBase(ctx context.Context, cmd *console.Invocation, _ []string) error {
	asked, _, err := direct.Of(cmd.Client).RestorePoint(ctx, clusterop.RestorePoint{Reason: clusterop.PointBase})
	if err != nil {
		return fmt.Errorf("asking for a base: %w", err)
	}
	if asked == 0 {
		return fmt.Errorf("the cluster has no archive; turn it on with ringraft cluster config set archive: %w", client.ErrConditionNotMet)
	}
	groups, err := awaitBases(ctx, cmd.Client, asked)
	if err == nil {
		err = catchUp(ctx, cmd.Client)
	}
	if err != nil {
		return fmt.Errorf("the bases are not stored yet, and the cluster keeps trying: %w", err)
	}
	doc := map[string]int64{"time": asked, "groups": int64(groups)}
	return cmd.Show(doc, "each group has a new base")
}

// awaitBases returns the number of groups when each has a base of a time, or a later one.
func awaitBases(ctx context.Context, c *client.Client, asked int64) (groups int, _ error) {
	for working := time.Now(); tasks.Pause(ctx, basePause); {
		m, nodes, err := admin.Survey(ctx, c)
		var led, done int
		for _, n := range nodes {
			if n.Archive == nil {
				continue
			}
			led += n.Archive.Leads
			if n.Archive.OldestBase >= asked {
				done += n.Archive.Leads
			}
			if n.Archive.Problem != "" {
				err = fmt.Errorf("%s cannot archive: %s", n.Node, n.Archive.Problem)
			}
		}
		if err == nil && led != len(m.Groups) {
			err = errors.New("a group has no leader with an archive; see ringraft cluster status")
		}
		switch {
		case err == nil && done == led:
			return done, nil
		case err == nil:
			working = time.Now()
		case time.Since(working) > basePatience:
			return 0, err
		}
	}
	return 0, ctx.Err()
}

func makeArchiveKey(_ context.Context, cmd *console.Invocation, args []string) error {
	//lint:ignore SA1019 a post-quantum key could not be added to the keys that a cluster has
	identity, err := age.GenerateX25519Identity()
	if err != nil {
		return err
	}
	f, err := os.OpenFile(args[0], os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return console.Usagef("no key was made: %w", err)
	}
	_, err = fmt.Fprintf(f, "# public key: %s\n%s\n", identity.Recipient(), identity)
	err = errors.Join(err, f.Sync(), f.Close())
	if err != nil {
		return errors.Join(err, os.Remove(args[0]))
	}
	return cmd.Print(identity.Recipient())
}
