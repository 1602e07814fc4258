// Package clusterid puts the hash of a cluster into its id. The id is known where the cluster map is not: at formation, to a node that
// joins, and in tickets, backups and archives. See docs/decisions/0106-redis-slots.md.
package clusterid

import (
	"strings"

	"github.com/ringraft/ringraft/internal/op"
)

const redisSuffix = "-redis"

// New returns the id of a cluster, from the hexadecimal digest of its first members.
func New(digest string, hash op.Hash) string {
	if hash == op.RedisHash {
		return digest + redisSuffix
	}
	return digest
}

// Hash returns the hash of the cluster with an id.
func Hash(id string) op.Hash {
	if strings.HasSuffix(id, redisSuffix) {
		return op.RedisHash
	}
	return op.XXHash
}
