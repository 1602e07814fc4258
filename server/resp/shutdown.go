package resp

import (
	"strings"

	"github.com/ringraft/ringraft/server/resp/internal/command"
	"github.com/ringraft/ringraft/server/resp/internal/pipeline"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
)

// Stopper stops a node. No method waits for the node's end.
type Stopper interface {
	// StopInTurn returns when the node begins to stop, after a bounded wait until no majority needs it. It returns false after Abort.
	StopInTurn() (stops bool)
	// StopNow ends or skips that wait.
	StopNow()
	// Abort lets a waiting node keep running. Otherwise it returns one of the errors below.
	Abort() error
}

// The refusals of SHUTDOWN ABORT.
const (
	ErrNoShutdown  = wire.Error("ERR No shutdown in progress.")
	ErrStopIsFinal = wire.Error("ERR the shutdown cannot be aborted: a signal has started it, or its wait is over")
)

// shutdown is SHUTDOWN [NOSAVE|SAVE] [NOW] [FORCE] [ABORT]. Success closes the connection without a reply. As in Redis, the client is
// blocked while the node waits for the others. SAVE and NOSAVE are about the dump of redis-server. A node that stops always syncs its log.
func shutdown(c *conn, q command.Request, r *wire.Reply) error {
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
	stopper := c.server.cfg.Stopper
	switch {
	case given["save"] && given["nosave"], given["abort"] && len(given) > 1:
		return wire.ErrSyntax
	case given["abort"]:
		return abortShutdown(c, r)
	case stopper == nil:
		return wire.Error("ERR SHUTDOWN cannot stop this server, because it is a part of another program")
	}
	c.log().Info("a client has sent SHUTDOWN", "user", c.admin.UserName())
	if given["now"] {
		stopper.StopNow()
	}
	c.replies.Send() // those of earlier commands
	stops := stopper.StopInTurn()
	if !stops {
		return wire.Error("ERR Errors trying to SHUTDOWN. Check logs.")
	}
	// The node writes its dump only after this connection has ended.
	if dump := c.server.cfg.RedisServer.Dump; dump != nil && (given["save"] || given["nosave"]) {
		dump.SetAtStop(given["save"])
	}
	return pipeline.ErrDismissed
}

func abortShutdown(c *conn, r *wire.Reply) error {
	if c.server.cfg.Stopper == nil {
		return ErrNoShutdown
	}
	err := c.server.cfg.Stopper.Abort()
	if err != nil {
		return err
	}
	c.log().Warn("a client has aborted the shutdown, so the node keeps running", "user", c.admin.UserName())
	r.OK()
	return nil
}
