package resp

import (
	"strings"

	"github.com/ringraft/ringraft/server/resp/internal/command"
	"github.com/ringraft/ringraft/server/resp/internal/pipeline"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
)

// shutdown is SHUTDOWN [NOSAVE|SAVE] [NOW] [FORCE] [ABORT]. Success closes the connection without a reply. SAVE and NOSAVE are about
// the dump of redis-server. A node that stops always syncs its log, and has no phase in which it could still abort.
func shutdown(c *conn, q command.Request, _ *wire.Reply) error {
	given := map[string]bool{}
	for _, arg := range q.Args {
		option := strings.ToLower(wire.Excerpt(arg))
		switch option {
		case "nosave", "save", "now", "force", "abort":
			given[option] = true
		default:
			return wire.ErrSyntax
		}
	}
	switch {
	case given["save"] && given["nosave"], given["abort"] && len(given) > 1:
		return wire.ErrSyntax
	case given["abort"]:
		return wire.Error("ERR No shutdown in progress.")
	case c.server.cfg.Stopper == nil:
		return wire.Error("ERR SHUTDOWN cannot stop this server, because it is a part of another program")
	}
	if dump := c.server.cfg.RedisServer.Dump; dump != nil && (given["save"] || given["nosave"]) {
		dump.SetAtStop(given["save"])
	}
	c.log().Info("a client has sent SHUTDOWN", "user", c.admin.UserName())
	c.server.cfg.Stopper.Stop()
	return pipeline.ErrDismissed
}
