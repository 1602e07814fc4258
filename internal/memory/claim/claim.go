// Package claim describes what a large request is going to store. A node checks that before it evicts for the request.
// See docs/decisions/0096-memory-of-nodes.md.
package claim

import (
	"bytes"
	"slices"
	"strings"
)

// Claim is what is known of a request. The zero value stores nothing, and belongs to no rule.
type Claim struct {
	Refusal error  // of the user's rights
	Owner   []byte // a key of the request. Other keys under its rule are evicted first
	// Writes are by key. Their growth is a lower bound where it is not known.
	Writes map[string]Write
	// Overdraft says that the request has an op.SmallOverdraft.
	Overdraft bool
	// Conditions must all hold for the writes to take place.
	Conditions []Condition
	// Uncertain says that only running the request shows whether it writes. No quota may refuse it before that.
	Uncertain bool

	ownerBytes int64
}

// Write is the change of one key.
type Write struct {
	Bytes  int64  // that it adds
	Frees  bool   // it may free all that the key has
	CopyOf []byte // a key whose size it adds too, or nil
}

// Condition says whether a key must exist.
type Condition struct {
	Key    string
	Exists bool
}

// Require notes a condition of the next write.
func (c *Claim) Require(key []byte, exists bool) {
	_, written := c.Writes[string(key)]
	c.Uncertain = c.Uncertain || written
	c.Conditions = append(c.Conditions, Condition{Key: string(key), Exists: exists})
}

// Add notes a write that follows the earlier ones of its key. The key of the largest one is the Owner.
func (c *Claim) Add(key []byte, w Write) {
	earlier := c.Writes[string(key)]
	w.Bytes += earlier.Bytes
	w.Frees = w.Frees || earlier.Frees
	if c.Writes == nil {
		c.Writes = map[string]Write{}
	}
	c.Writes[string(key)] = w
	if c.Owner == nil || w.Bytes > c.ownerBytes {
		c.Owner = key
		c.ownerBytes = w.Bytes
	}
}

// Replace notes a write after which the key has so many bytes.
func (c *Claim) Replace(key []byte, bytes int64) {
	delete(c.Writes, string(key))
	c.Add(key, Write{Bytes: bytes, Frees: true})
}

// AddElements notes a Redis command that brings so many bytes to a collection. args are those behind its key.
func (c *Claim) AddElements(key []byte, command string, args [][]byte, bytes int64) {
	const maxOptions = 6
	options := args[:min(len(args), maxOptions)]
	switch command {
	case "lpushx", "rpushx":
		c.Require(key, true)
	case "hsetnx":
		c.Require(key, false)
	case "linsert":
		c.Uncertain = true
	case "zadd", "geoadd", "hsetex", "xadd":
		c.Uncertain = c.Uncertain || HasOption(options, "xx", "fnx", "fxx", "nomkstream")
	}
	c.Add(key, Write{Bytes: bytes, Frees: !strings.Contains(command, "push")})
}

// HasOption reports whether some argument is one of the names, in any letter case.
func HasOption(args [][]byte, names ...string) bool {
	return slices.ContainsFunc(args, func(arg []byte) bool {
		return slices.ContainsFunc(names, func(name string) bool { return bytes.EqualFold(arg, []byte(name)) })
	})
}

// Bytes returns how many bytes the writes bring.
func (c *Claim) Bytes() (sum int64) {
	for _, w := range c.Writes {
		sum += max(w.Bytes, 0)
	}
	return sum
}

// Overdrawn returns a quota with the overdraft of the request.
func (c *Claim) Overdrawn(quota int64) int64 {
	if c.Overdraft {
		return quota + quota/OverdraftShare
	}
	return quota
}

// OverdraftShare says that a small overdraft is one in so many bytes. Replicas use it too, so it must not change.
const OverdraftShare = 16

// PageBytes is how many bytes of a string one page covers.
const PageBytes = 8160

// DenseBytes returns the size of a string in pages, which store no zeros at their ends.
func DenseBytes(text []byte) (n int64) {
	for page := range slices.Chunk(text, PageBytes) {
		n += int64(len(bytes.TrimRight(page, "\x00")))
	}
	return n
}
