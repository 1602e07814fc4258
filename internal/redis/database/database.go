// Package database maps the databases of Redis to prefixes of keys. See docs/decisions/0089-executor.md.
//
// Database 0 has no prefix. The other low databases have @db1: to @db15:. A key such as @db16:x has always been in database 0. So the high
// databases put bytes in front of that which every release has refused as a client's key.
package database

import (
	"bytes"
	"fmt"
	"strconv"
)

const (
	// Count is how many databases a cluster can have.
	Count = 1024
	// LowCount is how many databases every cluster has. The others are the high databases, and need the feature level Tenants.
	LowCount = 16
)

const (
	lowMark = "@db"
	// highMark looks like the key of an attached record in slot 0, with a letter that no op.RecordKind has.
	highMark = "\x00ringraft\x00\x00\x00" + lowMark

	// LongestPrefix is how many bytes a key can have in front of its name.
	LongestPrefix = len(highMark + "1023:")
	// EmptyKey is op.EmptyKey.
	EmptyKey = "\x00ringraft\x00empty"
)

// Prefix returns that of all keys in a database. Database 0 has none.
func Prefix(db int) []byte {
	if db == 0 {
		return nil
	}
	return Key(db, nil)
}

// Key returns the key that has a name in a database.
func Key(db int, name []byte) []byte {
	switch {
	case db >= LowCount:
		return join(highMark, db, name)
	case db != 0:
		return join(lowMark, db, name)
	case len(name) == 0:
		return []byte(EmptyKey)
	}
	return name
}

func join(mark string, db int, name []byte) []byte {
	key := make([]byte, 0, len(mark)+len("1023:")+len(name))
	key = append(key, mark...)
	key = strconv.AppendInt(key, int64(db), 10)
	key = append(key, ':')
	return append(key, name...)
}

// Split is the inverse of Key. It allocates nothing.
func Split(key []byte) (db int, name []byte) {
	switch {
	case hasMark(key, lowMark):
		return splitNumber(key, len(lowMark), 1, LowCount)
	case hasMark(key, highMark):
		return splitNumber(key, len(highMark), LowCount, Count)
	case string(key) == EmptyKey:
		return 0, key[:0:0]
	}
	return 0, key
}

func hasMark(key []byte, mark string) bool {
	return len(key) >= len(mark) && string(key[:len(mark)]) == mark
}

// splitNumber reads a number from first to end-1, without leading zeros, and a colon. Any other key is in database 0.
func splitNumber(key []byte, at, first, end int) (db int, name []byte) {
	for ; at < len(key) && '0' <= key[at] && key[at] <= '9'; at++ {
		db = 10*db + int(key[at]-'0')
		if db == 0 || db >= end {
			return 0, key
		}
	}
	if db < first || at == len(key) || key[at] != ':' {
		return 0, key
	}
	return db, key[at+1:]
}

// IsHigh reports whether a key is in a high database.
func IsHigh(key []byte) bool {
	if !hasMark(key, highMark) {
		return false
	}
	db, _ := splitNumber(key, len(highMark), LowCount, Count)
	return db != 0
}

// OfPrefix returns the database of all keys with a prefix. known is false if they may be in several.
func OfPrefix(prefix []byte) (db int, known bool) {
	db, _ = Split(prefix)
	return db, db != 0 || !mayHaveMark(prefix, lowMark) && !mayHaveMark(prefix, highMark)
}

func mayHaveMark(prefix []byte, mark string) bool {
	return hasMark(prefix, mark) || bytes.HasPrefix([]byte(mark), prefix)
}

// Quote names a key or a prefix in a message. The prefix of a high database is no text, so its number takes its place.
func Quote(prefix string) string {
	db, name := Split([]byte(prefix))
	switch {
	case db < LowCount:
		return strconv.Quote(prefix)
	case len(name) == 0:
		return fmt.Sprint("database ", db)
	}
	return fmt.Sprintf("%q in database %d", name, db)
}

// A hash holds the progress of an import or a move from Redis, until that is finished.
const (
	MigrationDB   = LowCount - 1
	MigrationName = "ringraft:migration"
)

// IsMigrationKey reports whether a key holds such progress.
func IsMigrationKey(key []byte) bool {
	db, name := Split(key)
	return db == MigrationDB && hasMark(name, MigrationName)
}
