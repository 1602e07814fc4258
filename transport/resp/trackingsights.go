package resp

import (
	"sync"

	"github.com/ringraft/ringraft/collection"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/transport/resp/internal/command"
	"github.com/ringraft/ringraft/transport/resp/internal/tracking"
)

// sights are what the present command of a client with tracking has shown and written. Without tracking, there are none.
type sights struct {
	of *tracking.Client // that it was when the command began: a transaction can change it

	mu      sync.Mutex               // some commands ask for many keys at once
	read    map[string]tracking.Read // the keys that the client may keep
	writes  [][]byte                 // the keys that the client may write
	written []tracking.Read          // see tracking.Table.Wrote
}

// sightOf returns what a read of one key has shown.
func sightOf(o op.Keyful, index uint64, res *op.Result) tracking.Read {
	s := tracking.Read{Key: o.KeyAt(0), State: tracking.State{Index: index, Version: res.Version}}
	if e, ok := o.(op.Elements); ok && collection.Find(e.Name).Type == collection.Hash {
		s.Hash = true
		if res.TTL > 0 { // a field ends then, and nobody hears of that
			s.Index = 0
		}
	}
	if get, ok := o.(op.Get); ok && get.Inspect && res.Number == op.InspectedTree {
		s.Hash = collection.Type(res.Value[0]) == collection.Hash
	}
	return s
}

// beginSights is called before a command that waits for its answer.
func (c *conn) beginSights(commands ...command.Request) {
	if c.tracking == nil {
		return
	}
	c.sights = &sights{of: c.tracking, read: map[string]tracking.Read{}}
	for _, q := range commands {
		c.willRead(q)
		if !q.Has(command.ReadOnly) {
			c.sights.writes = append(c.sights.writes, q.KeyArgs()...)
		}
	}
	if len(c.sights.writes) > tracking.MaxOwnWrites {
		c.sights.writes = nil
	}
	c.server.tracked.Writing(c.tracking, c.sights.writes)
}

// willRead is called before each command, also of transactions and scripts.
func (c *conn) willRead(q command.Request) {
	if c.sights == nil || !c.sights.of.Keeps() || !q.Has(command.ReadOnly) || q.Has(command.Script) {
		return
	}
	for _, key := range q.KeyArgs() {
		if _, known := c.sights.read[string(key)]; !known {
			c.sights.read[string(key)] = tracking.Read{}
		}
	}
}

// endSights calls answer, which queues the replies. They leave together with the invalidations of what the command has written.
func (c *conn) endSights(answer func()) {
	s := c.sights
	if s == nil {
		answer()
		return
	}
	c.sights = nil
	var seen []tracking.Read
	for key, x := range s.read {
		x.Key = []byte(key)
		if x.Hash && x.Index != 0 {
			c.checkFields(&x)
		}
		seen = append(seen, x)
	}
	c.out.withhold()
	defer c.out.release()
	answer()
	c.server.tracked.Answered(s.of, seen)
	if len(s.writes)+len(s.written) > 0 {
		c.server.tracked.Wrote(s.of, s.writes, s.written)
	}
}

// checkFields finds out whether fields of a hash end: transactions do not tell.
func (c *conn) checkFields(s *tracking.Read) {
	ctx, cancel := c.limited()
	defer cancel()
	opts := c.session
	if opts.Level != op.Available {
		opts.Level = op.Fresh
	}
	res := c.ask(ctx, op.Elements{Key: s.Key, Name: []byte("hlen")}, opts)
	if res.Err != nil || res.TTL > 0 || res.Version != s.Version {
		s.Index = 0
	}
}

// note takes what an answer of the cluster has shown.
func (s *sights) note(o op.Op, res *op.Result) {
	if s == nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	txn, ok := o.(op.Txn)
	if !ok {
		s.add(o, res.Index, res)
		return
	}
	for i, part := range txn.Then {
		if i < len(res.Results) {
			s.add(part, res.Index, &res.Results[i])
		} else if !op.Has(part, op.ReadOnly) {
			s.addWrite(part, &op.Result{Err: res.Err})
		}
	}
}

func (s *sights) add(o op.Op, index uint64, res *op.Result) {
	if !op.Has(o, op.ReadOnly) {
		s.addWrite(o, res)
		return
	}
	if one, ok := o.(op.Keyful); ok && one.NumSlots() == 1 {
		s.show(sightOf(one, index, res))
	}
}

// addWrite notes the keys of clients that a write may have changed.
func (s *sights) addWrite(o op.Op, res *op.Result) {
	for i, key := range op.Keys(o) {
		version := res.Version
		if i < len(res.Items) {
			version = res.Items[i].Version
		}
		if mayHaveChanged(res, version) && op.KindOf(key) == op.ValueKind && len(s.written) <= tracking.MaxOwnWrites {
			s.written = append(s.written, tracking.Read{Key: key, State: tracking.State{Version: version}})
		}
	}
}

// mayHaveChanged reports whether a write may have changed a key, for which its result has this version.
func mayHaveChanged(res *op.Result, version uint64) bool {
	return res.Err == nil && !res.Unmet && version != 0 || res.Err.Is(op.ErrUnknownOutcome)
}

// show keeps the first sight of a key. Later ones may be newer than a part of the answer.
func (s *sights) show(x tracking.Read) {
	if old, wanted := s.read[string(x.Key)]; wanted && old.Key == nil {
		s.read[string(x.Key)] = x
	}
}

// noteItems takes what an answer about many keys has shown.
func (s *sights) noteItems(res *op.Result) {
	if s == nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for i := range res.Items {
		s.show(tracking.Read{Key: res.Items[i].Key, State: tracking.State{Index: res.Index, Version: res.Items[i].Version}})
	}
}

// attend prepares the place of an answer to a command on one key.
func (p *answer) attend(t *tracking.Client, key []byte) {
	if !p.reads {
		p.from.server.tracked.Writing(t, [][]byte{key})
	}
	if !p.reads || t.Keeps() {
		p.tracking = t
	}
}

// sent is called when the answer is on its way.
func (p *answer) sent() {
	table := p.from.server.tracked
	switch {
	case p.reads:
		table.Answered(p.tracking, []tracking.Read{p.saw})
	case p.changed:
		table.Wrote(p.tracking, [][]byte{p.saw.Key}, []tracking.Read{p.saw})
	default:
		table.Wrote(p.tracking, [][]byte{p.saw.Key}, nil)
	}
}
