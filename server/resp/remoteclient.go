package resp

import (
	"context"

	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/memory/budget"
	"github.com/ringraft/ringraft/server/resp/internal/command"
	"github.com/ringraft/ringraft/server/resp/internal/functions"
	"github.com/ringraft/ringraft/server/resp/internal/pipeline"
	"github.com/ringraft/ringraft/server/resp/internal/pubsub"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
	"github.com/ringraft/ringraft/server/resp/script"
)

const errNoConnection = wire.Error("ERR the command needs its client's connection")

// connectForwarding lets the node forward jobs, and run those of others. A host gives up before its sender does.
func (s *Server) connectForwarding() {
	cfg := &s.cfg
	s.front.Forwarder = &pipeline.Forwarder{
		Network: cfg.Node, Cluster: cfg.Cluster, Executor: s.executor, Backlogged: s.hub.Backlogged, Timeout: cfg.CommandTimeout / 2,
	}
	s.host = &pipeline.Host{Front: s.front, Users: cfg.Users, Memory: cfg.Memory, Timeout: cfg.CommandTimeout / 3}
	s.host.NewClient = func(user *access.User, memory *budget.Account) pipeline.RemoteClient {
		return &remoteClient{server: s, user: user, memory: memory}
	}
}

// remoteClient is the client of one forwarded job. See pipeline.RemoteClient.
type remoteClient struct {
	server    *Server
	user      *access.User
	memory    *budget.Account
	libraries *functions.Libraries // nil until a command needs them
	lacks     bool
}

func (c *remoteClient) User() *access.User             { return c.user }
func (c *remoteClient) Find(name []byte) *command.Spec { return c.server.catalog.Find(name) }
func (c *remoteClient) WillRead(command.Request)       {}
func (c *remoteClient) Monitored() bool                { return false }
func (c *remoteClient) Pool() *script.Pool             { return c.server.scripts.Pool() }

func (c *remoteClient) Lacks() bool {
	lacks := c.lacks
	c.lacks = false
	return lacks
}

func (c *remoteClient) NewReply(proto int) wire.Reply {
	return wire.Reply{Proto: proto, Most: c.server.cfg.MaxAnswer, Memory: budget.Part{Account: c.memory}}
}

func (c *remoteClient) Serve(q command.Request, r *wire.Reply) error {
	if serve := c.server.rowOf(q).serveAnywhere; serve != nil {
		return serve(c.server, q, r)
	}
	c.lacks = true
	return errNoConnection
}

func (c *remoteClient) Receivers(ctx context.Context, shard bool, channel []byte) int64 {
	return c.server.hub.Send(ctx, pubsub.Message{Kind: pubsub.CountReceivers, Shard: shard, Channel: channel})[0].Count
}

func (c *remoteClient) ScriptOfText(ctx context.Context, text string) (*script.Script, error) {
	compiled, err := c.server.scripts.ForEval(ctx, text, c.user)
	c.lacks = c.lacks || err != nil
	return compiled, err
}

func (c *remoteClient) ScriptOfSHA(ctx context.Context, sha string) (*script.Script, error) {
	compiled, err := c.server.scripts.Fetch(ctx, sha, c.user)
	c.lacks = c.lacks || err != nil
	return compiled, err
}

func (c *remoteClient) Function(ctx context.Context, name string) (_ *script.Function, err error) {
	if c.libraries == nil {
		c.libraries, err = c.server.functions.Leased(ctx)
	}
	if err != nil {
		return nil, err
	}
	return c.libraries.Function(name), nil
}
