package handlers

import (
	"slices"

	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/server/resp/internal/command"
	"github.com/ringraft/ringraft/server/resp/internal/exec"
)

// ownWrites corrects a list of committed keys by the writes of the command's own transaction or script.
type ownWrites struct {
	tx    *exec.Tx // nil: there are none
	db    command.DB
	user  *access.User
	scope scope
}

func (c *Client) ownWrites(db command.DB, covered scope) ownWrites {
	return ownWrites{tx: c.pipeline.Tx(), db: db, user: c.session.User(), scope: covered}
}

// split divides keys into those that the transaction has not written, and those that it has left with a type. kind "" is any type.
func (w ownWrites) split(keys [][]byte, kind string) (unwritten, matching [][]byte) {
	if w.tx == nil {
		return keys, nil
	}
	for _, key := range keys {
		rec, present, written := w.tx.Written(key)
		switch {
		case !written:
			unwritten = append(unwritten, key)
		case present && (kind == "" || op.TypeOf(rec) == kind):
			matching = append(matching, key)
		}
	}
	return unwritten, matching
}

// remaining returns the keys that the transaction has not removed.
func (w ownWrites) remaining(keys [][]byte) [][]byte {
	unwritten, rewritten := w.split(keys, "")
	return append(unwritten, rewritten...)
}

// created returns the new keys that the user may see, of all databases.
func (w ownWrites) created() [][]byte {
	if w.tx == nil {
		return nil
	}
	created, _ := w.tx.KeyChanges()
	return slices.DeleteFunc(w.scope.filter(created), func(key []byte) bool { return !w.user.Reads(key) })
}

// growth returns by how many keys the database has grown.
func (w ownWrites) growth() int64 {
	if w.tx == nil {
		return 0
	}
	created, removed := w.tx.KeyChanges()
	growth := w.count(created...) - w.count(removed...)
	for key := range w.tx.Locking().Listed {
		growth -= w.count(key)
	}
	return int64(growth)
}

// count returns how many keys belong to the database and the scope.
func (w ownWrites) count(keys ...[]byte) int { return len(w.db.Names(w.scope.filter(keys))) }
