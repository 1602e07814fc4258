package client

import (
	"context"
	"fmt"

	"github.com/ringraft/ringraft/client/cacheaside"
	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/internal/op/txnop"
	"github.com/ringraft/ringraft/internal/sys/backoff"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/transport"
	"github.com/ringraft/ringraft/transport/caller"
)

// Client talks to one cluster. Make it with [New], share it, and close it.
type Client struct {
	//lint:ignore U1000 hidden.Open finds the calls through it
	door
	cfg    Config
	caller *caller.Caller
	seen   *caller.Seen        // what the answers to this client have shown
	fence  *caller.Fence       // see Under; nil is none
	user   *access.User        // of a client within a node
	aside  *cacheaside.Cluster // has the near caches
	sender *cacheaside.Sender  // for GetOrLoad and Near
	loads  *cacheaside.Loads   // see GetOrLoad
	sums   *sums               // see Counter
	gate   caller.ReadGate     // see direct.Client.Counted; nil is none
}

// New asks the endpoints for the cluster map, in their order, and returns a client of that
// cluster. If no endpoint answers, the error says why for each of them, and matches ErrUnavailable.
// If the configuration is wrong, or the session token belongs to another cluster, the error matches
// ErrRefused.
func New(ctx context.Context, cfg Config) (*Client, error) {
	cfg, err := cfg.withDefaults()
	if err != nil {
		return nil, err
	}
	return open(ctx, cfg, func(ctx context.Context, address string) (caller.Conn, error) {
		conn, err := transport.Dial(ctx, address, transport.ConnConfig{Dial: cfg.Dial, TLS: cfg.TLS, DialTimeout: cfg.DialTimeout})
		if err != nil || cfg.User == "" {
			return conn, err
		}
		return login(ctx, conn, cfg)
	})
}

// login says on a new connection who uses it.
func login(ctx context.Context, conn *transport.Conn, cfg Config) (caller.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, cfg.DialTimeout)
	defer cancel()
	if _, err := caller.Ask(ctx, conn, clusterop.Login{Name: cfg.User, Secret: cfg.Secret}); err != nil {
		_ = conn.Close() // the first error says more
		return nil, fmt.Errorf("logging in as %s: %w", cfg.User, err)
	}
	return conn, nil
}

// open makes a client of a complete configuration, whose connections connect opens.
func open(ctx context.Context, cfg Config, connect func(context.Context, string) (caller.Conn, error)) (*Client, error) {
	cluster, err := caller.Dial(ctx, caller.Config{
		Endpoints: cfg.Endpoints, Zone: cfg.Zone, Connect: connect, DialTimeout: cfg.DialTimeout, RequestTimeout: cfg.RequestTimeout,
		AttemptTimeout: cfg.AttemptTimeout, SessionTTL: cfg.SessionTTL, ConnsPerNode: cfg.ConnsPerNode,
		Backoff: backoff.Backoff{Min: cfg.BackoffMin, Max: cfg.BackoffMax}, Logger: cfg.Logger, Trace: cfg.Trace,
	})
	if err != nil {
		return nil, err
	}
	c := newClient(cfg, cluster, new(caller.Seen), nil)
	if cfg.SessionToken != "" {
		if err := c.AdoptToken(cfg.SessionToken); err != nil {
			c.Close()
			return nil, err
		}
	}
	return c, nil
}

func newClient(cfg Config, cluster *caller.Caller, seen *caller.Seen, user *access.User) *Client {
	c := &Client{cfg: cfg, caller: cluster, seen: seen, user: user, sums: new(sums)}
	c.aside = &cacheaside.Cluster{Caller: cluster, Seen: seen, User: user}
	c.sender = cacheaside.NewSender(c.aside, nil)
	c.loads = cacheaside.NewLoads(c.sender, cacheaside.LoadConfig{Strict: true, Report: c.logLoadError})
	return c
}

// Close ends all calls in flight. They fail with ErrUnavailable, or with ErrUnknownOutcome if they are writes that may
// have been applied. Close waits for the goroutines of the client. It may be called again. It does not release locks.
// They stay until their leases expire.
func (c *Client) Close() error {
	defer c.loads.Close()
	return c.caller.Close()
}

// EndSessions ends the sessions in which this client writes. Otherwise the cluster keeps them for
// [Config].SessionTTL. Short-lived programs should call it before Close. Later writes open new
// sessions. A session stays if one of its writes is under way, or has an unknown outcome.
func (c *Client) EndSessions(ctx context.Context) error { return c.caller.EndSessions(ctx) }

// Map asks a node for the cluster map. The caller must not change the map.
func (c *Client) Map(ctx context.Context) (placement.Map, error) {
	return c.caller.FetchMap(ctx)
}

func (c *Client) slotHash() op.Hash { return c.caller.Map().Hash }

// do does an operation. level is that of a read.
func (c *Client) do(ctx context.Context, o op.Op, level Level) (op.Result, error) {
	if txn, ok := o.(txnop.Txn); !ok || !c.caller.Oversized(txn) { // else its coordinator checks it
		limits := caller.Limits
		limits.Hash = c.slotHash()
		if err := o.Check(limits); err != nil {
			return op.Result{}, err
		}
	}
	if err := level.check(); err != nil {
		return op.Result{}, err
	}
	res := c.send(ctx, o, c.options(level))
	c.aside.Sent(o)
	if res.Err != nil {
		return op.Result{}, failure(res.Err)
	}
	return res, nil
}

func (c *Client) send(ctx context.Context, o op.Op, opts caller.Options) op.Result {
	read, isRead := o.(op.Read)
	if c.gate != nil && isRead {
		return c.gate(ctx, read, opts)
	}
	return c.caller.Do(ctx, o, opts)
}

// change does an operation whose result says nothing.
func (c *Client) change(ctx context.Context, o op.Op) error {
	_, err := c.do(ctx, o, Local)
	return err
}

// options returns how a call reads at a level, which shows no less than this client has seen.
func (c *Client) options(level Level) caller.Options {
	return caller.Options{Level: level.wire(), Age: uint64(max(0, level)), Seen: c.seen, Fence: c.fence, User: c.user}
}
