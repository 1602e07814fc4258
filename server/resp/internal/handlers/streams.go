package handlers

import (
	"context"
	"slices"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/server/resp/internal/command"
	"github.com/ringraft/ringraft/server/resp/internal/stats"
	"github.com/ringraft/ringraft/server/resp/internal/waiting"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
)

// XRead is XREAD and XREADGROUP of several streams, or of a client that waits.
func XRead(c *Client, q command.Request, r *wire.Reply) error {
	s, err := q.Streams()
	switch {
	case err != nil:
		return err
	case q.Blocks() && s.Group != nil:
		return awaitAsConsumer(c, q, s, r)
	case q.Blocks():
		return awaitAsReader(c, s, r)
	case s.Group != nil:
		return c.pipeline.Transact(r, func(tx *command.Tx) error { return tx.Execute(q, r) })
	}
	ctx, cancel := c.limited()
	defer cancel()
	found, err := c.readStreamsAndCount(s, r, func(o op.Op) op.Result { return c.do(ctx, o) })
	if !found && err == nil {
		r.NullArray()
	}
	return err
}

// awaitAsConsumer waits for entries that no other member of the consumer group has got.
func awaitAsConsumer(c *Client, q command.Request, s command.StreamsRead, r *wire.Reply) error {
	b := &blockedCommand{client: c, kind: waiting.Consumers(s.Group), keys: s.Keys, timeout: s.Timeout}
	b.try = func(keys [][]byte, r *wire.Reply) (bool, error) {
		ctx, cancel := b.limited()
		defer cancel()
		return readStreams(only(s, keys), r, func(o op.Op) op.Result { return b.consumeIfAny(ctx, o.(op.Element), s.Group) })
	}
	b.join = func(tx *command.Tx, key []byte, r *wire.Reply) (bool, error) {
		return readStreams(only(s, [][]byte{key}), r, func(o op.Op) op.Result { return tx.Apply(q.Spec, o) })
	}
	return b.run(r)
}

// consumeIfAny looks before it repeats an XREADGROUP. That is a write even if it finds nothing, so it would wake the client again.
func (b *blockedCommand) consumeIfAny(ctx context.Context, read op.Element, group []byte) op.Result {
	if b.waiter.Again {
		unread := b.client.readFresh(ctx, op.Elements{Key: read.Key, Name: []byte("stream|unread"), Args: [][]byte{group}})
		if unread.Err != nil || unread.Number == 0 {
			return unread
		}
	}
	served := b.withdraw()
	if served {
		return op.Result{}
	}
	return b.client.pipeline.Change(ctx, read)
}

// awaitAsReader waits for new entries. Each reader gets all of them.
func awaitAsReader(c *Client, s command.StreamsRead, r *wire.Reply) error {
	b := &blockedCommand{client: c, kind: waiting.Readers, keys: s.Keys, timeout: s.Timeout}
	b.try = func(_ [][]byte, r *wire.Reply) (bool, error) {
		ctx, cancel := b.limited()
		defer cancel()
		if err := beginAtNewest(ctx, c, &s); err != nil {
			return false, err
		}
		return c.readStreamsAndCount(s, r, func(o op.Op) op.Result {
			res := c.readFresh(ctx, o)
			if b.waiter.Again && res.Err != nil && res.Err.Field == op.FieldType { // the key may become a stream again
				return op.Result{}
			}
			return res
		})
	}
	return b.run(r)
}

// only returns the query for some of its keys. All its ids must be the same.
func only(q command.StreamsRead, keys [][]byte) command.StreamsRead {
	q.Keys, q.IDs = keys, q.IDs[:len(keys)]
	return q
}

// readStreams replies with the entries that do finds. Without any, it writes no reply.
func readStreams(s command.StreamsRead, r *wire.Reply, do func(op.Op) op.Result) (found bool, err error) {
	all, err := s.Read(do)
	if len(all) == 0 || err != nil && s.Group == nil {
		return false, err
	}
	command.WriteStreams(r, all)
	return true, nil // these entries are consumed. An error comes again with the next command
}

// readStreamsAndCount is readStreams for XREAD, whose keys are hits or misses.
func (c *Client) readStreamsAndCount(s command.StreamsRead, r *wire.Reply, do func(op.Op) op.Result) (found bool, err error) {
	var reads stats.Reads
	found, err = readStreams(s, r, func(o op.Op) op.Result {
		res := do(o)
		if e, ok := o.(op.Elements); ok && res.Err.AnswerTooLarge() && c.server.cfg.Cluster.Map().Limits().TakesLongValues() {
			res = c.pipeline.ReadOnPages(e)
		}
		reads.NoteResult(&res)
		return res
	})
	c.pipeline.SetReads(reads)
	return found, err
}

// beginAtNewest puts the last id of a stream in the place of $, which means what comes from now on.
func beginAtNewest(ctx context.Context, c *Client, s *command.StreamsRead) error {
	s.IDs = slices.Clone(s.IDs)
	for i, id := range s.IDs {
		if string(id) != "$" {
			continue
		}
		res := c.readFresh(ctx, op.Elements{Key: s.Keys[i], Name: []byte("stream|last")})
		if res.Err != nil {
			return wire.ErrorOf(res.Err)
		}
		s.IDs[i] = res.Value
	}
	return nil
}
