package handlers

import (
	"bytes"

	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/server/resp/internal/command"
	"github.com/ringraft/ringraft/server/resp/internal/exec"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
)

// In MULTI or a script, a flush deletes each key as a part of the transaction. See docs/decisions/0101-flush.md.

// maxFlushPasses is how often such a flush lists the keys, while others create more.
const maxFlushPasses = 16

// runIn flushes within a transaction. Unless the user lacks the right, a failure ends the transaction: Redis would have flushed.
func (f *flusher) runIn(tx *exec.Tx) error {
	_, err := f.begin(tx.Context())
	if err != nil && !f.client.session.User().May(access.Scan) {
		return err
	}
	if err == nil {
		err = f.removeAllIn(tx)
	}
	if err == nil {
		err = f.note(tx.Context())
	}
	if err == nil { // the note has ended all load leases. Their values may have arrived just before
		err = f.removeAllIn(tx)
	}
	if err != nil {
		tx.Abort(op.Unavailable("the flush has failed, and nothing was written: %v", err)) // the executor tries again
	}
	return err
}

// removeAllIn repeats until it finds no further key. Otherwise it could remove only a part of what another transaction has written.
func (f *flusher) removeAllIn(tx *exec.Tx) error {
	remove := func(keys [][]byte) error {
		for _, key := range keys {
			_, inDB := f.db.Name(key)
			if (f.all || inDB) && op.KindOf(key) == op.ValueKind && !f.keeps(key) {
				command.Delete(tx, bytes.Clone(key))
			}
		}
		if tx.Err() != nil {
			return wire.ErrorOf(tx.Err())
		}
		return nil
	}
	if err := remove(f.scope.filter(tx.WriteSet().Keys())); err != nil {
		return err
	}
	for range maxFlushPasses {
		before := tx.WriteSet().Count()
		scanner := f.scope.newScanner(f.client.session.Options) // an older one need not see later writes
		scanner.Database0 = f.scanner.Database0
		err := scanner.Each(tx.Context(), f.prefix(), remove)
		if err != nil || tx.WriteSet().Count() == before {
			return err
		}
	}
	tx.Abort(op.Invalid("transaction", "cannot flush while other clients keep creating keys; send the flush by itself"))
	return wire.ErrorOf(tx.Err())
}
