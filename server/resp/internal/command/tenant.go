package command

import (
	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
)

// A tenant is a user who is limited to databases. Its keys and channels are checked like those of any user. This file refuses the
// commands that could reach another database without naming a key. See docs/decisions/0093-acl-rules.md.

const errOtherDatabase = wire.Error("NOPERM No permissions to access database")

// leavesDatabases reports whether a tenant's command concerns another database than its own.
func (q Request) leavesDatabases(u *access.User) bool {
	switch {
	case q.HasKeys():
		return !u.UsesDatabase(int(q.DB))
	case q.Has(SelectsDB):
		db, err := q.NextDB()
		return err == nil && !u.UsesDatabase(int(db))
	case q.In("admin"):
		return !q.Is(ForTenants) // those of CLIENT see only the tenant's own connections
	case q.Is(SharesState):
		return true
	}
	return q.Has(ReadOnly|Write) && !u.UsesDatabase(int(q.DB))
}
