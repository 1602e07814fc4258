package node

import (
	"cmp"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/redisstart"
	"github.com/ringraft/ringraft/internal/auth/login"
	"github.com/ringraft/ringraft/internal/sys/hidden"
	"github.com/ringraft/ringraft/server"
	"github.com/ringraft/ringraft/server/redisconf"
	"github.com/ringraft/ringraft/server/startup"
)

// redisNode merges Redis's directives into the configuration of a node. A directive overrides the environment.
type redisNode struct {
	conf *redisconf.Config
	env  *cli.Context // the flags of the command server
	cfg  server.Config
	plan startup.Plan

	directives *redisconf.Runtime
}

func (n *redisNode) alone() bool { return len(n.cfg.Init) == 1 && len(n.cfg.Join) == 0 }

func (n *redisNode) configure() error {
	users, err := n.conf.Users(n.cfg.RequirePass)
	if err != nil {
		return console.Usagef("%w", err)
	}
	n.warnOfShortPasswords(users)
	n.cfg.ProtectedMode = n.protectedMode(users)
	n.plan.AllowRemote = redisconf.NeedLogin(users) || n.cfg.ProtectedMode == "no"
	n.plan.JoinPassword = cmp.Or(n.conf.JoinPassword(), n.cfg.RequirePass)
	n.plan.NodeSettings = n.conf.NodeSettings
	n.cfg.Zone = cmp.Or(n.conf.Zone, n.cfg.Zone)
	if err := n.configurePorts(); err != nil {
		return console.Usagef("%w", err)
	}
	dir, err := os.Getwd()
	if err != nil {
		return err
	}
	if !filepath.IsAbs(n.cfg.Data) {
		n.cfg.Data = filepath.Join(dir, n.cfg.Data)
	}
	steps, err := redisstart.New(redisstart.Config{
		Data: n.cfg.Data, Dir: dir, Port: n.port(), Files: n.conf.Files, Users: users, Settings: n.settings(),
		Alone: n.alone(), Joins: n.joins(), Witness: n.cfg.Witness, Logger: n.cfg.Logger, SavePoints: n.directives.SavePoints,
		HasSave: n.directives.HasSave,
	})
	if err != nil {
		return err
	}
	n.plan.Steps = steps
	n.plan.Front = startup.Front{Dump: steps.Dump(), Renamed: n.conf.Renamed, Directives: n.directives, AllChannels: n.conf.HasAllChannels()}
	if n.conf.HasACLFile() {
		password := n.cfg.RequirePass
		n.plan.Front.ACLFile = steps.ACLFile(func() ([]redisconf.User, error) { return n.reloadUsers(password) })
	}
	if n.conf.MinReplicas > 0 && n.alone() {
		n.cfg.Logger.Warn("writes are refused until other nodes join; to run a single node, remove min-replicas-to-write")
	}
	// The steps apply these.
	n.cfg.RequirePass = ""
	n.cfg.MaxMemory = 0
	n.cfg.MaxMemoryPolicy = ""
	n.cfg.Databases = 0
	return nil
}

// protectedMode returns server.Config.ProtectedMode. The node cannot see the passwords of the directives, so this leaves it no choice by Insecure.
func (n *redisNode) protectedMode(users []redisconf.User) string {
	switch {
	case !n.conf.ProtectedMode:
		return "no"
	case !n.cfg.Insecure && !n.conf.Has("protected-mode"), n.cfg.ProtectedMode != "" && !n.conf.Has("protected-mode"):
		return n.cfg.ProtectedMode
	case n.conf.Has("protected-mode"), redisconf.NeedLogin(users):
		return "yes"
	}
	return "no"
}

func (n *redisNode) reloadUsers(password string) ([]redisconf.User, error) {
	users, err := n.conf.ReloadUsers(password)
	if err != nil {
		return nil, err
	}
	n.warnOfShortPasswords(users)
	return users, nil
}

func (n *redisNode) warnOfShortPasswords(users []redisconf.User) {
	for _, user := range users {
		if user.HasShortPassword() {
			login.WarnOfShortPassword(n.cfg.Logger, user.Name)
		}
	}
}

func (n *redisNode) joins() bool {
	return !slices.ContainsFunc(n.cfg.Init, func(m server.Member) bool { return m.ID == n.cfg.ID })
}

func (n *redisNode) settings() map[string]string {
	settings := map[string]string{}
	if n.cfg.MaxMemory != 0 {
		settings["maxmemory"] = strconv.FormatInt(n.cfg.MaxMemory, 10)
	}
	if n.cfg.Cache {
		settings["maxmemory-policy"] = "allkeys-lru"
	}
	if n.cfg.MaxMemoryPolicy != "" {
		settings["maxmemory-policy"] = n.cfg.MaxMemoryPolicy
	}
	if n.cfg.Databases != 0 {
		settings["databases"] = strconv.Itoa(n.cfg.Databases)
	}
	maps.Copy(settings, n.conf.Settings)
	return settings
}

func (n *redisNode) start(cfg server.Config) (*server.Node, error) {
	node, err := hidden.Open[*server.Node]().NewWithPlan(cfg, n.plan)
	if err != nil {
		return nil, n.inDirectives(err)
	}
	native := node.Native()
	if n.plan.NoNativePort {
		native = "none; RINGRAFT_NATIVE opens it"
	}
	cfg.Logger.Info("running in place of redis-server", "data", cfg.Data, "native", native)
	return node, nil
}

// inDirectives names the directive or the variable at fault.
func (n *redisNode) inDirectives(err error) error {
	wrong, ok := errors.AsType[*server.ConfigError](err)
	if !ok {
		return err
	}
	firstPort := "port"
	if n.conf.TLS.Port != 0 {
		firstPort = "tls-port"
	}
	name, isDirective := map[string]string{
		"Redis": firstPort, "RedisAlso": firstPort, "RedisPlain": "port", "UnixSocket": "unixsocket",
		"RedisCert": "tls-cert-file", "RedisKey": "tls-key-file", "RedisCA": "tls-ca-cert-file",
	}[wrong.Field]
	switch {
	case wrong.Field == "Zone" && n.conf.Zone != "":
		name = "availability-zone"
	case !isDirective:
		name = variableOf(wrong.Field)
	}
	if wrong.Allow != "" {
		return n.conf.Errorf(name, "%v: %w, or set %s", wrong.Value, wrong.Problem, variableOf(wrong.Allow))
	}
	return n.conf.Errorf(name, "%v: %w", wrong.Value, wrong.Problem)
}

func variableOf(field string) string { return console.EnvName(strings.TrimPrefix(flagOf(field), "--")) }
