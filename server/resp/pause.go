package resp

import (
	"math"
	"strings"
	"time"

	"github.com/ringraft/ringraft/internal/redis/number"
	"github.com/ringraft/ringraft/server/resp/internal/command"
	"github.com/ringraft/ringraft/server/resp/internal/pause"
	"github.com/ringraft/ringraft/server/resp/internal/pipeline"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
)

// CLIENT PAUSE and UNPAUSE. Package pause reaches all nodes, and package pipeline decides which commands wait.

func pauseCommands() []subcommand {
	return []subcommand{
		{Name: "pause", Arity: -3, ACL: "admin dangerous", Summary: "Holds back writes, or all commands, at all nodes.",
			Traits: command.StartsPause | command.ForAdmins | command.Barrier, serve: clientPause},
		{Name: "unpause", Arity: 2, ACL: "admin dangerous", Summary: "Ends CLIENT PAUSE.",
			Traits: command.EndsPause | command.ForAdmins | command.Barrier, serve: clientUnpause},
	}
}

func (s *Server) connectPauses() {
	s.pauses = &pause.Cluster{Node: s.cfg.Node.ID(), Gate: &s.front.Pause, Peers: s.peers, Logger: s.cfg.Logger}
	s.pauses.Connections = func() (all []pause.Connection) {
		for _, c := range s.conns() {
			all = append(all, c.replies)
		}
		return all
	}
}

func clientPause(c *conn, q command.Request, r *wire.Reply) error {
	change, err := parsePause(q.Args)
	if err != nil {
		return err
	}
	r.OK()
	if change.Length == 0 {
		return nil
	}
	change.Origin.Node = c.server.cfg.Node.ID()
	if t := c.server.cfg.Observer.Topology(); t.Sentinel { // otherwise each node reports the role of a master until it stops
		change.Origin.Master = t.Master.Node
	}
	c.replies.Send() // else the pause would wait for this connection's earlier writes, which are done
	return c.server.changePause(change, "Writes may still run there. The other nodes are paused")
}

func clientUnpause(c *conn, _ command.Request, r *wire.Reply) error {
	r.OK()
	return c.server.changePause(pause.Change{}, "Clients may still wait there. The other nodes serve again")
}

// changePause continues if the client leaves, so that the nodes agree.
func (s *Server) changePause(change pause.Change, consequence string) error {
	unconfirmed := s.pauses.Apply(s.ctx, change)
	if len(unconfirmed) == 0 {
		return nil
	}
	return wire.Error("ERR not confirmed by " + strings.Join(unconfirmed, ", ") + ": down or busy. " + consequence)
}

// parsePause reads PAUSE timeout [WRITE|ALL].
func parsePause(args [][]byte) (pause.Change, error) {
	change := pause.Change{Mode: pause.All}
	switch {
	case len(args) > 3:
		return change, wire.Error("ERR unknown subcommand or wrong number of arguments for '" + string(args[0]) + "'. Try CLIENT HELP.")
	case len(args) == 2, strings.EqualFold(string(args[2]), "all"):
	case strings.EqualFold(string(args[2]), "write"):
		change.Mode = pause.Writes
	default:
		return change, wire.Error("ERR CLIENT PAUSE mode must be WRITE or ALL")
	}
	if ms, _ := number.ParseInteger(args[1]); ms > math.MaxInt64-time.Now().UnixMilli() {
		return change, wire.Error("ERR timeout is out of range")
	}
	length, err := command.ParseMilliseconds(args[1])
	change.Length = length
	return change, err
}

// awaitPause waits for the end of the present pause. It returns false if the connection ends first. Its commands then never run.
func (c *conn) awaitPause() (open bool) {
	ended := c.server.front.Pause.Ended()
	if ended == nil {
		return true
	}
	_, stopChecks := c.session.Time.ForWait(command.ForEver) // closes the connection if the client leaves
	defer stopChecks()
	select {
	case <-ended:
		open = !c.socket.Ending()
	case <-c.input.drained:
	}
	if !open {
		c.replies.Seal()
	}
	return open
}

// runLocalAfterPause holds a command that does not pass through the pipeline.
func (c *conn) runLocalAfterPause(q command.Request, serve handler) {
	for c.server.front.Pause.Mode() == pause.All && !pipeline.PassesPause(q) {
		c.pipeline.Flush()
		c.replies.Send()
		open := c.awaitPause()
		if !open {
			return
		}
		q.Begun = c.server.admin.Uptime()
	}
	c.runLocal(q, serve)
}
