package handlers

import (
	"context"
	"maps"
	"slices"

	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/server/resp/internal/command"
	"github.com/ringraft/ringraft/server/resp/internal/keyspace"
	"github.com/ringraft/ringraft/server/resp/internal/session"
	"github.com/ringraft/ringraft/server/resp/internal/topology"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
	"github.com/ringraft/ringraft/transport/caller"
)

// Commands on all keys cover the cluster at the plain port, and the node's own groups at the cluster port.

// scope is the keys that one such command covers.
type scope struct {
	server *Server
	client *session.Session
	view   *topology.View // nil: all keys
}

func (s *Server) scopeOf(client *session.Session) (covered scope, err error) {
	covered = scope{server: s, client: client}
	if client.ClusterPort {
		covered.view, err = s.cfg.View(client)
	}
	return covered, err
}

func (s scope) has(slot uint16) bool { return s.view == nil || s.view.Owns(slot) }

// filter removes the keys of other masters. A transaction or script can have written some.
func (s scope) filter(keys [][]byte) [][]byte {
	if s.view == nil {
		return keys
	}
	return slices.DeleteFunc(keys, func(key []byte) bool { return !s.has(s.view.Map.SlotOf(key)) })
}

func (s scope) groups() []uint64 {
	if s.view == nil {
		return slices.Sorted(maps.Keys(s.server.cfg.Cluster.GroupSlots()))
	}
	return s.view.OwnGroups()
}

func (s scope) newScanner(opts caller.Options) *keyspace.Scanner {
	scanner := keyspace.NewScanner(s.server.cfg.Cluster, opts, s.client.Account)
	if s.view != nil {
		scanner.Restrict(s.view.Owns)
	}
	return scanner
}

// errNoKeys takes the place of an empty list, which a monitor would report as an empty database.
const errNoKeys = wire.Error("NOPERM this user has no key patterns, so it would see no keys; give it one, such as %R~*")

// newScanner returns a scanner for one command on a database, and the corrections of its results.
func newScanner(c *Client, db command.DB) (*keyspace.Scanner, ownWrites, error) {
	if !c.session.User().HasKeys() {
		return nil, ownWrites{}, errNoKeys
	}
	covered, err := c.server.scopeOf(c.session)
	if err != nil {
		return nil, ownWrites{}, err
	}
	scanner := covered.newScanner(c.session.Options)
	scanner.Database0 = db == 0
	return scanner, c.ownWrites(db, covered), nil
}

// count counts the keys for DBSIZE, and fails if a read of some group would. At the cluster port, it first reads from each group, so that
// a node without a lease need not ask all others.
func (s scope) count(ctx context.Context, db int) (keyspace.Counts, error) {
	opts := s.client.Options
	if s.view != nil {
		return s.countAfterReading(ctx, db, s.groups(), opts.At(op.Session))
	}
	counts := s.server.cfg.KeyCounter.Count(ctx, db, s.groups(), opts)
	if len(counts.Leaderless) > 0 {
		return s.countAfterReading(ctx, db, counts.Leaderless, opts)
	}
	return counts, nil
}

// countAfterReading first reads from some groups at the client's level. That waits for elections, and adds their indexes to the session.
func (s scope) countAfterReading(ctx context.Context, db int, groups []uint64, counting caller.Options) (keyspace.Counts, error) {
	reading := s.client.Options
	reading.User = access.System
	cluster := s.server.cfg.Cluster
	for _, group := range groups {
		slot := cluster.GroupSlots()[group]
		res := cluster.Scan(ctx, op.Scan{Cursor: op.ScanCursor(slot, nil), Last: slot, Limit: 1}, reading)
		if res.Err != nil {
			return keyspace.Counts{}, wire.ErrorOf(res.Err)
		}
	}
	counts := s.server.cfg.KeyCounter.Count(ctx, db, s.groups(), counting)
	if len(counts.Missing) > 0 {
		return keyspace.Counts{}, wire.ErrorOf(op.Unavailable("no replica of group %d reports its keys", counts.Missing[0]))
	}
	return counts, nil
}

// RecentCounts counts the keys for INFO.
func (s *Server) RecentCounts(client *session.Session) (keyspace.Counts, error) {
	covered, err := s.scopeOf(client)
	if err != nil {
		return keyspace.Counts{}, err
	}
	groups := covered.groups()
	if counts, complete := s.cfg.KeyCounter.RecentHere(groups, client.Options); complete {
		return counts, nil
	}
	ctx, cancel := client.Time.Usual()
	defer cancel()
	return s.cfg.KeyCounter.Recent(ctx, groups, client.Options), nil
}
