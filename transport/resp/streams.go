package resp

import (
	"slices"
	"strings"

	"github.com/ringraft/ringraft/collection"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/transport/resp/internal/command"
	"github.com/ringraft/ringraft/transport/resp/internal/waiting"
	"github.com/ringraft/ringraft/transport/resp/internal/wire"
)

func streamCommands() []row {
	return []row{
		serving("xread", awaitStreams), serving("xreadgroup", awaitStreams),
		{Spec: command.Spec{Name: "xgroup"}, subcommands: subcommandsOf("xgroup")},
		{Spec: command.Spec{Name: "xinfo"}, subcommands: subcommandsOf("xinfo")},
	}
}

// subcommandsOf returns what container needs to explain a command, or what is wrong with it. Its operation does all the rest.
func subcommandsOf(name string) (list []subcommand) {
	for _, verb := range collection.Names() {
		if sub, ok := strings.CutPrefix(verb, name+"|"); ok {
			arity := collection.Find([]byte(verb)).Arity()
			if arity++; arity <= 0 {
				arity -= 2
			}
			list = append(list, subcommand{name: sub, arity: arity})
		}
	}
	return list
}

// awaitStreams is XREAD and XREADGROUP of several streams, or of a client that waits. See waitIn.
//
// Each client with XREAD gets all entries. The members of a consumer group take them away from each other.
func awaitStreams(c *conn, q command.Request, r *wire.Reply) error {
	s, err := q.Streams()
	if err != nil {
		return err
	}
	old := slices.ContainsFunc(s.IDs, func(id []byte) bool { return string(id) != ">" })
	switch {
	case s.Group != nil && (old || !s.Waits): // nobody waits for what a consumer has got before
		return c.transact([]command.Request{q}, r, func(t *command.Tx) error { return t.Execute(q, r) })
	case s.Group != nil:
		return c.waitIn(waiting.Consumers(s.Group), s.Keys, s.Timeout, r, func(w *waiting.Waiter, keys [][]byte) (bool, error) {
			return c.readStreams(only(s, keys), w.Again, r)
		})
	case !s.Waits:
		found, err := c.readStreams(s, false, r)
		if !found && err == nil {
			r.NullArray()
		}
		return err
	}
	return c.waitIn(waiting.Readers, s.Keys, s.Timeout, r, func(w *waiting.Waiter, _ [][]byte) (bool, error) {
		if slices.ContainsFunc(s.IDs, isNewest) {
			if err := c.beginAtNewest(&s); err != nil {
				return false, err
			}
		}
		return c.readStreams(s, w.Again, r)
	})
}

// only returns the query for some of its keys. All its ids must be the same.
func only(q command.StreamsRead, keys [][]byte) command.StreamsRead {
	q.Keys, q.IDs = keys, q.IDs[:len(keys)]
	return q
}

// readStreams answers with what there is. If it finds nothing, there is no answer yet.
func (c *conn) readStreams(s command.StreamsRead, again bool, r *wire.Reply) (found bool, err error) {
	ctx, cancel := c.limited()
	defer cancel()
	all, err := s.Read(func(o op.Op) op.Result {
		element, writes := o.(op.Element)
		switch {
		case !writes && s.Waits:
			res := c.ask(ctx, o, c.session.At(op.Fresh))
			if again && res.Err != nil && res.Err.Field == op.FieldType { // the key may become a stream again
				return op.Result{}
			}
			return res
		case writes && again: // XREADGROUP is a write, also if there is nothing: it would wake this client again
			unread := op.Elements{Key: element.Key, Name: []byte("stream|unread"), Args: [][]byte{s.Group}}
			if res := c.ask(ctx, unread, c.session.At(op.Fresh)); res.Err != nil || res.Number == 0 {
				return res
			}
		}
		if writes {
			return c.change(ctx, element, o)
		}
		return c.do(ctx, o)
	})
	if len(all) > 0 {
		command.WriteStreams(r, all)
		return true, nil // an error comes again with the next command
	}
	return false, err
}

func isNewest(id []byte) bool { return string(id) == "$" }

// beginAtNewest puts the last id of a stream in the place of $, which means what comes from now on.
func (c *conn) beginAtNewest(s *command.StreamsRead) error {
	ctx, cancel := c.limited()
	defer cancel()
	s.IDs = slices.Clone(s.IDs)
	for i, id := range s.IDs {
		if !isNewest(id) {
			continue
		}
		res := c.ask(ctx, op.Elements{Key: s.Keys[i], Name: []byte("stream|last")}, c.session.At(op.Fresh))
		if res.Err != nil {
			return wire.ErrorOf(res.Err)
		}
		s.IDs[i] = res.Value
	}
	return nil
}
