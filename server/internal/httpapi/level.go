package httpapi

import (
	"slices"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/readlevel"
	"github.com/ringraft/ringraft/internal/op/sealed"
)

const (
	levelHeader   = "Read-Consistency"
	sessionHeader = "Ringraft-Session"
	staleHeader   = "Ringraft-Stale"
)

// readLevel reads the level from the query or the header. Without one, the level is fresh, even if
// there is a session token: the user may have written with another client meanwhile.
func (c *call) readLevel() *problem {
	named := slices.Concat(c.query["read"], c.request.Header.Values(levelHeader))
	if len(slices.Compact(named)) > 1 {
		return badRequest("read", "two levels are named")
	}
	c.reads.Level = op.Fresh
	if len(named) > 0 {
		var err *op.Error
		if c.reads.Level, c.reads.Age, err = readlevel.Parse(named[0]); err != nil {
			return badRequest("read", "%s", err.Message)
		}
	}
	return nil
}

// adoptToken reads the session token of the request, if there is one.
func (c *call) adoptToken() *problem {
	text := c.request.Header.Get(sessionHeader)
	if text == "" {
		return nil
	}
	token, err := sealed.ParseToken(text, c.server.cfg.Cluster.Cluster(), maxHeader)
	if err != nil {
		return badRequest(sessionHeader, "%s", err.Message)
	}
	for _, at := range token.Seen {
		c.seen.Note(at.Group, at.Index)
		if _, known := c.server.cfg.Cluster.Map().Group(at.Group); !known && c.reads.Level == op.Session {
			c.reads.Level = op.Linearizable // this node has missed a split, so it cannot tell what the session has seen
		}
	}
	return nil
}
