package cache

import (
	"context"
	"fmt"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/client/cacheaside"
	"github.com/ringraft/ringraft/client/direct"
	"github.com/ringraft/ringraft/internal/sys/tasks"
)

// link is what a cache has of its cluster. Before [Dial] has reached that, it has only loads.
type link struct {
	loads   *cacheaside.Loads
	client  *client.Client
	cluster *cacheaside.Cluster
	guard   *cacheaside.Guard
	reader  reader
	near    *cacheaside.Near // may be nil
}

type reader interface {
	Read(ctx context.Context, key string) (cacheaside.Entry, error)
	ReadMany(ctx context.Context, keys []string) []cacheaside.Outcome
}

// unreached is the reader of a link without a cluster.
type unreached struct{}

func (unreached) Read(context.Context, string) (cacheaside.Entry, error) {
	return cacheaside.Entry{}, cacheaside.ErrBypassed
}

func (unreached) ReadMany(_ context.Context, keys []string) []cacheaside.Outcome {
	outcomes := make([]cacheaside.Outcome, len(keys))
	for i := range outcomes {
		outcomes[i].Err = cacheaside.ErrBypassed
	}
	return outcomes
}

// errUnreached is the error of a write through such a link.
var errUnreached = fmt.Errorf("no node has answered since the cache was made: %w", client.ErrUnavailable)

func (c *Cache[V]) loadConfig() cacheaside.LoadConfig {
	cfg := cacheaside.LoadConfig{Timeout: c.cfg.LoadTimeout, Report: c.report}
	if c.cfg.Limit != nil {
		cfg.Limit = c.cfg.Limit.loaders
	}
	return cfg
}

// connect makes the cache use a client.
func (c *Cache[V]) connect(ctx context.Context, cl *client.Client) error {
	cluster := direct.Of(cl).CacheAside()
	guard := cacheaside.NewGuard(cluster, c.cfg.Timeout)
	sender := cacheaside.NewSender(cluster, guard)
	l := &link{client: cl, cluster: cluster, guard: guard, reader: sender}
	if c.cfg.Near {
		near, err := startNear(ctx, cluster, sender, c.cfg)
		if err != nil {
			guard.Close()
			return fmt.Errorf("starting the near cache for %.100q: %w", c.cfg.Prefix, err)
		}
		l.near = near
		l.reader = near
	}
	l.loads = cacheaside.NewLoads(sender, c.loadConfig())
	c.link.Store(l)
	return nil
}

// startNear waits for the feed only as long as a read would.
func startNear(ctx context.Context, cluster *cacheaside.Cluster, sender *cacheaside.Sender, cfg Config) (*cacheaside.Near, error) {
	ctx, cancel := context.WithTimeout(ctx, cfg.Timeout)
	defer cancel()
	err := cluster.CheckNear(ctx, cfg.near())
	if err != nil && !cacheaside.IsOutage(err) {
		return nil, err
	}
	near := sender.StartNear(cfg.near())
	select {
	case <-near.Ready():
	case <-ctx.Done():
	}
	return near, nil
}

func (l *link) close() {
	l.loads.Close()
	if l.guard != nil {
		l.guard.Close()
	}
	if l.near != nil {
		l.near.Close()
	}
}

// redialPause is the time between two attempts to reach the cluster.
const redialPause = 500 * time.Millisecond

// Dial is [New] with a client of its own, which [Cache.Close] closes. Unlike [client.New], it succeeds if no node answers. The cache then
// works as in any outage, and connects in the background. A wrong configuration or password is an error.
func Dial[V any](ctx context.Context, cluster client.Config, cfg Config) (*Cache[V], error) {
	c, err := newCache[V](cfg)
	if err != nil {
		return nil, err
	}
	c.ownsClient = true
	err = c.dial(ctx, cluster)
	if err == nil {
		return c, nil
	}
	if !cacheaside.IsOutage(err) {
		return nil, err
	}
	c.report(ctx, err)
	offline := &link{loads: cacheaside.NewLoads(nil, c.loadConfig()), reader: unreached{}}
	c.link.Store(offline)
	background, stop := context.WithCancel(context.WithoutCancel(ctx))
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		c.redial(background, cluster)
	}()
	c.stopDialing = func() {
		stop()
		<-ended
		offline.close()
	}
	return c, nil
}

func (c *Cache[V]) dial(ctx context.Context, cluster client.Config) error {
	cl, err := client.New(ctx, cluster)
	if err != nil {
		return fmt.Errorf("connecting the cache for %.100q: %w", c.cfg.Prefix, err)
	}
	err = c.connect(ctx, cl)
	if err != nil {
		_ = cl.Close() // the first error says more
	}
	return err
}

// redial also repeats an attempt that was refused, since an operator may yet add the user.
func (c *Cache[V]) redial(ctx context.Context, cluster client.Config) {
	for {
		tasks.Pause(ctx, redialPause)
		err := c.dial(ctx, cluster)
		if err == nil || ctx.Err() != nil {
			return
		}
		c.report(ctx, err)
	}
}
