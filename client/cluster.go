package client

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/transport/caller"
)

// Map asks a node for the cluster map. The caller must not change the map.
//
// For the command line: see "ringraft cluster status".
func (c *Client) Map(ctx context.Context) (placement.Map, error) {
	return c.caller.FetchMap(ctx)
}

// SlotHash returns the hash that maps the cluster's keys to slots. It never changes.
func (c *Client) SlotHash() op.Hash { return c.caller.Map().Hash }

// detail does an operation on the cluster, and decodes its answer.
func detail[T any](ctx context.Context, c *Client, o op.Op) (answer T, err error) {
	res, err := c.do(ctx, o, Local)
	if err != nil {
		return answer, err
	}
	if err := op.DecodeDetail(res.Detail, &answer); err != nil {
		return answer, fmt.Errorf("the answer to %s cannot be read: %w", o.Code(), err)
	}
	return answer, nil
}

// Status returns what every node reports about itself and its replicas.
//
// For the command line: see "ringraft cluster status".
func (c *Client) Status(ctx context.Context) ([]op.NodeStatus, error) {
	return detail[[]op.NodeStatus](ctx, c, op.Status{All: true})
}

// HotKeys returns which keys the clients of each node read and write most now.
//
// For the command line: see "ringraft hotkeys".
func (c *Client) HotKeys(ctx context.Context) (nodes []op.NodeHotKeys, err error) {
	return detail[[]op.NodeHotKeys](ctx, c, op.HotKeys{})
}

// PinKey lets clients always spread their reads of a key over all nodes. UnpinKey ends that.
//
// For the command line: see "ringraft hotkeys pin".
func (c *Client) PinKey(ctx context.Context, key string) error {
	return c.change(ctx, op.Pin{Key: []byte(key)})
}

// UnpinKey undoes [Client.PinKey].
//
// For the command line: see "ringraft hotkeys unpin".
func (c *Client) UnpinKey(ctx context.Context, key string) error {
	return c.change(ctx, op.Pin{Key: []byte(key), End: true})
}

// History returns the events of the cluster whose numbers are greater than after. The cluster keeps the last 1,000.
//
// For the command line: see "ringraft cluster events".
func (c *Client) History(ctx context.Context, after uint64) (events []placement.Event, err error) {
	return detail[[]placement.Event](ctx, c, op.History{After: after})
}

// Transfer hands the leadership of group to the node to, and returns the id of the new leader. If
// to is "", the best follower becomes the leader. The new leader is also the preferred one from
// then on.
//
// For the command line: see "ringraft cluster transfer".
func (c *Client) Transfer(ctx context.Context, group uint64, to string) (leader string, err error) {
	return detail[string](ctx, c, op.Transfer{Group: group, To: to})
}

// SetConfig changes a setting of the cluster. placement.Settings has the names and the form of the
// values.
//
// For the command line: see "ringraft cluster config set".
func (c *Client) SetConfig(ctx context.Context, name, value string) error {
	return c.change(ctx, op.SetConfig{Name: name, Value: value})
}

// SetNode sets the state of a node: member, leaving, lost or removed. See op.SetNode.
//
// For the command line: see "ringraft cluster drain".
func (c *Client) SetNode(ctx context.Context, node, state string) error {
	return c.change(ctx, op.SetNode{Node: node, State: state})
}

// SetGroups makes the cluster split groups until there are n.
//
// For the command line: see "ringraft cluster groups".
func (c *Client) SetGroups(ctx context.Context, n int) error {
	return c.change(ctx, op.SetGroups{Number: n})
}

// Recover lets a group that has lost its majority go on from its replica on a node. See op.Recover.
//
// For the command line: see "ringraft cluster recover".
func (c *Client) Recover(ctx context.Context, group uint64, node string) error {
	return c.change(ctx, op.Recover{Group: group, Node: node})
}

// SetReaders changes how many replicas without a vote each group should have in a zone. See op.SetReaders.
//
// For the command line: see "ringraft cluster readers".
func (c *Client) SetReaders(ctx context.Context, zone string, count int) error {
	return c.change(ctx, op.SetReaders{Zone: zone, Count: int64(count)})
}

// SetUser adds, changes or removes a user, see op.SetUser.
//
// For the command line: see "ringraft user".
func (c *Client) SetUser(ctx context.Context, o op.SetUser) error {
	return c.change(ctx, o)
}

// ChangeUser reads a user, and stores what change makes of it. If somebody else has changed the user meanwhile, it begins again. So
// change may be called several times. It gets the zero Account if there is no such user, and its error ends the call.
//
// For the command line: see "ringraft user".
func (c *Client) ChangeUser(ctx context.Context, name string, change func(access.Account) (op.SetUser, error)) error {
	return caller.ChangeUser(name, change, func(o op.Op) (op.Result, error) { return c.do(ctx, o, Local) })
}

