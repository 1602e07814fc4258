package resp

import (
	"context"
	"time"

	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/transport/resp/internal/command"
	"github.com/ringraft/ringraft/transport/resp/internal/waiting"
	"github.com/ringraft/ringraft/transport/resp/internal/wire"
)

// Blocking commands. Package waiting decides when a client tries again.

// awaitedCost is the memory of a key at which a client waits, in bytes.
const awaitedCost = 8 << 10

func popCommands() []row {
	return []row{
		serving("lpop", servePop), serving("rpop", servePop), serving("zpopmin", servePop), serving("zpopmax", servePop),
		serving("blpop", awaitPop), serving("brpop", awaitPop), serving("blmpop", awaitPop),
		serving("bzpopmin", awaitPop), serving("bzpopmax", awaitPop), serving("bzmpop", awaitPop),
		serving("blmove", awaitMove), serving("brpoplpush", awaitMove),
	}
}

// waitIn calls try until it has found something at some of the keys, and answered. After the timeout, the answer is null.
func (c *conn) waitIn(kind waiting.Kind, keys [][]byte, timeout time.Duration, r *wire.Reply, try func(w *waiting.Waiter, keys [][]byte) (found bool, err error)) error {
	w, err := c.server.queues.Enter(kind, keys)
	if err != nil {
		return err
	}
	defer w.Leave()
	memory := c.newPart()
	defer memory.Set(0)
	memory.Set(len(keys) * awaitedCost)
	if timeout == 0 {
		timeout = command.ForEver
	}
	ends := time.Now().Add(timeout)
	patience := c.server.patience()
	for ; ; w.Again = true {
		if patience.Err() != nil {
			return errDismissed
		}
		if w.Again && c.conn.Ending() {
			c.Close()
			return errGone
		}
		if mine := w.Turns(); len(mine) > 0 {
			switch found, err := try(w, mine); {
			case err != nil && wire.IsTemporary(err):
				r.B = r.B[:0] // the answer of an attempt that did not succeed
				time.AfterFunc(awayPause, w.Wake)
			case err != nil && c.server.causedByFailover(err):
				return errDismissed
			case found || err != nil:
				return err
			}
		}
		w.Sleeps()
		if over, err := c.sleep(patience, w, ends); over || err != nil {
			if err == nil {
				r.NullArray()
			}
			return err
		}
	}
}

const (
	errGone = wire.Error("ERR the client has left")
	// errAway is for a try that no node could serve in time. The client does not learn of it: the worker of a job library would end.
	errAway = wire.Error("TRYAGAIN no node could serve this")
	// awayPause is how long after that the next try begins.
	awayPause = 100 * time.Millisecond
)

// sleep waits until w should look again. It returns true if the client waits no longer.
func (c *conn) sleep(patience context.Context, w *waiting.Waiter, ends time.Time) (over bool, err error) {
	began := time.Now()
	c.out.rest() // answers to earlier commands must not wait as well
	c.blocked.Store(w)
	ctx, cancel := c.within(ends.Sub(began))
	defer func() {
		cancel()
		c.blocked.Store(nil)
		c.out.work()
		c.waited += time.Since(began)
	}()
	select {
	case w.Arrives = <-w.Woken:
		return false, nil
	case failing := <-w.Unblocked:
		if failing {
			return true, wire.Error("UNBLOCKED client unblocked via CLIENT UNBLOCK")
		}
		return true, nil
	case <-patience.Done():
		return true, errDismissed
	case <-ctx.Done():
		return true, nil
	}
}

// awaitPop pops by an operation on one key, so that many clients do not get in each other's way. A client asks for the length first, since
// this node can often tell it. But if an element arrives, it pops at once: the pop comes behind the element in the log, so it need not wait
// until the element is committed.
func awaitPop(c *conn, q command.Request, r *wire.Reply) error {
	x, err := command.ParsePop(q)
	if err != nil {
		return err
	}
	c.out.follow()
	size := []byte("llen")
	if x.Verb[0] == 'z' {
		size = []byte("zcard")
	}
	return c.waitIn(waiting.Poppers, x.Keys, x.Timeout, r, func(w *waiting.Waiter, keys [][]byte) (bool, error) {
		ctx, cancel := c.limited()
		defer cancel()
		away := false
		found, err := x.From(keys, func(o op.Element) (res op.Result) {
			defer func() {
				away = res.Err.Is(op.ErrUnavailable) || res.Err.Is(op.ErrUnknownOutcome) && c.server.delivers() // else an element may be lost
			}()
			if !w.Arrives {
				res = c.ask(ctx, op.Elements{Key: o.Key, Name: size}, c.session.At(op.Fresh))
				if res.Err != nil || res.Number == 0 {
					w.Saw(o.Key, res.Index)
					return res
				}
			}
			return c.pop(ctx, o)
		}, w.Again, r)
		if away {
			return false, errAway
		}
		return found, err
	})
}

func awaitMove(c *conn, q command.Request, r *wire.Reply) error {
	x, err := command.ParseMove(q)
	if err != nil {
		return err
	}
	return c.waitIn(waiting.Poppers, q.Args[:1], x.Timeout, r, func(w *waiting.Waiter, _ [][]byte) (found bool, err error) {
		err = c.transact([]command.Request{q}, r, func(t *command.Tx) (err error) {
			if w.Again { // it does not mind if there is something else now
				if _, wrong := t.Typed(x.From, "list"); wrong != nil {
					found = false
					return nil
				}
			}
			found, err = x.In(t, r)
			return err
		})
		return found, err
	})
}
