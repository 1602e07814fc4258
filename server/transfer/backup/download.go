// Package backup reads and writes backup files, and fetches the copies that nodes make of their groups.
// See docs/decisions/0047-backups.md.
//
// Invariants:
//   - The backups of every release stay readable. A newer format is refused.
//   - [Reader.Each] reports a file that is damaged, truncated, or followed by other data.
//   - A truncated file can be resumed after its last complete part.
package backup

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/client/direct"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
)

// copyPatience is how long to wait for more of a copy.
const copyPatience = 2 * time.Minute

// ErrCopyGone means that a backup can never be completed.
var ErrCopyGone = fmt.Errorf("the node no longer has its copy, because it was restarted, its disk was full, or an hour has passed; begin a new backup: %w", client.ErrUnavailable)

// Download passes the copy of a group to write, from an offset on.
func Download(ctx context.Context, c *client.Client, g clusterop.SavedGroup, offset int64, write func([]byte) error) error {
	grown := time.Now()
	for failures := 0; ; {
		b, last, err := direct.Of(c).ReadSaved(ctx, g, offset)
		switch {
		case errors.Is(err, client.ErrRefused) && !errors.Is(err, op.ErrForbidden):
			return ErrCopyGone
		case err != nil && (ctx.Err() != nil || !errors.Is(err, client.ErrUnavailable) || failures == 10):
			return err
		case err != nil:
			failures++
			continue
		case len(b) == 0 && !last && time.Since(grown) > copyPatience:
			return op.Unavailable("the node has stopped writing its part of the backup; try again")
		case len(b) > 0:
			if err := write(b); err != nil {
				return err
			}
			grown, failures, offset = time.Now(), 0, offset+int64(len(b))
		}
		if last {
			return nil
		}
	}
}
