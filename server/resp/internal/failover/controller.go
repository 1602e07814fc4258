package failover

import (
	"context"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/server/resp/internal/replication"
	"github.com/ringraft/ringraft/server/resp/internal/session"
)

// registerGrace is how long connections stay open after blocked clients were dismissed, if one has just got an element. A library
// registers its job over another connection, and forgets the job if that fails.
const registerGrace = 250 * time.Millisecond

// Config is the parts of a server that a [Controller] needs. All but Standalone are required.
type Config struct {
	Monitor    *replication.Monitor // only the controller may call its Check
	Standalone bool                 // the plain port appears as one Redis
	Logger     *slog.Logger

	Starting   func() error // returns why the node takes no commands yet, or nil
	Delivering func() bool  // reports whether a client has just got an element
	NewestID   func() int64 // of a connection. Later connections have greater ones

	PlainClients, ClusterClients func() []*Client // the open connections of each port
}

// Controller dismisses and disconnects the clients of a server. Any goroutine may use it.
type Controller struct {
	cfg            Config
	plain, cluster port

	checked  atomic.Int64 // connections up to this id are older than the last check of the role
	reported atomic.Bool  // some session may have SawReplica
}

// New returns a controller. No command blocks after the end of serving.
func New(serving context.Context, cfg Config) *Controller {
	c := &Controller{
		cfg:     cfg,
		plain:   port{clients: cfg.PlainClients, blocking: blockingGate{lifetime: serving}},
		cluster: port{clients: cfg.ClusterClients, blocking: blockingGate{lifetime: serving}},
	}
	c.plain.blocking.open()
	c.cluster.blocking.open()
	return c
}

// port has the clients of one listener.
type port struct {
	clients  func() []*Client
	blocking blockingGate // closed only while they are sent away, or after the end of serving
}

func (p *port) disconnect() {
	p.blocking.close()
	for _, client := range p.clients() {
		client.drain()
	}
	p.blocking.open()
}

// AwaitRegistrations lets clients register the jobs that they have just popped, before their connections end.
func (c *Controller) AwaitRegistrations(ctx context.Context) {
	if c.cfg.Delivering() {
		tasks.Pause(ctx, registerGrace)
	}
}

// FollowRole sends clients away if the node's role has changed. Call it once per replication.Period.
func (c *Controller) FollowRole(ctx context.Context) {
	newest := c.cfg.NewestID()
	event := c.cfg.Monitor.Check()
	c.disconnectReplicaClients(ctx, event, newest)
	switch event {
	case replication.CutOff:
		if c.cfg.Starting() != nil { // clients get LOADING
			return
		}
		c.cluster.blocking.dismiss()
		if c.cfg.Standalone && c.cfg.Monitor.SendsAway() {
			c.cfg.Logger.Warn("this node reaches no master; its Redis clients are disconnected, so that they ask other nodes")
			c.plain.disconnect()
		} else { // the other clients get errors that name the cause
			c.plain.blocking.dismiss()
		}
	case replication.Demoted:
		c.cfg.Logger.Info("this node has become a replica; its Redis clients are disconnected, so that they find the master")
		c.plain.blocking.close()
		c.AwaitRegistrations(ctx)
		c.plain.disconnect()
	}
}

// Some clients read a node's role when they connect, and rarely afterwards. So a node that becomes the master closes the connections
// that know it as a replica, as Redis Sentinel does. Clients that have just followed a Sentinel here stay.

// ReportRole returns the node's role, for a reply to a client of the plain port. It remembers what that client knows.
func (c *Controller) ReportRole(client *session.Session) replication.Role {
	role := c.cfg.Monitor.Role()
	client.SawReplica.Store(!role.IsMaster)
	if !role.IsMaster {
		c.reported.Store(true)
	}
	return role
}

// disconnectReplicaClients follows each check of the role. newest is the id of the last connection before that check. A master can have
// such clients without a promotion: it reports the role of a replica while it is cut off, or until it is elected again.
func (c *Controller) disconnectReplicaClients(ctx context.Context, event replication.Event, newest int64) {
	checked := c.checked.Swap(newest)
	promoted := event == replication.Promoted
	due := promoted || c.reported.Load()
	if !due || !c.cfg.Standalone || !c.cfg.Monitor.Role().IsMaster {
		return
	}
	c.reported.Store(false)
	outdated := slices.DeleteFunc(c.plain.clients(), func(client *Client) bool {
		predates := promoted && client.session.ID <= checked
		return !predates && !client.session.SawReplica.Load()
	})
	if len(outdated) == 0 {
		return
	}
	c.cfg.Logger.Info("this node has become the master; Redis clients that know it as a replica are disconnected")
	for _, client := range outdated {
		client.StopBlocking()
	}
	c.AwaitRegistrations(ctx)
	for _, client := range outdated {
		client.drain()
	}
}
