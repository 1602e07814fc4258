package database

import "math/bits"

// Set has the databases of one flush: some low ones, or one high one, or all. The zero value is empty.
type Set struct {
	Low  uint16 // bit n stands for database n. All bits together also stand for the high databases
	High int    // 0 is none
}

// All returns the set of all databases.
func All() Set { return Set{Low: 1<<LowCount - 1} }

// Only returns the set of one database.
func Only(db int) Set {
	if db < LowCount {
		return Set{Low: 1 << db}
	}
	return Set{High: db}
}

// IsEmpty reports whether the set has no database.
func (s Set) IsEmpty() bool { return s == Set{} }

// Has reports whether a database is in the set.
func (s Set) Has(db int) bool {
	if db < LowCount {
		return s.Low>>db&1 != 0
	}
	return db == s.High || s == All()
}

// Without returns a subset that lacks a database. A subset of All has no high databases, and is empty if db is one.
func (s Set) Without(db int) Set {
	switch {
	case !s.Has(db):
		return s
	case db < LowCount:
		return Set{Low: s.Low &^ (1 << db)}
	}
	return Set{}
}

// Single returns the database of a set that has exactly one.
func (s Set) Single() (db int, ok bool) {
	if s.High != 0 {
		return s.High, true
	}
	return bits.TrailingZeros16(s.Low), bits.OnesCount16(s.Low) == 1
}
