package resp

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/memory/budget"
	"github.com/ringraft/ringraft/internal/net/reqlog"
	"github.com/ringraft/ringraft/internal/net/stream"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/helddeadline"
	"github.com/ringraft/ringraft/internal/op/readlevel"
	"github.com/ringraft/ringraft/internal/sys/defaults"
	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/internal/sys/usage"
	"github.com/ringraft/ringraft/placement/priority"
	"github.com/ringraft/ringraft/placement/roster"
	"github.com/ringraft/ringraft/server/redisconf"
	"github.com/ringraft/ringraft/server/resp/internal/admin"
	"github.com/ringraft/ringraft/server/resp/internal/command"
	"github.com/ringraft/ringraft/server/resp/internal/delivery"
	"github.com/ringraft/ringraft/server/resp/internal/eventlease"
	"github.com/ringraft/ringraft/server/resp/internal/eventloop"
	"github.com/ringraft/ringraft/server/resp/internal/exec"
	"github.com/ringraft/ringraft/server/resp/internal/failover"
	"github.com/ringraft/ringraft/server/resp/internal/fieldexpiry"
	"github.com/ringraft/ringraft/server/resp/internal/functions"
	"github.com/ringraft/ringraft/server/resp/internal/handlers"
	"github.com/ringraft/ringraft/server/resp/internal/keyspace"
	"github.com/ringraft/ringraft/server/resp/internal/pause"
	"github.com/ringraft/ringraft/server/resp/internal/peers"
	"github.com/ringraft/ringraft/server/resp/internal/pipeline"
	"github.com/ringraft/ringraft/server/resp/internal/pubsub"
	"github.com/ringraft/ringraft/server/resp/internal/replication"
	"github.com/ringraft/ringraft/server/resp/internal/scripts"
	"github.com/ringraft/ringraft/server/resp/internal/session"
	"github.com/ringraft/ringraft/server/resp/internal/stats"
	"github.com/ringraft/ringraft/server/resp/internal/topology"
	"github.com/ringraft/ringraft/server/resp/internal/tracking"
	"github.com/ringraft/ringraft/server/resp/internal/waiting"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
	"github.com/ringraft/ringraft/server/startup"
	"github.com/ringraft/ringraft/transport/caller"
)

// ServerConfig configures a [Server]. Only Cluster, Node, Replicas and one of the listeners are required.
type ServerConfig struct {
	Listener net.Listener   // the server closes it
	Cluster  *caller.Caller // from within the node
	Node     Node
	Logger   *slog.Logger // nil: slog.Default
	Version  string       // of the program, for INFO
	// Memory limits the memory of all clients of the node together. nil is no limit.
	Memory *budget.Budget
	// Held refuses keys that only a stalled move from Redis keeps alive. It may be nil.
	Held *helddeadline.Guard
	// Polled is told of each pop that the upgrade of the cluster would make final. It may be nil.
	Polled func()
	// Requests gets what is notable about requests. nil is a log of this server alone.
	Requests *reqlog.Log
	// Read is the read level of connections that have sent no READMODE, in the form that
	// readlevel.Parse reads. "" means fresh.
	Read string

	// ClusterListeners are ports with the contract of Redis Cluster: none, one, or a range, see shard.Config.ClusterPorts. The server
	// closes them.
	ClusterListeners []net.Listener

	// Standalone makes the server appear at Listener as one Redis, and not as a node of a Redis Cluster.
	Standalone bool
	// OrderByKey lets commands on different keys overtake each other, on connections that have sent no WRITEORDER.
	OrderByKey bool
	// Replicas are those of Node, see shard.Node.Replicas.
	Replicas Replicas
	// Observer tells the role of Node. nil: it is a master that lists no replicas.
	Observer Observer
	// Users are those of the cluster. nil: everybody may do everything.
	Users *access.Directory
	// Settings keeps what CONFIG SET changes on this node alone. With nil, that is lost when the server stops.
	Settings SettingStore
	// KeepAlive has made the listeners, and CONFIG SET changes it. With nil, that has no effect.
	KeepAlive *stream.KeepAlive
	// Priority is the replica-priority of Node, and CONFIG SET changes it. With nil, that has no effect.
	Priority *priority.Setting
	// Stopper stops the node, for SHUTDOWN. With nil, SHUTDOWN fails.
	Stopper Stopper

	// RedisServer has what only a node in place of redis-server has. It may be nil.
	RedisServer *startup.Front

	// Places limits the connections of all the node's servers for clients together. More are refused
	// with a reason. nil is 4,096 connections of this server alone.
	Places *stream.Places
	// MaxUnsent limits the replies of a connection that are not sent yet, in bytes. With more, the server runs none of its commands. The
	// replies of one commit may exceed the limit. It is large because some clients write a long pipeline before they read the first reply.
	// 0 is 32 MiB.
	MaxUnsent int
	// MaxAnswer is how many bytes of keys and values one answer may have. A longer answer becomes
	// an error. In most cases the server notices that before it reads the values. 0 is 64 MiB. From that size on, values of over
	// 16 MiB do not count.
	MaxAnswer int

	RequestTimeout time.Duration // from the first to the last byte of a command; 0: 30 s
	WriteTimeout   time.Duration // for a write without any progress; 0: 1 minute
	CommandTimeout time.Duration // to execute a command; 0: 5 s
	MaxWait        time.Duration // writes that are expected to queue for longer are refused; 0: 5 s
}

