package server

import "github.com/ringraft/ringraft/internal/op"

// compatibleSlots is the value of Config.Slots that locks out neither old Go clients nor an existing cluster.
const compatibleSlots = "compatible"

// newClusterHash returns the hash of a cluster that this node forms.
func (c *Config) newClusterHash() op.Hash {
	if c.Slots == op.RedisHash.String() || c.Slots == "" {
		return op.RedisHash
	}
	return op.XXHash
}

// requiresHash reports whether the node refuses an existing cluster with another hash.
func (c *Config) requiresHash() bool { return c.Slots != "" && c.Slots != compatibleSlots }
