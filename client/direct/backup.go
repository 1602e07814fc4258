package direct

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/internal/op/groupop"
	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/placement"
)

// Save copies the state of the whole cluster at one instant, and says where the copies are. [Client.ReadSaved] reads them.
func (c Client) Save(ctx context.Context) (saved clusterop.Saved, err error) {
	return detail[clusterop.Saved](ctx, c, clusterop.Save{})
}

// ReadSaved reads a part of the copy of a group. It reports whether the copy ends there. There may be no bytes yet.
func (c Client) ReadSaved(ctx context.Context, g clusterop.SavedGroup, offset int64) (b []byte, last bool, err error) {
	res, err := c.Ask(ctx, clusterop.ReadSaved{Node: g.Node, Name: g.Name, Offset: offset}, client.Local)
	return res.Value, res.Found, err
}

// RestorePoint adds the present instant to the cluster's archive. at is in ms since the Unix epoch, and 0 if the cluster has no archive.
// stored is false if the upload takes more than a few seconds.
func (c Client) RestorePoint(ctx context.Context, o clusterop.RestorePoint) (at int64, stored bool, err error) {
	res, err := c.Ask(ctx, o, client.Local)
	return res.Number, res.Found, err
}

// BeginRestore begins to replace all records of the cluster by those of a backup, and returns the restore's id. Until
// [Client.EndRestore], clients see the old records.
func (c Client) BeginRestore(ctx context.Context) (id uint64, err error) {
	res, err := c.Ask(ctx, clusterop.Restore{}, client.Local)
	return uint64(res.Number), err
}

// RestorePrivate adds the users, revoked certificates and pinned keys of a backup that the cluster lacks, and returns those. If they are the
// cluster's first users, this client must log in afterwards.
func (c Client) RestorePrivate(ctx context.Context, p placement.Private) (added placement.Private, err error) {
	return detail[placement.Private](ctx, c, clusterop.RestorePrivate{Private: op.EncodeDetail(p)})
}

// Refill sends records of the backup, see groupop.Refill. They may be longer than a message. It returns an error if the restore was given up.
func (c Client) Refill(ctx context.Context, o groupop.Refill) error {
	for _, part := range divideRefill(o) {
		if err := c.refill(ctx, part); err != nil {
			return err
		}
	}
	return nil
}

// A group that a restore has filled gets so long to borrow memory. That covers a periodic survey of the meta leader.
const (
	loanTries = 60
	loanPause = 200 * time.Millisecond
)

// refillPartBytes is how much of a long record one entry has.
const refillPartBytes = 2 << 20

// divideRefill returns operations that bring the same records as o. A record that fits into no message is sent in parts.
func divideRefill(o groupop.Refill) (parts []groupop.Refill) {
	rest := o
	rest.Records = nil
	for _, r := range o.Records {
		long := len(r.Key)+len(r.Value) > op.MaxMessage-op.MaxKey
		for long && len(r.Value) > refillPartBytes {
			part := op.Adopted{Key: r.Key, Record: op.Record{Value: r.Value[:refillPartBytes], Version: r.Version}, Continued: true}
			parts = append(parts, groupop.Refill{Restore: o.Restore, Adopt: groupop.Adopt{OnSlot: o.OnSlot, Records: append(rest.Records, part)}})
			rest.Records = nil
			r.Value = r.Value[refillPartBytes:]
		}
		rest.Records = append(rest.Records, r)
	}
	return append(parts, rest)
}

func (c Client) refill(ctx context.Context, o groupop.Refill) error {
	res, err := c.Ask(ctx, o, client.Local)
	for try := 0; try < loanTries && errors.Is(err, client.ErrOutOfMemory) && internals.Caller(c.Client).Map().Lends(); try++ {
		tasks.Pause(ctx, loanPause)
		res, err = c.Ask(ctx, o, client.Local)
	}
	if err == nil && res.Unmet {
		err = op.Invalid("restore", "was aborted because it stalled, or a later one started")
	}
	return err
}

// EndRestore ends a restore, see clusterop.Restore. It returns an error that matches ErrConditionNotMet if records of clients are in the way.
func (c Client) EndRestore(ctx context.Context, o clusterop.Restore) error {
	res, err := c.Ask(ctx, o, client.Local)
	if err == nil && res.Unmet {
		err = fmt.Errorf("%w: the cluster is no longer empty", client.ErrConditionNotMet)
	}
	return err
}