// withDefaults returns the configuration with defaults for its zero fields, or an error.
func (cfg ServerConfig) withDefaults() (ServerConfig, error) {
	listens := cfg.Listener != nil || len(cfg.ClusterListeners) > 0
	if !listens || cfg.Cluster == nil || cfg.Node == nil || cfg.Replicas == nil {
		return cfg, errors.New("resp server: Listener, Cluster, Node and Replicas must be set")
	}
	cfg.Logger = cmp.Or(cfg.Logger, slog.Default())
	if cfg.Places == nil {
		cfg.Places = stream.NewPlaces(4096, cfg.Logger)
	}
	cfg.KeepAlive = cmp.Or(cfg.KeepAlive, stream.NewKeepAlive())
	cfg.Priority = cmp.Or(cfg.Priority, new(priority.Setting))
	if cfg.Observer == nil {
		cfg.Observer = soleMaster(cfg.Node.ID())
	}
	if cfg.Settings == nil {
		cfg.Settings = unsavedSettings{}
	}
	if cfg.RedisServer == nil {
		cfg.RedisServer = &startup.Front{Directives: redisconf.NewRuntime(nil, nil)}
	}
	if cfg.Users == nil {
		cfg.Users = access.Open()
	}
	if cfg.Requests == nil {
		cfg.Requests = reqlog.New()
	}
	cfg.Read = cmp.Or(cfg.Read, op.Fresh.String())
	return cfg, errors.Join(
		defaults.Set("MaxUnsent", &cfg.MaxUnsent, 32<<20),
		defaults.Set("MaxAnswer", &cfg.MaxAnswer, wire.MaxReply),
		defaults.Set("RequestTimeout", &cfg.RequestTimeout, 30*time.Second),
		defaults.Set("WriteTimeout", &cfg.WriteTimeout, time.Minute),
		defaults.Set("CommandTimeout", &cfg.CommandTimeout, 5*time.Second),
		defaults.Set("MaxWait", &cfg.MaxWait, 5*time.Second),
	)
}

// Server accepts connections of Redis clients, and executes their commands. Each connection has two
// goroutines.
type Server struct {
	cfg      ServerConfig
	table    []*row // by the ID of a command
	executor *exec.Executor
	catalog  *command.Catalog
	plain    *port
	cluster  ports // none, one, or a range
	loops    *eventloop.Pool
	pieces   stream.Pieces
	lastID   atomic.Int64 // of a connection

	front      *pipeline.Front
	host       *pipeline.Host
	admin      *admin.Server
	stats      stats.Counters
	census     session.Census
	figures    admin.Figures // of the whole node
	handlers   *handlers.Server
	watcher    session.Watcher
	queues     *waiting.Queues
	deliveries *delivery.Tracker
	tracked    *tracking.Table
	functions  *functions.Store
	eventLease *eventlease.Lease
	expirer    fieldexpiry.Expirer
	monitors   monitors

	roster     *roster.Roster
	peers      *peers.Set
	pauses     *pause.Cluster
	survey     *peers.Survey
	hub        *pubsub.Broker
	scripts    *scripts.Cache
	roles      roles
	isSentinel func() bool
	failover   *failover.Controller

	ctx         context.Context // ends with Close
	stop        context.CancelFunc
	serving     context.Context // ends with Shutdown, too. After that, no command blocks
	hurry       context.CancelFunc
	maintaining sync.WaitGroup

	waitingCommands atomic.Int64 // see session.TimeLimit

	evictions, intruders, hanging, gaps, refusals stream.Throttle // limits log lines that clients can cause
}

