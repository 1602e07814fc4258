package server

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"

	"github.com/ringraft/ringraft/access"
	"github.com/ringraft/ringraft/internal/startup"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/shard"
	"github.com/ringraft/ringraft/transport"
)

// This file serves a new cluster that waits for a restore, see Config.AwaitRestore.

// restoringNode makes the Redis front answer LOADING meanwhile.
type restoringNode struct{ *shard.Node }

func (n restoringNode) Starting() error {
	err := n.Node.Starting()
	if err == nil && n.AwaitsRestore() {
		return errLoading
	}
	return err
}

// Dialer is the field Dial of a client's configuration.
type Dialer = func(ctx context.Context, network, address string) (net.Conn, error)

// OpenPrivateFronts lets a client in this process reach the present nodes at their native addresses, without TLS and without a login.
// It is for the flag --archive-restore. Other programs have no use for it.
func (n *Node) OpenPrivateFronts(ctx context.Context) (Dialer, io.Closer, error) {
	if err := n.await(ctx, n.shard.Starting); err != nil {
		return nil, nil, err
	}
	var private fronts
	pipes := map[string]*startup.Pipes{}
	for _, node := range n.shard.Map().Nodes {
		listener := startup.NewPipes()
		pipes[node.Native] = listener
		opened, err := transport.NewServer(transport.ServerConfig{Listener: listener, Handler: relay{n, node.ID}, Users: access.Open(), Logger: n.log})
		if err != nil {
			return nil, nil, errors.Join(err, private.Close())
		}
		private = append(private, opened)
	}
	private.serve() // a failure shows in the client
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		if pipes[address] == nil {
			return nil, fmt.Errorf("no node had the address %s", address)
		}
		return pipes[address].DialContext(ctx, network, address)
	}, private, nil
}

// Close closes all fronts.
func (fs fronts) Close() error { return fs.end(front.Close) }

// relay passes the requests of a private front to one node.
type relay struct {
	from *Node
	to   string
}

func (r relay) SlotHash() (op.Hash, bool) { return r.from.shard.SlotHash() }

func (r relay) Serve(req op.Request, reply op.Replier) {
	if r.to == r.from.cfg.ID {
		r.from.shard.Serve(req, reply)
		return
	}
	go func() { reply.Reply(r.from.shard.Forward(r.from.ctx, r.to, req)) }() // the front bounds their number, and Forward their time
}
