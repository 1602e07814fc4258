package server

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"time"

	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/server/startup"
	"github.com/ringraft/ringraft/server/transfer/archive"
	"github.com/ringraft/ringraft/shard"
	"github.com/ringraft/ringraft/transport"
)

// This file serves a new cluster that waits for a restore, see Config.AwaitRestore.

// archivePatience is how long a founder waits for the store of its archive.
const archivePatience = 10 * time.Second

// mayHaveLostData reports whether this node would found an empty cluster beside the archive of one with keys.
func (n *Node) mayHaveLostData() bool {
	c := &n.cfg
	location := n.archiveFlags.Location
	isFounder := n.store.Identity().Cluster == "" && slices.ContainsFunc(c.Init, func(m Member) bool { return m.ID == c.ID })
	if !isFounder || location == "" || location == placement.NoArchive || c.Cache || c.plan != nil && c.plan.Steps.Loads() {
		return false
	}
	const advice = "a new cluster waits for ringraft snapshot restore; to start empty, run ringraft cluster config set await-restore off"
	hasKeys, err := n.archiveHasKeys(location)
	switch {
	case err != nil:
		n.log.Warn("the archive cannot be read, and may have keys, so "+advice, "err", err)
	case hasKeys:
		n.log.Warn("the data directory is empty, but the archive has keys, so " + advice)
	}
	return hasKeys || err != nil
}

func (n *Node) archiveHasKeys(location string) (bool, error) {
	ctx, cancel := context.WithTimeout(n.ctx, archivePatience)
	defer cancel()
	store, err := n.cfg.openArchive(location)
	if err != nil {
		return false, err
	}
	defer store.Close()
	all, err := archive.OpenAll(ctx, store, archive.Keys{})
	if errors.Is(err, archive.ErrNoArchive) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	return all.HasKeys(ctx)
}

// restoringNode makes the Redis front answer LOADING meanwhile.
type restoringNode struct{ *shard.Front }

func (n restoringNode) Starting() error {
	err := n.Front.Starting()
	if err == nil && n.AwaitsRestore() {
		return errLoading
	}
	return err
}

// dialFunc is the field Dial of a client's configuration.
type dialFunc = func(ctx context.Context, network, address string) (net.Conn, error)

// OpenPrivateFronts lets a client in this process reach the present nodes at their native addresses, without TLS and without a login.
// It is for the flag --archive-restore.
func (internals) OpenPrivateFronts(ctx context.Context, n *Node) (dialFunc, io.Closer, error) {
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

func (r relay) Serve(req op.Request, reply op.Replier) {
	if r.to == r.from.cfg.ID {
		r.from.shard.Front().Serve(req, reply)
		return
	}
	go func() { reply.Reply(r.from.shard.Front().Forward(r.from.ctx, r.to, req)) }() // the front bounds their number, and Forward their time
}