// NewServer returns a server. Call Serve to start it.
func NewServer(cfg ServerConfig) (*Server, error) {
	cfg, err := cfg.withDefaults()
	if err != nil {
		return nil, err
	}
	level, age, invalid := readlevel.Parse(cfg.Read)
	if invalid != nil {
		return nil, invalid
	}
	s := &Server{cfg: cfg, table: commandTable()}
	s.catalog = catalogOf(s.table)
	if err := s.catalog.Rename(cfg.RedisServer.Renamed); err != nil {
		return nil, err
	}
	s.ctx, s.stop = context.WithCancel(context.Background())
	s.serving, s.hurry = context.WithCancel(s.ctx)
	s.loops = eventloop.NewPool(runtime.GOMAXPROCS(0))
	s.stats.Refusals.Report = s.logRefusal
	s.figures = admin.Figures{Stats: &s.stats, Census: &s.census, Connections: s.Clients}
	s.connectPeers()
	s.connectPipelines()
	s.connectForwarding()
	s.connectPauses()
	s.connectPorts(session.Defaults{Level: level, Age: age, OrderByKey: cfg.OrderByKey})
	s.connectRoles()
	s.connectHandlers()
	s.connectAdmin()
	cfg.Node.OnTold(s.handle)
	s.maintaining.Go(func() { s.maintain(s.serving) })
	s.maintaining.Go(func() { s.expirer.Run(s.serving) })
	if s.admin.Dump != nil {
		s.inBackground(s.admin.FollowSavePoints)
	}
	if len(s.cluster) > 0 {
		s.inBackground(s.followSlots)
	}
	return s, nil
}

func (s *Server) connectPipelines() {
	cfg := &s.cfg
	s.watcher = session.Watcher{Cluster: cfg.Cluster, WatchKey: cfg.Node.WatchKey}
	s.tracked = tracking.NewTable(s.ctx, cfg.Cluster, cfg.Replicas)
	s.queues = waiting.New(s.ctx, cfg.Node, s.peers, cfg.Cluster)
	s.deliveries = delivery.NewTracker(s.ctx, cfg.Node, cfg.Cluster)
	s.deliveries.Polled = cfg.Polled
	s.executor = exec.New(s.ctx, exec.Config{
		Cluster: cfg.Cluster, Replicas: cfg.Replicas, Clock: cfg.Node.Now, Timeout: cfg.CommandTimeout,
		Publish: s.publishAll, Log: messageLog{s.hub}, EventLease: s.eventLease, ReadBatches: cfg.Node.ReadBatches(),
	})
	s.expirer = fieldexpiry.Expirer{Cluster: cfg.Cluster, Replicas: cfg.Replicas, Executor: s.executor, Leads: cfg.Node.Leads, Clock: cfg.Node.Now}
	s.front = pipeline.NewFront(pipeline.Config{
		Cluster: cfg.Cluster, Node: cfg.Node, Leader: cfg.Node, Replicas: cfg.Replicas, Executor: s.executor, Catalog: s.catalog,
		Limiter: pipeline.NewLimiter(cfg.Logger, cfg.MaxWait, cfg.CommandTimeout), MaxReply: cfg.MaxAnswer, EventLease: s.eventLease,
		Queues: s.queues, Deliveries: s.deliveries, Tracked: s.tracked, Stats: &s.stats, Publish: s.hub.Send, Share: s.scripts.Share,
	})
	s.front.ReadBatches = cfg.Node.ReadBatches()
}

func (s *Server) connectRoles() {
	cfg := &s.cfg
	s.isSentinel = sync.OnceValue(func() bool { return cfg.Observer.Topology().Sentinel })
	monitor := replication.NewMonitor(cfg.Node.ID(), cfg.Observer.Topology)
	s.failover = failover.New(s.serving, failover.Config{
		Monitor: monitor, Standalone: cfg.Standalone, Logger: cfg.Logger,
		Starting: cfg.Node.Starting, Delivering: s.deliveries.Pending, NewestID: s.lastID.Load,
		PlainClients: ports{s.plain}.failoverClients, ClusterClients: s.cluster.failoverClients,
	})
	s.roles = roles{
		priority: cfg.Priority,
		node:     cfg.Node, cluster: cfg.Cluster, monitor: monitor, progress: cfg.Replicas,
		plainRole:   s.failover.ReportRole,
		clusterView: func(client *session.Session) *topology.View { return s.cluster[client.PortIndex].view() },
	}
}

func (s *Server) connectHandlers() {
	cfg := &s.cfg
	s.handlers = handlers.NewServer(handlers.Config{
		Cluster: cfg.Cluster, Replicas: cfg.Replicas, Catalog: s.catalog, Queues: s.queues, Deliveries: s.deliveries,
		CommandTimeout: cfg.CommandTimeout, MaxAnswer: cfg.MaxAnswer,
		KeyCounter: &keyspace.Counter{Local: cfg.Replicas, Roster: s.roster, Survey: s.survey},
		View:       s.viewFor,
		Uptime:     func() time.Duration { return s.admin.Uptime() }, // admin is made later
	})
}

