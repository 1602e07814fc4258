package undo

import (
	"bytes"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/redis/database"
)

// AllDatabases is a value of [Scope.Database].
const AllDatabases = -1

// Scope selects the keys of an undo.
type Scope struct {
	Prefix   []byte // of names within the database
	Exact    bool   // Prefix is a whole name
	Database int
	// Into is another database that gets the past keys, or nil. Its keys never change. Without MissingOnly, it must have no others in the scope.
	Into        *int
	MissingOnly bool // restore absent keys, and change no others
	WithLocks   bool // also restore absent keys that may be locks of Redis clients
	MayEvict    bool // a full group or quota evicts by its policy, also keys outside the scope
}

// check refuses a scope for a cluster with so many databases.
func (s Scope) check(databases int) error {
	switch {
	case s.Database < AllDatabases || s.Database >= databases:
		return op.Invalid("database", "is %d; it must lie between 0 and %d", s.Database, databases-1)
	case s.Into == nil:
		return nil
	case s.Database == AllDatabases:
		return op.Invalid("into-db", "takes the keys of one database, not of all")
	case *s.Into < 0 || *s.Into >= databases || *s.Into == s.Database:
		return op.Invalid("into-db", "is %d; it must lie between 0 and %d, and differ from the keys' own database", *s.Into, databases-1)
	}
	return nil
}

func (s Scope) covers(key []byte) bool {
	db, name := database.Split(key)
	if s.Exact && len(name) != len(s.Prefix) {
		return false
	}
	return (s.Database == AllDatabases || s.Database == db) && bytes.HasPrefix(name, s.Prefix)
}

// Needs reports whether a plan needs a record of the past. The record is no page.
func (s Scope) Needs(key []byte) bool {
	switch kind := op.KindOf(key); kind {
	case op.ValueKind:
		return s.covers(key)
	case op.LockKind, op.LimitKind, op.QueueKind:
		return s.covers(key[len(op.AttachedKey(0, kind, nil)):])
	case op.MediaKind, op.DeliveryKind: // their keys do not tell
		return true
	}
	return false
}

// keepsLiveKeys reports whether only absent keys are written.
func (s Scope) keepsLiveKeys() bool { return s.MissingOnly || s.Into != nil }

// target returns the live key that stands for a key of the past.
func (s Scope) target(key []byte) []byte {
	if s.Into == nil {
		return key
	}
	_, name := database.Split(key)
	return database.Key(*s.Into, name)
}

// source is the inverse of target.
func (s Scope) source(key []byte) []byte {
	if s.Into == nil {
		return key
	}
	_, name := database.Split(key)
	return database.Key(s.Database, name)
}

// liveParts divides the live keys of the scope, so that one scan finds those of each part. The cluster has so many databases.
func (s Scope) liveParts(databases int) []Scope {
	part := Scope{Prefix: s.Prefix, Exact: s.Exact, Database: s.Database}
	if s.Into != nil {
		part.Database = *s.Into
	}
	if part.Database != AllDatabases || len(s.Prefix) == 0 && !s.Exact {
		return []Scope{part}
	}
	parts := make([]Scope, databases)
	for db := range parts {
		parts[db] = part
		parts[db].Database = db
	}
	return parts
}

// scanPrefix returns the prefix of all keys of a part.
func (s Scope) scanPrefix() []byte {
	return append(bytes.Clone(database.Prefix(max(s.Database, 0))), s.Prefix...)
}
