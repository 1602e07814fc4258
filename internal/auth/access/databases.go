package access

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/ringraft/ringraft/internal/redis/database"
)

// A user can be limited to some of Redis's databases. See docs/decisions/0093-acl-rules.md.

// databases returns those that both Databases and the rules +select|N allow.
func (r Rights) databases() (allowed []int, limited bool) {
	for _, rule := range r.Commands {
		number, selects := strings.CutPrefix(rule, "+select|")
		if !selects {
			continue
		}
		limited = true
		db, err := strconv.Atoi(number)
		if err == nil && (!r.OwnDatabases || slices.Contains(r.Databases, db)) {
			allowed = append(allowed, db)
		}
	}
	if limited {
		return allowed, true
	}
	return r.Databases, r.OwnDatabases
}

// LimitsDatabases reports whether the rights hold only in some databases.
func (r Rights) LimitsDatabases() bool {
	_, limited := r.databases()
	return limited
}

func (r Rights) checkDatabases() error {
	switch {
	case len(r.Databases) > 0 && !r.OwnDatabases:
		return errors.New("a list of databases needs OwnDatabases")
	case slices.ContainsFunc(r.Databases, func(db int) bool { return db < 0 || db >= database.Count }):
		return fmt.Errorf("a database must lie between 0 and %d", database.Count-1)
	case r.OwnDatabases && r.May&Admin != 0:
		return errors.New("an administrator has all databases")
	}
	return nil
}

// UsesAllDatabases reports whether the user is not limited to some.
func (u *User) UsesAllDatabases() bool { return !u.current().OwnDatabases }

// UsesDatabase reports whether the user may work in a database.
func (u *User) UsesDatabase(db int) bool { return u.current().hasDatabase(db) }

// OwnsDatabase reports whether the user may read and write all keys of a database.
func (u *User) OwnsDatabase(db int) bool {
	r := u.current()
	return r.hasDatabase(db) && r.grantsPrefix(nil, reading) && r.grantsPrefix(nil, writing)
}

// SkipsChannel reports whether the user's rules cover a channel, but that has the keyspace events of another database. A subscription to
// a pattern leaves out its messages.
func (u *User) SkipsChannel(channel []byte) bool {
	r := u.current()
	return !r.hasDatabaseOf(channel) && r.grantsChannel(channel, reading)
}

// hasDatabaseOf is true for all channels but those of keyspace events.
func (r *rights) hasDatabaseOf(channel []byte) bool {
	if !r.OwnDatabases || !hasPrefix(channel, "__keyspace@") && !hasPrefix(channel, "__keyevent@") {
		return true
	}
	number, _, whole := bytes.Cut(channel[len("__keyspace@"):], []byte("__"))
	db, err := strconv.Atoi(string(number))
	return !whole || err != nil || r.hasDatabase(db)
}

func (r *rights) hasDatabase(db int) bool { return !r.OwnDatabases || slices.Contains(r.Databases, db) }
