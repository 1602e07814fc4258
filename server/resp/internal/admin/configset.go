package admin

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/internal/redis/number"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/server/resp/internal/command"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
)

// CONFIG SET takes the settings of the cluster, those of this node, and the other directives of redis.conf.

// errProtectedArchive is how Redis refuses dir. Programs often have an administrator's password, and a forged request of theirs must not
// choose where the nodes send all data.
const errProtectedArchive = wire.Error("ERR CONFIG SET failed (possibly related to argument 'archive') - can't set protected config; use ringraft cluster config set")

// valkeyNames are other names of this node's settings.
var valkeyNames = map[string]string{
	"commandlog-execution-slower-than": "slowlog-log-slower-than", "commandlog-slow-execution-max-len": "slowlog-max-len",
	"slave-priority": "replica-priority",
}

// configChange applies one setting.
type configChange func(context.Context) error

// configSet checks all settings, and then changes them one by one.
func configSet(c *Client, q command.Request, r *wire.Reply) error {
	if len(q.Args)%2 != 1 {
		return wire.ErrArity("config|set")
	}
	var changes []configChange
	for pair := range slices.Chunk(q.Args[1:], 2) {
		name := strings.ToLower(string(pair[0]))
		name = cmp.Or(valkeyNames[name], name)
		if name == placement.ArchiveSetting {
			return errProtectedArchive
		}
		change, problem := c.changeOf(name, pair[1])
		switch {
		case problem != "":
			return errConfigValue(name, problem)
		case change == nil:
			return wire.Error("ERR Unknown option or number of arguments for CONFIG SET - '" + wire.Excerpt(pair[0]) + "'")
		}
		changes = append(changes, change)
	}
	ctx, cancel := c.Session.Time.Usual()
	defer cancel()
	for _, change := range changes {
		if err := change(ctx); err != nil {
			return err
		}
	}
	r.OK()
	return nil
}

func errConfigValue(name, problem string) error {
	return wire.Error("ERR CONFIG SET failed (possibly related to argument '" + name + "') - " + problem)
}

// changeOf returns nil for an unknown name. problem is what is wrong with the value.
func (c *Client) changeOf(name string, value []byte) (change configChange, problem string) {
	s := c.Server
	_, shared := s.clusterSettings()[name]
	own, isOwn := s.ownSettings()[name]
	setOwn := func(context.Context) error { return s.setOwn(name, own, value) }
	switch {
	case shared:
		return func(ctx context.Context) error { return c.setInCluster(ctx, name, string(value)) }, ""
	case name == passwordSetting:
		return func(ctx context.Context) error { return c.setPassword(ctx, string(value)) }, checkPassword(value)
	case name == maxClients:
		return setOwn, s.checkMaxClients(value)
	case isOwn:
		return setOwn, own.check(value)
	}
	known, err := s.Directives.Check(name, string(value))
	switch {
	case err != nil:
		return nil, err.Error()
	case !known:
		return nil, ""
	}
	if problem := s.missingProtection(name, string(value)); problem != "" {
		return nil, problem
	}
	return func(context.Context) error {
		needless := s.Directives.Set(name, string(value))
		if needless {
			s.Logger.Info("CONFIG SET of a directive that is needless here, and has no effect", "directive", name)
		}
		return nil
	}, ""
}

// missingProtection returns why a needless directive would not give the protection that its value asks for, or "".
func (s *Server) missingProtection(name, value string) (problem string) {
	asksForDisk := name == "appendonly" && strings.EqualFold(value, "yes") || name == "appendfsync" && !strings.EqualFold(value, "no")
	if asksForDisk && !s.SavesEachWrite() {
		return "this cluster does not wait for its disks; use CONFIG SET durability disk"
	}
	if name != "proto-max-bulk-len" {
		return ""
	}
	bytes, err := placement.ParseCapacity(value)
	if err != nil || bytes != wire.MaxArg {
		return "it is always " + strconv.Itoa(wire.MaxArg) + "; to bound a user's requests, use ringraft user limit --max-memory"
	}
	return ""
}

func (s *Server) setOwn(name string, setting ownSetting, value []byte) error {
	n, _ := number.ParseInteger(value) // it has been checked
	if err := s.Settings.Save(name, n); err != nil {
		return wire.Error("ERR CONFIG SET failed - " + err.Error())
	}
	setting.set(n)
	return nil
}

func (c *Client) setInCluster(ctx context.Context, name, value string) error {
	change, err := clusterChange(name, value)
	if err != nil {
		return errConfigValue(name, err.Error())
	}
	res := c.Server.Cluster.Do(ctx, change, c.Session.Options)
	switch {
	case res.Err == nil:
		return nil
	case res.Err.Is(op.ErrUnavailable) && c.Server.Node.Starting() != nil:
		return wire.ErrorOf(res.Err)
	}
	return wire.Error("ERR CONFIG SET failed - " + res.Err.Error())
}

// configRewrite has nothing to do for settings, since each change was on disk before its reply.
func configRewrite(c *Client, _ command.Request, r *wire.Reply) error {
	if unsaved := c.Server.Directives.Unsaved(); len(unsaved) > 0 {
		return wire.Error("ERR Rewriting config file: Ringraft changes none of your files; all else is saved, but edit these directives there: " + strings.Join(unsaved, " "))
	}
	r.OK()
	return nil
}

// clusterChange returns the operation that changes a setting of the cluster. maxmemory has the units of Redis.
func clusterChange(name, value string) (clusterop.SetConfig, error) {
	if name != "maxmemory" {
		return clusterop.SetConfig{Name: name, Value: value}, nil
	}
	capacity, err := placement.ParseCapacity(value)
	return clusterop.SetConfig{Name: name, Value: placement.FormatSize(capacity)}, err
}
