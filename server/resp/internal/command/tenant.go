package command

import (
	"slices"
	"strings"

	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
)

// A tenant is a user who is limited to databases. Its keys and channels are checked like those of any user. This file refuses the
// commands that could reach another database without naming a key. See docs/decisions/0093-acl-rules.md.

const errOtherDatabase = wire.Error("NOPERM No permissions to access database")

var (
	// tenantAdminCommands are the only ones of the category admin that a tenant may run. Libraries need them. Those of CLIENT see only the
	// tenant's own connections.
	tenantAdminCommands = strings.Fields("role lastsave module|list config|get client|list client|kill client|unblock client|no-evict " +
		"cluster|replicas cluster|slaves")
	// sharedStateCommands are outside that category, but change what all databases share.
	sharedStateCommands = strings.Fields("flushall swapdb script|flush function|load function|delete function|flush function|restore")
)

// leavesDatabases reports whether a tenant's command concerns another database than its own.
func (q Request) leavesDatabases(u *access.User) bool {
	switch {
	case q.HasKeys():
		return !u.UsesDatabase(int(q.DB))
	case q.Name == "select":
		db, err := q.NextDB()
		return err == nil && !u.UsesDatabase(int(db))
	case q.In("admin"):
		return !slices.ContainsFunc(tenantAdminCommands, q.named)
	case slices.ContainsFunc(sharedStateCommands, q.named):
		return true
	}
	return q.Has(ReadOnly|Write) && !u.UsesDatabase(int(q.DB))
}
