package direct

import (
	"context"
	"fmt"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/transport/caller"
)

// detail does an operation on the cluster, and decodes its answer.
func detail[T any](ctx context.Context, c Client, o op.Op) (answer T, err error) {
	res, err := c.Ask(ctx, o, client.Local)
	if err != nil {
		return answer, err
	}
	if err := op.DecodeDetail(res.Detail, &answer); err != nil {
		return answer, fmt.Errorf("the answer to %s cannot be read: %w", o.Code(), err)
	}
	return answer, nil
}

// HotKeys returns which keys the clients of each node read and write most now.
func (c Client) HotKeys(ctx context.Context) (nodes []clusterop.NodeHotKeys, err error) {
	return detail[[]clusterop.NodeHotKeys](ctx, c, clusterop.HotKeys{})
}

// History returns the events of the cluster whose numbers are greater than after. The cluster keeps the last 1,000.
func (c Client) History(ctx context.Context, after uint64) (events []placement.Event, err error) {
	return detail[[]placement.Event](ctx, c, clusterop.History{After: after})
}

// Transfer hands the leadership of group to the node to, and returns the id of the new leader. If
// to is "", the best follower becomes the leader. The new leader is also the preferred one from
// then on.
func (c Client) Transfer(ctx context.Context, group uint64, to string) (leader string, err error) {
	return detail[string](ctx, c, clusterop.Transfer{Group: group, To: to})
}

// SetConfig changes a setting of the cluster. placement.Settings has the names and the form of the
// values.
func (c Client) SetConfig(ctx context.Context, name, value string) error {
	return c.Change(ctx, clusterop.SetConfig{Name: name, Value: value})
}

// ChangeUser reads a user, and stores what change makes of it. If somebody else has changed the user meanwhile, it begins again. So
// change may be called several times. It gets the zero Account if there is no such user, and its error ends the call.
func (c Client) ChangeUser(ctx context.Context, name string, change func(access.Account) (clusterop.SetUser, error)) error {
	return caller.ChangeUser(name, change, func(o op.Op) (op.Result, error) { return c.Ask(ctx, o, client.Local) })
}

// Users returns all users of the cluster, without their secrets.
func (c Client) Users(ctx context.Context) (all []access.Account, err error) {
	return detail[[]access.Account](ctx, c, clusterop.ListUsers{})
}

// Upgrade raises the cluster's feature level to the newest that all nodes know, and returns it. There
// is no way back. It fails with ErrUnavailable if a node does not answer, and with ErrRefused if the
// level would not rise.
func (c Client) Upgrade(ctx context.Context) (level uint64, err error) {
	res, err := c.Ask(ctx, clusterop.Upgrade{}, client.Local)
	return uint64(res.Number), err
}
