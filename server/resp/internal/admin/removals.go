package admin

import (
	"github.com/ringraft/ringraft/internal/memory/sizing"
	"github.com/ringraft/ringraft/internal/redis/database"
	"github.com/ringraft/ringraft/server/resp/internal/stats"
)

// removals returns expired_keys and evicted_keys. A tenant with a quota gets those of its rule, as for used_memory.
func (c *Client) removals() sizing.Removals {
	scope := stats.WholeNode
	if c.tenantRule().MaxBytes > 0 {
		scope, _ = c.tenantDatabase()
	}
	return c.Server.Stats.Removals.Total(scope, c.Server.readRemovals)
}

func (s *Server) resetRemovals() {
	scopes := []int{stats.WholeNode}
	for _, r := range s.Cluster.Map().Rules {
		if db, rest := database.Split([]byte(r.Prefix)); len(rest) == 0 {
			scopes = append(scopes, db)
		}
	}
	s.Stats.Removals.Reset(scopes, s.readRemovals)
}

// readRemovals is a stats.ReadRemovals.
func (s *Server) readRemovals(scope int) map[uint64]sizing.Removals {
	if s.Node.Starting() != nil {
		return nil
	}
	byGroup := map[uint64]sizing.Removals{}
	if scope == stats.WholeNode {
		for _, g := range s.Node.RecordUseOf(nil).Groups {
			byGroup[g.Group] = g.Removed
		}
		return byGroup
	}
	for _, g := range s.Node.RecordUseOf(database.Key(scope, nil)).Groups {
		byGroup[g.Group] = g.Own.Removed
	}
	return byGroup
}
