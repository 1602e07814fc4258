package resp

import (
	"context"

	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/transport/caller"
	"github.com/ringraft/ringraft/transport/resp/internal/command"
	"github.com/ringraft/ringraft/transport/resp/internal/exec"
)

// A message between nodes has about 16 MiB, and a reply may be longer. If a group refuses a command for the size of its answer, the command
// has had no effect, and its series ends there. The executor then runs it on the pages of its collection, before the rest of the series.

// needsExecutor reports whether a direct operation has failed only because its answer does not fit into a message.
func (c *conn) needsExecutor(res *op.Result) bool {
	return res.Err.AnswerTooLarge() && c.ctx.Err() == nil && c.server.cfg.Cluster.Map().FeatureLevel >= op.LargeTransactions
}

// runLarge lets the executor run the operation of a place, and returns the result for it. Any goroutine may call it.
func (c *conn) runLarge(o op.Op, place *answer, opts caller.Options) (res op.Result) {
	c.large.Lock()
	defer c.large.Unlock()
	ctx, cancel := context.WithTimeout(c.ctx, longTime*c.server.cfg.CommandTimeout)
	defer cancel()
	run := func(t *exec.Tx, _ int) bool {
		res = c.applyWithinReply(t, place.query.Spec, o, place.render, place.text.Proto)
		return false
	}
	_, err := c.server.executor.Do(ctx, &exec.Job{
		Units: 1, Run: run, Keys: [][]byte{place.query.Key()}, Long: true, LargeAnswer: true,
		User: opts.User, Seen: opts.Seen, Level: opts.Level, Memory: c.account,
		ReadOnly: place.reads, MayBeStale: place.reads && opts.Level == op.Available,
	})
	if err != nil {
		return op.Fail(err)
	}
	return res
}

// applyWithinReply executes an operation, unless its reply would be too long. So a pop removes only elements that the client can get.
func (c *conn) applyWithinReply(t *exec.Tx, cmd *command.Spec, o op.Op, render command.Render, proto int) (res op.Result) {
	trial := c.bounded(proto)
	defer trial.Memory.Set(0)
	tooLong := c.runUnit(t, &trial, func(t *command.Tx) error {
		res = t.Apply(cmd, o)
		render(&trial, res)
		return nil
	})
	if tooLong != nil {
		return op.Fail(&op.Error{Kind: op.KindConflict, Field: op.FieldElement, Message: "-" + tooLong.Error()})
	}
	return res
}

// answerLarge answers the first command of a series through the executor, and continues with the others. It runs on a goroutine of its own,
// which ends with the connection's context. The connection waits for it as for any answer.
func (s *series) answerLarge() {
	res := s.conn.runLarge(s.ops[0], s.places[0], s.opts)
	s.conn.out.cork()
	s.answer(1, func(int) op.Result { return res })
	s.proceed()
}
