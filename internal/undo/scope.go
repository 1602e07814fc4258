package undo

import (
	"bytes"

	"github.com/ringraft/ringraft/internal/database"
	"github.com/ringraft/ringraft/op"
)

// AllDatabases is a value of [Scope.Database].
const AllDatabases = -1

// Scope selects the keys of an undo.
type Scope struct {
	Prefix      []byte // of names within the database
	Database    int
	MissingOnly bool // restore absent keys, and change no others
	MayEvict    bool // a full group or quota evicts by its policy, also keys outside the scope
}

func (s Scope) check() error {
	if s.Database < AllDatabases || s.Database >= database.Count {
		return op.Invalid("database", "is %d; it must lie between 0 and %d", s.Database, database.Count-1)
	}
	return nil
}

func (s Scope) covers(key []byte) bool {
	db, name := database.Split(key)
	return (s.Database == AllDatabases || s.Database == db) && bytes.HasPrefix(name, s.Prefix)
}

// parts divides the scope, so that one scan finds the keys of each part.
func (s Scope) parts() []Scope {
	if s.Database != AllDatabases || len(s.Prefix) == 0 {
		return []Scope{s}
	}
	parts := make([]Scope, database.Count)
	for db := range parts {
		parts[db] = Scope{Prefix: s.Prefix, Database: db}
	}
	return parts
}

// scanPrefix returns the prefix of all keys of a part.
func (s Scope) scanPrefix() []byte {
	return append(bytes.Clone(database.Prefix(max(s.Database, 0))), s.Prefix...)
}
