package admin

import (
	"github.com/ringraft/ringraft/internal/memory/sizing"
	"github.com/ringraft/ringraft/internal/redis/database"
	"github.com/ringraft/ringraft/rule"
)

// INFO and CONFIG GET show a tenant the rule of its database in place of the cluster's policy and limit.

// tenantDatabase returns the selected database, or else the first one that the user may select. A user with all databases is no
// tenant in database 0, where administrators and exporters expect the whole node.
func (c *Client) tenantDatabase() (db int, isTenant bool) {
	u := c.Session.User()
	db = int(c.Session.DB())
	if u.UsesDatabase(db) {
		return db, db != 0 || !u.UsesAllDatabases()
	}
	for db := range database.Count {
		if u.UsesDatabase(db) {
			return db, true
		}
	}
	return 0, false
}

// tenantRule returns the rule for the tenant's whole database, or the zero value.
func (c *Client) tenantRule() rule.Rule {
	db, isTenant := c.tenantDatabase()
	if !isTenant {
		return rule.Rule{}
	}
	r, _ := c.Server.Cluster.Map().Rule(string(database.Prefix(db)))
	return r
}

func (c *Client) policy() rule.Policy {
	return c.tenantRule().Policy(c.Server.Cluster.Map().Settings.Policy())
}

// quotaUse returns what the tenant's rule has at this node. Its Quota is 0 if there is none.
func (c *Client) quotaUse() sizing.RuleUse {
	if c.tenantRule().MaxBytes == 0 || c.Server.Node.Starting() != nil {
		return sizing.RuleUse{}
	}
	db, _ := c.tenantDatabase()
	return c.Server.Node.RecordUseOf(database.Key(db, nil)).Total().Own
}
