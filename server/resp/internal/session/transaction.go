package session

import (
	"fmt"

	"github.com/ringraft/ringraft/server/resp/internal/command"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
)

const (
	maxQueued      = 1 << 20
	maxQueuedBytes = wire.MaxRequest
	// queuedCost is the memory of a queued command in bytes, without its arguments.
	queuedCost = 64
	// A transaction beyond sharedBytes does not try to share a commit: that run would be too long, and wasted.
	sharedBytes = 512 << 10
)

// Transaction is the watched keys, and the commands from MULTI to EXEC.
type Transaction struct {
	Commands []command.Request
	DB       command.DB         // after the last command. The connection gets it if EXEC succeeds
	Bytes    int                // the memory of the commands and the watched keys
	Aborted  bool               // a command was refused, so EXEC fails
	Failures map[int]wire.Error // of the last run, by the position in Commands
	Lasting  bool               // a command cannot be undone

	longBytes int                           // the part of Bytes in long values
	deletes   struct{ commands, bytes int } // DEL and UNLINK have a limit of their own
	open      bool
	dropped   bool // see DropQueue
	watched   map[string]*watchedKey
	overfull  bool // WATCH has failed for keys that watched has no room for
	watcher   *Watcher
	runs      int
}

// InMulti reports whether commands are queued.
func (s *Session) InMulti() bool { return s.transaction.open }

// QueuedBytes returns the memory of the queued commands.
func (s *Session) QueuedBytes() int { return s.transaction.Bytes }

// QueuesMostlyDeletes reports whether DEL and UNLINK take most of the queue's memory.
func (s *Session) QueuesMostlyDeletes() bool {
	return s.transaction.deletes.bytes > s.transaction.Bytes/2
}

// QueuesLongValues reports whether the queue has one in memory.
func (s *Session) QueuesLongValues() bool { return s.transaction.longBytes > 0 }

// Watches reports whether EXEC depends on watched keys.
func (s *Session) Watches() bool { return s.transaction.Watches() }

// Queued returns the commands for EXEC, and whether that is going to fail.
func (s *Session) Queued() (commands []command.Request, aborted bool) {
	return s.transaction.Commands, s.transaction.Aborted
}

// GrowQueue counts n more bytes in the arguments of the queued commands.
func (s *Session) GrowQueue(n int) {
	s.transaction.Bytes += n
	s.showTransaction()
}

// InTransaction reports whether commands are queued, or keys are watched.
func (s *Session) InTransaction() bool { return s.transaction.open || s.transaction.Watches() }

// BeginMulti queues the following commands.
func (s *Session) BeginMulti() {
	s.transaction.open = true
	s.transaction.DB = s.label.DB
	s.showTransaction()
}

// Queue adds a command to the transaction.
func (s *Session) Queue(q command.Request) error {
	t := &s.transaction
	if t.dropped {
		return nil
	}
	size := t.Bytes + queuedCost
	long := t.longBytes
	for _, arg := range q.Args {
		size += len(arg) + wire.ArgCost
		if wire.IsLong(len(arg)) {
			long += len(arg)
		}
	}
	if long > wire.MaxLongValues {
		return wire.Error(fmt.Sprintf("ERR the transaction is too long: the limit is %d bytes of long values", wire.MaxLongValues))
	}
	deletes := t.deletes
	if q.Has(command.Deletes) {
		deletes.commands++
		deletes.bytes += size - t.Bytes
	}
	if deletes.bytes > wire.MaxDeletes {
		return wire.Error(fmt.Sprintf("ERR the transaction is too long: the limit is %d bytes of DEL and UNLINK", wire.MaxDeletes))
	}
	if len(t.Commands)-deletes.commands == maxQueued || size-long-deletes.bytes > maxQueuedBytes {
		return wire.Error(fmt.Sprintf("ERR the transaction is too long: the limits are %d commands and %d bytes", maxQueued, maxQueuedBytes))
	}
	db, err := q.NextDB()
	if err != nil { // Redis would continue, and write into the database before
		return err
	}
	t.Commands = append(t.Commands, q)
	t.DB = db
	t.Bytes = size
	t.longBytes = long
	t.deletes = deletes
	s.showTransaction()
	return nil
}

// Abort lets EXEC fail, if commands are queued.
func (s *Session) Abort() { s.transaction.Aborted = s.transaction.open }

// DropQueue is Abort for a transaction that has lacked memory. It keeps none of the commands, including those that follow.
func (s *Session) DropQueue() {
	if s.InMulti() {
		s.Discard()
		s.BeginMulti()
		s.Abort()
		s.transaction.dropped = true
		s.Account.EndRequest()
	}
}

// EndMulti hands the transaction over. The caller must close it.
func (s *Session) EndMulti() *Transaction {
	t := s.transaction
	s.transaction = Transaction{}
	s.showTransaction()
	return &t
}

// Discard drops the queued commands and the watched keys.
func (s *Session) Discard() { s.EndMulti().Close() }

func (s *Session) showTransaction() {
	t := &s.transaction
	s.queued.Set(t.Bytes)
	s.Relabel(func(l *Label) {
		l.InMulti = t.open
		l.Queued = len(t.Commands)
		l.Watched = len(t.watched)
		l.MultiBytes = t.Bytes
	})
}

// Watches reports whether the transaction has watched keys.
func (t *Transaction) Watches() bool { return len(t.watched) > 0 }

// Run executes the transaction, and appends the reply of EXEC. It may run several times before it commits.
func (t *Transaction) Run(tx *command.Tx, r *wire.Reply) (runErr error) {
	if t.Bytes > sharedBytes && !tx.Alone() {
		return nil
	}
	unchanged, err := t.validateWatches(tx.Tx)
	if err != nil {
		return wire.ErrorOf(err)
	}
	if !unchanged {
		r.NullArray()
		return nil
	}
	t.Failures, runErr = tx.ExecuteAll(t.Commands, t.Lasting, r)
	return runErr
}

// Close ends the watches. It may be called again.
func (t *Transaction) Close() {
	for _, w := range t.watched {
		w.close()
	}
}
