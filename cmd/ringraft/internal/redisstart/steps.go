// Package redisstart gives a starting node the users and settings of a redis.conf, and loads Redis's files at the first start.
// See docs/decisions/0105-redis-server.md.
//
// Invariants:
//   - Redis's append-only files are only read. Its dump is replaced as a whole, and only on request.
//   - The node serves only beside files that it has loaded or written, or that its cluster has sent.
//   - Only a new data directory is marked for a load. The mark is on disk before the node writes there.
//   - No client writes to a marked directory, so a repeated load may delete its keys.
package redisstart

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/server/redisconf"
	"github.com/ringraft/ringraft/server/startup"
)

// requestTimeout bounds each request to the node.
const requestTimeout = time.Minute

// Config says what the node must have before it serves.
type Config struct {
	Data     string // the node's data directory
	Dir      string // has Redis's files
	Port     int    // of Redis clients
	Files    redisconf.DataFiles
	Users    []redisconf.User
	Settings map[string]string
	Alone    bool // the node is a cluster by itself
	Joins    bool // the node is not among those that form the cluster
	Witness  bool // the node applies no Settings
	Logger   *slog.Logger

	SavePoints func() string // as CONFIG SET has left them
	HasSave    func() bool   // whether the directive was given, even without numbers
}

// Steps implements [startup.Steps].
type Steps struct {
	*userSync
	settings *settingSync
	loader   *loader
	dump     *dumpFile
}

// New decides whether the node loads files. Call it before the node opens its data directory.
func New(cfg Config) (*Steps, error) {
	saved, found, err := readState(cfg.Data)
	if errors.Is(err, errDamaged) && !cfg.Alone { // only a single node can have an unfinished load
		cfg.Logger.Warn("a damaged file is ignored, so this start applies no edited directive", "file", stateFile)
		saved = appliedState(cfg)
		found = true
		err = nil
	}
	if err != nil {
		return nil, err
	}
	isNew := IsNew(cfg.Data)
	saved.New = saved.New || isNew || saved.Loading != ""
	load := &loader{cfg: cfg, state: saved}
	if err := load.decide(isNew); err != nil {
		return nil, err
	}
	if err := checkFiles(cfg, saved, isNew); err != nil {
		return nil, err
	}
	if isNew {
		if err := saved.save(); err != nil {
			return nil, err
		}
	}
	return &Steps{
		userSync: &userSync{users: cfg.Users, state: saved, log: cfg.Logger},
		settings: &settingSync{given: cfg.Settings, state: saved, log: cfg.Logger, converts: !found && !cfg.Joins, witness: cfg.Witness, alone: cfg.Alone},
		loader:   load,
		dump:     &dumpFile{cfg: cfg, state: saved},
	}, nil
}

// Dump returns the file that SAVE writes. It must not be used before Prepare has returned.
func (s *Steps) Dump() startup.Dump { return s.dump }

// ACLFile returns the file whose users read returns. It must not be used before Prepare has returned.
func (s *Steps) ACLFile(read func() ([]redisconf.User, error)) startup.ACLFile {
	return &aclFile{read: read, state: s.state, users: s.userSync}
}

// Loads implements [startup.Steps].
func (s *Steps) Loads() bool { return s.loader.state.Loading != "" }

// Prepare implements [startup.Steps].
func (s *Steps) Prepare(ctx context.Context, node startup.Node) error {
	if s.Loads() {
		if err := s.settings.applyForLoad(ctx, node); err != nil {
			return err
		}
		if err := s.loader.load(ctx, node, s.settings.evictionForLoad(node)); err != nil {
			return fmt.Errorf("the server does not start without Redis's data: %w", err)
		}
	}
	return s.settings.apply(ctx, node)
}

// connect returns a client once the node takes writes.
func connect(ctx context.Context, node startup.Node) (*client.Client, error) {
	if err := node.Ready(ctx); err != nil {
		return nil, err
	}
	return client.New(ctx, client.Config{
		Endpoints: []string{node.Native.Addr().String()}, Dial: node.Native.DialContext, DialTimeout: requestTimeout, RequestTimeout: requestTimeout,
	})
}
