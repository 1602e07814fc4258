package transfer

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ringraft/ringraft/client/direct"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/recordfile"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/redis/rdb"
	"github.com/ringraft/ringraft/server/transfer"
	"github.com/ringraft/ringraft/server/transfer/backup"
)

func exportJSON(ctx context.Context, cmd *console.Invocation) error {
	bar := cmd.NewProgress(-1, "exporting", false)
	out := bufio.NewWriterSize(cmd.Stdout, 64<<10)
	count := 0
	err := eachKey(ctx, cmd, func(k transfer.Key) error {
		if !k.More {
			count++
			_ = bar.Add(1) // a bar that cannot be drawn is no reason to stop
		}
		if k.Deadline == 0 && k.TTL > 0 { // a scan knows only the TTL
			part := *k.Part
			part.Deadline = time.Now().Add(k.TTL).UnixMilli()
			k.Part = &part
		}
		return recordfile.Write(out, k)
	})
	if err != nil {
		_ = out.Flush() // the first error is the one to report
		return fmt.Errorf("exporting, after %d records: %w", count, err)
	}
	_ = bar.Finish()
	if err := out.Flush(); err != nil {
		return err
	}
	cmd.Note("%d records", count)
	return nil
}

// eachKey visits the keys with their TTLs. It reads a backup, unless the user may not take one, or that would copy far more than is
// asked for.
func eachKey(ctx context.Context, cmd *console.Invocation, visit func(transfer.Key) error) error {
	scan := scanner{cmd: cmd, visit: visit}
	if cmd.CLI.String("prefix") != "" || cmd.CLI.IsSet("read") {
		return scan.run(ctx)
	}
	saved, err := direct.Of(cmd.Client).Save(ctx)
	if err != nil && !errors.Is(err, op.ErrForbidden) && ctx.Err() == nil {
		cmd.Note("the keys are scanned, because no copy of one instant can be made: %v", err)
	}
	if err != nil {
		return scan.run(ctx)
	}
	begun := time.Now()
	found, err := backup.Export{Client: cmd.Client, Saved: saved}.Each(ctx, func(k transfer.Key) error {
		if k.Type == rdb.Library {
			return nil
		}
		if k.Deadline != 0 {
			left := k.Deadline - saved.Time - time.Since(begun).Milliseconds()
			k.TTL = time.Duration(min(max(left, 1), op.MaxTTL)) * time.Millisecond
		}
		return visit(k)
	})
	if found.Libraries.Count > 0 {
		cmd.Note("%d function libraries are left out; --format rdb has them: %v", found.Libraries.Count, found.Libraries)
	}
	noteNative(cmd, found)
	return err
}