func (s *Server) connectAdmin() {
	cfg := &s.cfg
	s.admin = admin.NewServer(admin.Config{
		Node: cfg.Node, Cluster: cfg.Cluster, Version: cfg.Version, Standalone: cfg.Standalone,
		RunID: s.roster.RunID(cfg.Node.ID()),
		Users: cfg.Users, Requests: cfg.Requests, Places: cfg.Places, Settings: cfg.Settings, KeepAlive: cfg.KeepAlive, Priority: cfg.Priority,
		Catalog: s.catalog, Broker: s.hub, Tracked: s.tracked, CountKeys: s.handlers.RecentCounts,
		Clients: s.adminClients, Memory: cfg.Memory,
		StatusOf: s.statusOf, Replication: s.roles.info,
		Dump: cfg.RedisServer.Dump, ACLFile: cfg.RedisServer.ACLFile, Directives: cfg.RedisServer.Directives, AllChannels: cfg.RedisServer.AllChannels,
		Logger: cfg.Logger, Background: s.inBackground,
	})
}

// inBackground runs work until Shutdown. Close waits for it.
func (s *Server) inBackground(work func(context.Context)) {
	s.maintaining.Go(func() { work(s.serving) })
}

// Serve accepts connections. It returns nil after Shutdown or Close, or the error of the listener.
// Open connections are served after that, too.
func (s *Server) Serve() error {
	ports := s.openPorts()
	ended := make(chan error, len(ports))
	for _, p := range ports {
		go func() { ended <- p.accept.Serve() }() // Shutdown or Close ends it
	}
	for range ports {
		if err := <-ended; err != nil {
			return err
		}
	}
	return nil
}

// Shutdown stops accepting connections and reading commands, answers the commands that were taken,
// and closes the connections. Blocked clients get no reply. If ctx ends first, it closes what is left, and returns the error of
// ctx.
func (s *Server) Shutdown(ctx context.Context) error {
	s.pauses.Release(ctx)
	s.awaitRedirects(ctx)
	s.hurry()
	s.failover.AwaitRegistrations(ctx)
	err := s.endPorts(func(a *stream.Acceptor) error { return a.Shutdown(ctx) })
	if err == nil {
		s.deliveries.Wait() // else the clients would get the last elements twice
	}
	return errors.Join(err, s.Close())
}

// Close closes the listener and all connections, and waits for all goroutines. Unanswered commands
// get no answer. It may be called again.
func (s *Server) Close() error {
	s.stop()
	s.maintaining.Wait()
	defer s.front.Pause.End()
	defer s.peers.Close()
	defer s.hub.Close()
	defer s.queues.Wait()
	defer s.deliveries.Wait()
	for _, p := range s.openPorts() {
		defer p.keyEvents.Wait()
	}
	defer s.tracked.Wait()
	defer s.loops.Close()
	return s.endPorts((*stream.Acceptor).Close)
}

// maintain follows the node's role and samples its statistics, until ctx ends.
func (s *Server) maintain(ctx context.Context) {
	for tasks.Pause(ctx, replication.Period) {
		s.pauses.FollowMaster(s.cfg.Observer.Topology().Master.Node)
		s.failover.FollowRole(s.ctx)
		s.closeStrangers()
		s.deliveries.WatchNodes()
		s.hub.Maintain()
		s.admin.SampleStats(s.allFigures(), s.cfg.Observer.Statuses(ctx, []string{s.cfg.Node.ID()}))
	}
}

// conns returns the present connections.
func (s *Server) conns() []*conn { return s.openPorts().conns() }

func (s *Server) adminClients() (clients []*admin.Client) {
	for _, c := range s.conns() {
		clients = append(clients, &c.admin)
	}
	return clients
}

// Usage ranges over the commands of clients. A command counts from its arrival to its answer.
func (s *Server) Usage(yield func(command string, counts *usage.Counts) bool) {
	for _, cmd := range s.table {
		if !yield(cmd.Name, cmd.Usage) {
			return
		}
	}
}

// Clients returns the number of open connections.
func (s *Server) Clients() (n int) {
	for _, p := range s.openPorts() {
		n += p.accept.Len()
	}
	return n
}

// LimitRefusals returns how many commands have exceeded a limit.
func (s *Server) LimitRefusals() int64 { return s.stats.Refusals.Total.Load() }

// OrderedCommands returns how many commands have taken further commits to keep the order of their pipeline over several groups.
func (s *Server) OrderedCommands() int64 { return s.stats.OrderedCommands.Load() }

// Traffic returns how many bytes the server has sent to clients, and received from them. CONFIG RESETSTAT resets both.
func (s *Server) Traffic() (sent, received int64) { return s.stats.Output.Load(), s.stats.Input.Load() }

func (s *Server) logRefusal(text string) {
	if s.refusals.Allow() {
		s.cfg.Logger.Warn("a Redis command has exceeded a limit; its program may hide the error, and keep stale data", "err", text, "total", s.LimitRefusals())
	}
}
