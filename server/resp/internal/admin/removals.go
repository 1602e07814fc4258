package admin

import (
	"maps"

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
	return c.Figures.Stats.Removals.Total(scope, c.Server.removalsReader(c.Figures))
}

func (c *Client) resetRemovals() {
	scopes := []int{stats.WholeNode}
	for _, r := range c.Server.Cluster.Map().Rules {
		if db, rest := database.Split([]byte(r.Prefix)); len(rest) == 0 {
			scopes = append(scopes, db)
		}
	}
	c.Figures.Stats.Removals.Reset(scopes, c.Server.removalsReader(c.Figures))
}

// removalsReader reads the groups that some figures cover.
func (s *Server) removalsReader(f *Figures) stats.ReadRemovals {
	return func(scope int) map[uint64]sizing.Removals {
		byGroup := s.readRemovals(scope)
		maps.DeleteFunc(byGroup, func(group uint64, _ sizing.Removals) bool { return !f.covers(group) })
		return byGroup
	}
}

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
