// Package session has what a Redis connection has chosen: its user, database, protocol, read level, transaction and watched keys.
//
// A session changes when a command is read, not when it commits. The connection's goroutine owns it. Other goroutines may only use the
// fixed fields, the atomic ones and [Session.Label].
package session

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/memory/budget"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/server/resp/internal/command"
	"github.com/ringraft/ringraft/server/resp/internal/pubsub"
	"github.com/ringraft/ringraft/server/resp/internal/stats"
	"github.com/ringraft/ringraft/server/resp/internal/tracking"
	"github.com/ringraft/ringraft/server/resp/internal/waiting"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
	"github.com/ringraft/ringraft/transport/caller"
)

// DefaultUser is the name of a client that gives none.
const DefaultUser = "default"

// Defaults are the choices of a new connection.
type Defaults struct {
	Level       op.Level
	Age         uint64 // of level Bounded, in ms
	OrderByKey  bool
	ClusterPort bool
	PortIndex   int
}

// Session is the state of one connection.
type Session struct {
	ID      int64
	Since   time.Time
	Account *budget.Account // the memory that the node holds for the connection
	Time    *TimeLimit
	Census  *Census         // may be nil
	Stats   *stats.Counters // of its port; a pipeline needs them

	ClusterPort bool // the client has connected to the port with the contract of Redis Cluster
	PortIndex   int  // the position of that port in its range

	LastCommand atomic.Pointer[command.Spec]
	Blocked     atomic.Pointer[waiting.Waiter] // while a blocking command sleeps, see SetBlocked
	SawReplica  atomic.Bool                    // the last role that the node has reported to this client is that of a replica

	Options    caller.Options // the user, the read level in effect, and the log indexes that the client has seen
	Stopwatch  stats.Stopwatch
	OrderByKey bool
	ReadOnly   bool             // after READONLY
	Tracking   *tracking.Client // nil: CLIENT TRACKING is off
	Closing    bool             // no further command is read
	Negotiated bool             // after any REPLCONF
	WantsDump  bool             // after REPLCONF rdb-only

	readMode    op.Level // the level that the client has chosen
	mute        bool     // after CLIENT REPLY OFF
	skip        int      // replies that CLIENT REPLY SKIP drops
	transaction Transaction
	queued      budget.Part // the memory of transaction

	mu         sync.Mutex
	label      Label       // the owner may read it without the lock, except for Topics
	subscribes atomic.Bool // label.Subscribes
}

// Label is what other connections see of a session.
type Label struct {
	Name             string
	User             string // "" before a login
	Library, Version string
	DB               command.DB
	Proto            int
	Topics           [pubsub.TopicKinds]int // the number of subscriptions
	Monitors         bool

	TrackingFlags string // as in CLIENT LIST; "" if tracking is off
	NoTouch       bool
	Redirect      int64 // the connection that gets the invalidations, or 0

	InMulti                     bool
	Queued, Watched, MultiBytes int
}

// Subscribes reports whether the connection has subscriptions.
func (l *Label) Subscribes() bool { return l.Topics != [pubsub.TopicKinds]int{} }

// Redirection is the reply to CLIENT GETREDIR.
func (l *Label) Redirection() int64 {
	if l.TrackingFlags == "" {
		return -1
	}
	return l.Redirect
}

// New returns the session of a new connection.
func New(id int64, account *budget.Account, limit *TimeLimit, user *access.User, defaults Defaults) *Session {
	s := &Session{ID: id, Since: time.Now(), Account: account, Time: limit, ClusterPort: defaults.ClusterPort, PortIndex: defaults.PortIndex}
	s.Options = caller.Options{User: user, Seen: new(caller.Seen)}
	s.queued.Account = account
	s.Reset(defaults)
	return s
}

// Reset returns to the defaults. It keeps the user, tracking and subscriptions.
func (s *Session) Reset(defaults Defaults) {
	s.Discard()
	s.SetReadMode(defaults.Level, defaults.Age)
	s.OrderByKey = defaults.OrderByKey
	s.ReadOnly = false
	s.SetNoTouch(false)
	s.Mute(false)
	s.Relabel(func(l *Label) {
		l.Name = ""
		l.DB = 0
		l.Proto = 2
	})
}

// SetNoTouch says whether the client's reads leave the order of eviction alone.
func (s *Session) SetNoTouch(on bool) {
	s.Options.NoTouch = on
	s.Relabel(func(l *Label) { l.NoTouch = on })
}

// Label returns a copy of the label.
func (s *Session) Label() Label {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.label
}

// Relabel changes the label.
func (s *Session) Relabel(change func(*Label)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	watched := s.label.Watched > 0
	change(&s.label)
	subscribed := s.subscribes.Swap(s.label.Subscribes())
	for census := s.Census; census != nil; census = census.Node {
		recount(&census.Subscribing, subscribed, s.label.Subscribes())
		recount(&census.Watching, watched, s.label.Watched > 0)
	}
}

// User returns the user whose rights apply.
func (s *Session) User() *access.User { return s.Options.User }

// IsAdmitted reports whether the client has logged in, or need not.
func (s *Session) IsAdmitted() bool { return s.User().MayAll() || s.User().Name() != "" }

// LogIn changes the user, unless that user has too many connections.
func (s *Session) LogIn(u *access.User) error {
	u = u.ForRedis()
	if u == s.Options.User {
		return nil
	}
	if err := u.Seat(s.Account); err != nil {
		return wire.OverLimit(err)
	}
	s.Options.User = u
	s.Relabel(func(l *Label) { l.User = u.Name() })
	return nil
}

// Subscribes reports whether the connection has subscriptions.
func (s *Session) Subscribes() bool { return s.subscribes.Load() }

// Proto returns the version of the protocol.
func (s *Session) Proto() int { return s.label.Proto }

// OnlyListens reports whether the connection takes only the commands of subscribers. In RESP2, clients cannot tell messages from replies.
func (s *Session) OnlyListens() bool { return s.label.Proto < 3 && s.subscribes.Load() }

// MayIdle reports whether the idle timeout does not apply.
func (s *Session) MayIdle() bool {
	return s.subscribes.Load() || s.label.Monitors || s.Tracking != nil
}

// DB returns the database of the next command.
func (s *Session) DB() command.DB {
	if s.transaction.open {
		return s.transaction.DB
	}
	return s.label.DB
}

// Select changes the database.
func (s *Session) Select(db command.DB) { s.Relabel(func(l *Label) { l.DB = db }) }

// ReadMode returns the read level that the client has chosen.
func (s *Session) ReadMode() op.Level { return s.readMode }

// SetReadMode changes it.
func (s *Session) SetReadMode(level op.Level, age uint64) {
	s.readMode = level
	s.Options.Age = age
	s.UpdateLevel()
}

// UpdateLevel sets the level in effect. While keys are watched, reads must be fresh: an older value would hide behind the watched version.
// The level may fall, so no read must be pending.
func (s *Session) UpdateLevel() {
	s.Options.Level = s.readMode
	if len(s.transaction.watched) > 0 && s.readMode != op.Linearizable {
		s.Options.Level = op.Fresh
	}
}

// Mute sets whether the client wants no replies.
func (s *Session) Mute(mute bool) {
	s.mute = mute
	s.skip = 0
}

// SkipReplies drops the next n replies.
func (s *Session) SkipReplies(n int) { s.skip = n }

// Muted reports whether the next reply is dropped.
func (s *Session) Muted() bool { return s.mute || s.skip > 0 }

// CountReply must be called once for each command.
func (s *Session) CountReply() { s.skip = max(s.skip-1, 0) }
