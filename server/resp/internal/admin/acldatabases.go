package admin

import (
	"slices"
	"strings"

	"github.com/ringraft/ringraft/server/resp/internal/command"
)

// The ACL rules that limit a user to databases: db=5 of Valkey, and +select|5 of Redis.

// selectRule is followed by a database. An account has such rules only if they limit it.
const selectRule = "+select|"

const wrongDatabase = "it takes the numbers of databases, such as db=1,2 or +select|1"

// parseDatabase ignores the setting databases. A starting node applies its users first.
func parseDatabase(number string) (command.DB, error) {
	return command.Request{}.ParseDB([]byte(number))
}

func isSelectRule(rule string) bool { return strings.HasPrefix(rule, selectRule) }

func (r *aclRules) setDatabases(limited bool, databases []int) {
	r.OwnDatabases = limited
	r.Databases = databases
}

// parseDatabases takes what follows db=.
func (r *aclRules) parseDatabases(list string) string {
	var databases []int
	for number := range strings.SplitSeq(list, ",") {
		db, err := parseDatabase(number)
		if err != nil {
			return wrongDatabase
		}
		if i, found := slices.BinarySearch(databases, int(db)); !found {
			databases = slices.Insert(databases, i, int(db))
		}
	}
	r.setDatabases(true, databases)
	return ""
}

// addSelect has no effect while the user may select any database, as in Redis.
func (r *aclRules) addSelect(rule string) string {
	if _, err := parseDatabase(rule[len(selectRule):]); err != nil {
		return wrongDatabase
	}
	if r.selectsAny() {
		return ""
	}
	first := slices.IndexFunc(r.Commands, isSelectRule)
	if first >= 0 && !r.server.Catalog.RequestFor(r.Commands[first][1:]).AllowedBy(r.Commands) { // a later -select has ended them
		r.removeSelects()
	}
	r.appendCommand(rule)
	return ""
}

func (r *aclRules) removeSelects() {
	others := slices.DeleteFunc(r.Commands, isSelectRule)
	r.Commands = nil
	for _, rule := range others {
		r.appendCommand(rule)
	}
}

func (r *aclRules) selectsAny() bool {
	return r.server.Catalog.RequestFor("select").AllowedBy(r.Commands)
}
