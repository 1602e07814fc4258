// Package datatype has the table of the types that the keys of Redis clients can have. Every way out of a cluster and into one takes
// its knowledge of types from here. It carries a key, or fails with the name of its type. See docs/decisions/0110-transfers.md.
package datatype

// Type is a row of the table.
type Type struct {
	Name   string // as TYPE tells it
	Tag    byte   // the first byte of a root record; it is in logs and snapshots
	Events byte   // its class in the setting notify-keyspace-events

	// These are zero unless the elements can be listed and added.
	Element Shape
	Pairs   byte   // the first byte of the pairs in its tree that have the elements, in their order
	Add     string // the command that adds elements
}

// Shape says what an element consists of.
type Shape int

// The shapes.
const (
	Opaque Shape = iota // there are no elements, or they cannot be listed
	Single              // one string
	Field               // a name, a value, and perhaps a deadline
	Scored              // a name and a score
	Entry               // an id, and fields with their values
)

// String is the name of the only type that is no collection.
const String = "string"

// table is never changed.
var table = []Type{
	{Name: String, Tag: 't', Events: '$'},
	{Name: "hash", Tag: 'h', Events: 'h', Element: Field, Pairs: 'f', Add: "hset"},
	{Name: "list", Tag: 'l', Events: 'l', Element: Single, Pairs: 'e', Add: "rpush"},
	{Name: "set", Tag: 's', Events: 's', Element: Single, Pairs: 'm', Add: "sadd"},
	{Name: "zset", Tag: 'z', Events: 'z', Element: Scored, Pairs: 's', Add: "zadd"},
	{Name: "stream", Tag: 'x', Events: 't', Element: Entry, Pairs: 's', Add: "stream|copy"},
}

// ByTag returns the type of a root record, or the zero Type.
func ByTag(tag byte) Type {
	for i := range table {
		if table[i].Tag == tag {
			return table[i]
		}
	}
	return Type{}
}

// ByName returns the type with a name, or the zero Type.
func ByName[S ~string](name S) Type {
	for i := range table {
		if table[i].Name == string(name) {
			return table[i]
		}
	}
	return Type{}
}

// Known reports whether t is in the table.
func (t Type) Known() bool { return t.Name != "" }

// IsCollection reports whether t is in the table, and is no string.
func (t Type) IsCollection() bool { return t.Known() && t.Name != String }

// Listable returns the names of the types whose elements can be listed and added.
func Listable() (names []string) {
	for _, t := range table {
		if t.Element != Opaque {
			names = append(names, t.Name)
		}
	}
	return names
}
