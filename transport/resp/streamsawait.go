package resp

import (
	"slices"

	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/transport/resp/internal/wire"
)

// awaitStreams is XREAD and XREADGROUP of several streams, or of a client that waits. See waitIn.
//
// Each client with XREAD gets all entries. The members of a consumer group take them away from each other.
func awaitStreams(c *conn, q query, r *wire.Reply) error {
	s, err := q.streams()
	if err != nil {
		return err
	}
	old := slices.ContainsFunc(s.ids, func(id []byte) bool { return string(id) != ">" })
	switch {
	case s.group != nil && (old || !s.waits): // nobody waits for what a consumer has got before
		return c.transact(work{commands: []query{q}}, nil, r)
	case s.group != nil:
		return c.waitIn(line{name: "group " + string(s.group)}, s.keys, s.timeout, r, func(w *waiter, keys [][]byte) (bool, error) {
			return c.readStreams(s.only(keys), w.again, r)
		})
	case !s.waits:
		found, err := c.readStreams(s, false, r)
		if !found && err == nil {
			r.NullArray()
		}
		return err
	}
	return c.waitIn(line{name: "readers", together: true}, s.keys, s.timeout, r, func(w *waiter, _ [][]byte) (bool, error) {
		if slices.ContainsFunc(s.ids, isNewest) {
			if err := c.beginAtNewest(&s); err != nil {
				return false, err
			}
		}
		return c.readStreams(s, w.again, r)
	})
}

// only returns the query for some of its keys. All its ids must be the same.
func (q streamsQuery) only(keys [][]byte) streamsQuery {
	q.keys, q.ids = keys, q.ids[:len(keys)]
	return q
}

// readStreams answers with what there is. If it finds nothing, there is no answer yet.
func (c *conn) readStreams(s streamsQuery, again bool, r *wire.Reply) (found bool, err error) {
	ctx, cancel := c.limited()
	defer cancel()
	all, err := s.read(func(o op.Op) op.Result {
		element, writes := o.(op.Element)
		switch {
		case !writes && s.waits:
			return c.ask(ctx, o, c.session.At(op.Fresh))
		case writes && again: // XREADGROUP is a write, also if there is nothing: it would wake this client again
			unread := op.Elements{Key: element.Key, Name: []byte("stream|unread"), Args: [][]byte{s.group}}
			if res := c.ask(ctx, unread, c.session.At(op.Fresh)); res.Err != nil || res.Number == 0 {
				return res
			}
		}
		return c.do(ctx, o)
	})
	if len(all) > 0 {
		writeStreams(r, all)
		return true, nil // an error comes again with the next command
	}
	return false, err
}

func isNewest(id []byte) bool { return string(id) == "$" }

// beginAtNewest puts the last id of a stream in the place of $, which means what comes from now on.
func (c *conn) beginAtNewest(s *streamsQuery) error {
	ctx, cancel := c.limited()
	defer cancel()
	s.ids = slices.Clone(s.ids)
	for i, id := range s.ids {
		if !isNewest(id) {
			continue
		}
		res := c.ask(ctx, op.Elements{Key: s.keys[i], Name: []byte("stream|last")}, c.session.At(op.Fresh))
		if res.Err != nil {
			return wire.ErrorOf(res.Err)
		}
		s.ids[i] = res.Value
	}
	return nil
}
