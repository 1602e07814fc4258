package resp

import (
	"bytes"
	"crypto/rand"
	"net"
	"slices"
	"strings"

	"github.com/ringraft/ringraft/client/direct"
	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/internal/redis/rdb"
	"github.com/ringraft/ringraft/server/resp/internal/command"
	"github.com/ringraft/ringraft/server/resp/internal/pipeline"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
	"github.com/ringraft/ringraft/server/transfer/backup"
	"github.com/ringraft/ringraft/transport/caller"
)

// redis-cli --rdb asks for a dump as a replica would. A real replica is refused, since no commands would follow the dump.
// redis-cli --cluster backup sends SYNC alone, while a replica begins with REPLCONF.

const errNoReplicas = wire.Error("ERR Ringraft feeds no Redis replicas. Use redis-cli --rdb (6.2 or later) for a dump, or ringraft migrate back")

const errDumpsAllKeys = wire.Error("NOPERM a dump has all keys, so this user needs ~* and all databases")

func syncCommands() []row {
	return []row{
		{Name: "replconf", Arity: -1, Summary: "Prepares SYNC for redis-cli --rdb.",
			Flags: command.Admin | command.NoScript | command.NoMulti, Shown: "+allow_busy +stale -no_multi", serve: replConf},
		{Name: "sync", Arity: 1, Summary: "Sends a dump to redis-cli --rdb.",
			Flags: command.Admin | command.NoScript | command.NoMulti, Shown: "+no_async_loading", serve: sendDump},
	}
}

func replConf(c *conn, q command.Request, r *wire.Reply) error {
	c.session.Negotiated = true
	if len(q.Args)%2 != 0 {
		return wire.ErrSyntax
	}
	for option := range slices.Chunk(q.Args, 2) {
		switch strings.ToLower(string(option[0])) {
		case "capa":
		case "rdb-only":
			c.session.WantsDump = string(option[1]) == "1"
		default:
			return errNoReplicas
		}
	}
	r.OK()
	return nil
}

// sendDump sends the dump between two copies of a random mark, and ends the connection. After a failure, the second one is missing.
func sendDump(c *conn, _ command.Request, r *wire.Reply) error {
	isClusterBackup := c.session.ClusterPort && !c.session.Negotiated
	if !c.session.WantsDump && !isClusterBackup {
		return errNoReplicas
	}
	if !c.session.User().Reads(nil) {
		return errDumpsAllKeys
	}
	cluster := direct.Within(c.server.cfg.Cluster, new(caller.Seen), access.System) // as in Redis, the right to SYNC is enough
	ctx, cancel := c.session.Time.For(true)
	saved, err := direct.Of(cluster).Save(ctx)
	if cancel(); err != nil {
		return wire.Error("ERR the dump did not begin: " + err.Error())
	}
	if c.session.ClusterPort {
		view, err := c.port.completeView()
		if err != nil {
			return err
		}
		saved.Groups = slices.DeleteFunc(saved.Groups, func(g clusterop.SavedGroup) bool { return !slices.Contains(view.OwnGroups(), g.Group) })
	}
	mark := (rand.Text() + rand.Text())[:40]
	c.session.Closing = true
	c.replies.Add([]byte("$EOF:" + mark + "\r\n"))
	export := backup.Export{Client: cluster, Saved: saved}
	found, err := export.WriteDump(c.ctx, rdb.NewWriter(rawReplies{c.replies}, rdb.Redis))
	if err != nil {
		c.log().Warn("a dump for redis-cli is incomplete; try again", "err", err)
		return nil
	}
	if note := found.NativeNote(); note != "" {
		c.log().Warn("in a dump for redis-cli, " + note)
	}
	r.B = append(r.B, mark...)
	return nil
}

// rawReplies sends bytes as fast as the client reads them.
type rawReplies struct{ out *pipeline.Replies }

func (w rawReplies) Write(b []byte) (int, error) {
	for piece := range slices.Chunk(b, 1<<20) {
		w.out.Add(bytes.Clone(piece))
		w.out.Send()
		if !w.out.AwaitRoom() {
			return 0, net.ErrClosed
		}
	}
	return len(b), nil
}

// Commands returns the names of all supported commands. A subcommand has a name such as "client|list".
func Commands() (names []string) {
	for _, r := range commandTable() {
		if !r.unsupported {
			names = append(names, r.Name)
		}
		for _, sub := range r.subcommands {
			names = append(names, r.Name+"|"+sub.Name)
		}
	}
	return names
}
