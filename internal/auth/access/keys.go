package access

import (
	"slices"
	"strings"

	"github.com/ringraft/ringraft/internal/redis/database"
	"github.com/ringraft/ringraft/internal/redis/glob"
)

// use is what somebody does with a key.
type use int

const (
	reading use = iota
	writing
	updating // both, in one command
)

func (g Grant) allows(how use) bool { return (how == writing || g.Read) && (how == reading || g.Write) }

// Reads reports whether the user may read a key.
func (u *User) Reads(key []byte) bool { return u.current().grantsKey(key, reading) }

// Writes reports whether the user may write a key.
func (u *User) Writes(key []byte) bool { return u.current().grantsKey(key, writing) }

// JoinsPatterns reports whether the user needs two patterns of an ACL line to read and write a key. As in Redis, it must then not do both
// in one command.
func (u *User) JoinsPatterns(key []byte) bool {
	r := u.current()
	return len(r.Commands) > 0 && !r.hasLoosePatterns() && !r.grantsKey(key, updating) && u.Reads(key) && u.Writes(key)
}

// ReadsAll reports whether the user may read all keys with a prefix.
func (u *User) ReadsAll(prefix []byte) bool { return u.current().grantsAll(prefix, reading) }

// WritesAll reports whether the user may write all keys with a prefix.
func (u *User) WritesAll(prefix []byte) bool { return u.current().grantsAll(prefix, writing) }

func (r *rights) grantsAll(prefix []byte, how use) bool {
	if !r.OwnDatabases {
		return r.grantsPrefix(prefix, how)
	}
	db, known := database.OfPrefix(prefix)
	_, name := database.Split(prefix)
	return known && r.hasDatabase(db) && r.grantsPrefix(name, how)
}

// HasKeys reports whether the user may read or write any key.
func (u *User) HasKeys() bool {
	r := u.current()
	return r.all || len(r.Grants)+len(r.Keys)+len(r.Patterns) > 0
}

// grantsKey takes the empty key for all keys. The grants of a user with own databases cover the names in those.
func (r *rights) grantsKey(key []byte, how use) bool {
	switch {
	case len(key) == 0:
		return !r.OwnDatabases && r.grantsPrefix(nil, how)
	case !r.OwnDatabases:
		return r.grantsWholeKey(key, how)
	}
	db, name := database.Split(key)
	return r.hasDatabase(db) && r.grantsName(name, how)
}

// grantsWholeKey does not let the prefix of a database stand in for a part of the name: *:id must not cover id in database 1.
func (r *rights) grantsWholeKey(key []byte, how use) bool {
	return r.grantsLiterally(key, how) || slices.ContainsFunc(r.Patterns, func(g Grant) bool {
		db, name := database.Split(key)
		namesDatabase := strings.HasPrefix(g.Prefix, "@db")
		return g.allows(how) && glob.Matches(g.Prefix, key) && (db == 0 || namesDatabase || glob.Matches(g.Prefix, name))
	})
}

func (r *rights) grantsName(name []byte, how use) bool {
	return r.grantsLiterally(name, how) ||
		slices.ContainsFunc(r.Patterns, func(g Grant) bool { return g.allows(how) && glob.Matches(g.Prefix, name) })
}

func (r *rights) grantsLiterally(name []byte, how use) bool {
	return r.grantsPrefix(name, how) || slices.ContainsFunc(r.Keys, func(g Grant) bool { return g.allows(how) && g.Prefix == string(name) })
}

func (r *rights) grantsPrefix(prefix []byte, how use) bool {
	return r.all || slices.ContainsFunc(r.Grants, func(g Grant) bool { return g.allows(how) && hasPrefix(prefix, g.Prefix) })
}