// Users returns all users of the cluster, without their secrets.
//
// For the command line: see "ringraft user list".
func (c *Client) Users(ctx context.Context) (all []access.Account, err error) {
	return detail[[]access.Account](ctx, c, op.ListUsers{})
}

// Save copies the state of the whole cluster at one instant, and says where the copies are. [Client.ReadSaved] reads them.
//
// For the command line: see "ringraft snapshot save".
func (c *Client) Save(ctx context.Context) (saved op.Saved, err error) {
	return detail[op.Saved](ctx, c, op.Save{})
}

// ReadSaved reads a part of the copy of a group. It reports whether the copy ends there. There may be no bytes yet.
//
// For the command line: see "ringraft snapshot save".
func (c *Client) ReadSaved(ctx context.Context, g op.SavedGroup, offset int64) (b []byte, last bool, err error) {
	res, err := c.do(ctx, op.ReadSaved{Node: g.Node, Name: g.Name, Offset: offset}, Local)
	return res.Value, res.Found, err
}

// RestorePoint adds the present instant to the cluster's archive. at is in ms since the Unix epoch, and 0 if the cluster has no archive.
// stored is false if the upload takes more than a few seconds.
//
// For the command line: see "ringraft undo".
func (c *Client) RestorePoint(ctx context.Context, o op.RestorePoint) (at int64, stored bool, err error) {
	res, err := c.do(ctx, o, Local)
	return res.Number, res.Found, err
}

// BeginRestore begins to replace all records of the cluster by those of a backup, and returns the restore's id. Until
// [Client.EndRestore], clients see the old records.
//
// For the command line: see "ringraft snapshot restore".
func (c *Client) BeginRestore(ctx context.Context) (id uint64, err error) {
	res, err := c.do(ctx, op.Restore{}, Local)
	return uint64(res.Number), err
}

// RestorePrivate adds the users, revoked certificates and pinned keys of a backup that the cluster lacks, and returns those. If they are the
// cluster's first users, this client must log in afterwards.
//
// For the command line: see "ringraft snapshot restore".
func (c *Client) RestorePrivate(ctx context.Context, p placement.Private) (added placement.Private, err error) {
	return detail[placement.Private](ctx, c, op.RestorePrivate{Private: op.EncodeDetail(p)})
}

// Refill sends records of the backup, see op.Refill. They may be longer than a message. It returns an error if the restore was given up.
//
// For the command line: see "ringraft snapshot restore".
func (c *Client) Refill(ctx context.Context, o op.Refill) error {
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
func divideRefill(o op.Refill) (parts []op.Refill) {
	rest := o
	rest.Records = nil
	for _, r := range o.Records {
		long := len(r.Key)+len(r.Value) > op.MaxMessage-op.MaxKey
		for long && len(r.Value) > refillPartBytes {
			part := op.Adopted{Key: r.Key, Record: op.Record{Value: r.Value[:refillPartBytes], Version: r.Version}, Continued: true}
			parts = append(parts, op.Refill{Restore: o.Restore, Adopt: op.Adopt{OnSlot: o.OnSlot, Records: append(rest.Records, part)}})
			rest.Records = nil
			r.Value = r.Value[refillPartBytes:]
		}
		rest.Records = append(rest.Records, r)
	}
	return append(parts, rest)
}

func (c *Client) refill(ctx context.Context, o op.Refill) error {
	res, err := c.do(ctx, o, Local)
	for try := 0; try < loanTries && errors.Is(err, ErrOutOfMemory) && c.caller.Map().Lends(); try++ {
		tasks.Pause(ctx, loanPause)
		res, err = c.do(ctx, o, Local)
	}
	if err == nil && res.Unmet {
		err = op.Invalid("restore", "was aborted because it stalled, or a later one started")
	}
	return err
}

// EndRestore ends a restore, see op.Restore. It returns an error that matches ErrConditionNotMet if records of clients are in the way.
//
// For the command line: see "ringraft snapshot restore".
func (c *Client) EndRestore(ctx context.Context, o op.Restore) error {
	res, err := c.do(ctx, o, Local)
	if err == nil && res.Unmet {
		err = fmt.Errorf("%w: the cluster is no longer empty", ErrConditionNotMet)
	}
	return err
}

// Upgrade raises the cluster's feature level to the newest that all nodes know, and returns it. There
// is no way back. It fails with ErrUnavailable if a node does not answer, and with ErrRefused if the
// level would not rise.
//
// For the command line: see "ringraft cluster upgrade".
func (c *Client) Upgrade(ctx context.Context) (level uint64, err error) {
	res, err := c.do(ctx, op.Upgrade{}, Local)
	return uint64(res.Number), err
}

// Now returns the time of day by this machine's clock. A client from [Within] has the cluster's instead.
func (c *Client) Now() time.Time { return c.caller.Now() }
