// Package database maps the databases of Redis to prefixes of keys. See docs/decisions/0089-executor.md.
package database

import (
	"bytes"
	"strconv"

	"github.com/ringraft/ringraft/op"
)

// Count is how many databases there are.
const Count = len(op.DatabaseCounts{})

const mark = "@db"

// Prefix returns that of all keys in a database. Database 0 has none.
func Prefix(db int) []byte {
	if db == 0 {
		return nil
	}
	return append(strconv.AppendInt([]byte(mark), int64(db), 10), ':')
}

// Key returns the key that has a name in a database.
func Key(db int, name []byte) []byte {
	switch {
	case db != 0:
		return append(Prefix(db), name...)
	case len(name) == 0:
		return []byte(op.EmptyKey)
	}
	return name
}

// Split is the inverse of Key. It allocates nothing.
func Split(key []byte) (db int, name []byte) {
	switch rest, marked := bytes.CutPrefix(key, []byte(mark)); {
	case string(key) == op.EmptyKey:
		return 0, key[:0:0]
	case !marked:
	case len(rest) > 1 && rest[1] == ':' && '1' <= rest[0] && rest[0] <= '9':
		return int(rest[0] - '0'), rest[2:]
	case len(rest) > 2 && rest[2] == ':' && rest[0] == '1' && '0' <= rest[1] && rest[1] <= '5':
		return 10 + int(rest[1]-'0'), rest[3:]
	}
	return 0, key
}

// OfPrefix returns the database of all keys with a prefix. known is false if they may be in several.
func OfPrefix(prefix []byte) (db int, known bool) {
	db, _ = Split(prefix)
	mayBeMarked := bytes.HasPrefix(prefix, []byte(mark)) || bytes.HasPrefix([]byte(mark), prefix)
	return db, db != 0 || !mayBeMarked
}

// A hash holds the progress of an import or a move from Redis, until that is finished.
const (
	MigrationDB   = Count - 1
	MigrationName = "ringraft:migration"
)
