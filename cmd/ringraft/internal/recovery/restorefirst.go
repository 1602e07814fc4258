package recovery

import (
	"context"
	"errors"
	"flag"

	"github.com/urfave/cli/v2"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/client/direct"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/server/transfer/archive"
)

// This file restores a new cluster that refuses clients until then. See docs/decisions/0103-archive.md.

// resumeFlag is set only by RestorePredecessor. It keeps the records of an attempt that has failed after them. Replacing them could
// destroy writes, if another restore lets clients in meanwhile.
const resumeFlag = "keep-restored-records"

// RestorePredecessor is snapshot restore for the flag --archive-restore of a node. Without a predecessor, the cluster starts empty.
// identity is a file, or "".
func RestorePredecessor(ctx context.Context, con *console.Console, c *client.Client, location, identity string) error {
	flags := flag.NewFlagSet("restore", flag.ContinueOnError)
	flags.String("identity", identity, "")
	flags.Bool(resumeFlag, true, "")
	cmd := &console.Invocation{Console: con, Flags: console.Flags{CLI: cli.NewContext(nil, flags, nil)}, Client: c}
	file, err := extractPredecessor(ctx, cmd, location)
	if errors.Is(err, archive.ErrNoArchive) || errors.Is(err, archive.ErrNoRecords) {
		cmd.Note("no earlier cluster has archived there, so this one starts empty")
		return endWait(ctx, c)
	}
	if err != nil {
		return err
	}
	defer file.Close()
	return restoreFile(ctx, cmd, file)
}

func extractPredecessor(ctx context.Context, cmd *console.Invocation, location string) (backupFile, error) {
	m, err := cmd.Client.Map(ctx)
	if err != nil {
		return backupFile{}, err
	}
	a, err := openArchiveAt(ctx, cmd, location)
	if err != nil {
		return backupFile{}, err
	}
	defer a.Close()
	a.cluster = m
	if err := a.useLatest(ctx); err != nil {
		return backupFile{}, err
	}
	a.choices = archive.Location{a.Archive}
	return a.extract(ctx, archive.When{})
}

// isUnfinished reports whether the node's own restore has brought the records, but not the rest.
func isUnfinished(cmd *console.Invocation, m placement.Map) bool {
	return cmd.CLI.Bool(resumeFlag) && m.Archive.AwaitsRestore && m.Restored != 0
}

func restoreUnlessDone(ctx context.Context, cmd *console.Invocation, file backupFile, m placement.Map) (restored int, err error) {
	switch {
	case isUnfinished(cmd, m):
		return 0, nil
	case cmd.CLI.Bool(resumeFlag) && (!m.Archive.AwaitsRestore || m.Restoring != 0):
		return 0, errors.New("somebody else has begun a restore, or has ended the wait")
	}
	return restoreRecords(ctx, cmd, file, m)
}

func endWait(ctx context.Context, c *client.Client) error {
	return direct.Of(c).SetConfig(ctx, placement.AwaitRestoreSetting, "off")
}
