package readbatch

import (
	"slices"
	"sync/atomic"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/sys/reuse"
	"github.com/ringraft/ringraft/placement"
)

// maxKeys is how many keys a batch takes.
const maxKeys = 16 * op.MaxKeys

// Outcome says what has become of a command.
type Outcome uint8

const (
	// Answered means that each key has its result.
	Answered Outcome = iota
	// Postponed means that the command can be part of a later batch.
	Postponed
	// Declined means that the command must take the usual way.
	Declined
)

// Command is a read of one or more keys. Each has 1 to op.MaxKey bytes.
type Command struct {
	Keys    [][]byte
	Op      op.Read // of the only key. Nil is a Get or a Stat of each
	Stat    bool    // this and the next two are as in op.Lookup
	NoTouch bool
	Fresh   bool
	Atomic  bool // the results must show one instant, and none before that of an earlier atomic command. It needs Fresh
}

// Read is one key of a command.
type Read struct {
	Key    []byte
	Group  uint64
	Result op.Result

	route     int  // the position in Batch.routes
	asked     bool // it is part of the running round
	stability op.Stability
}

// command is a Command in its batch.
type command struct {
	op         op.Read
	flags      flags
	first, end int // of its reads
	outcome    Outcome
}

// route says where a batch reads a group.
type route struct {
	group   uint64
	link    *link  // nil: on this node
	applied uint64 // an index that a replica had applied before the batch read anything
}

// Batch is commands that are read together. One goroutine may use it at a time, and none from Start until done. Its memory is reused.
type Batch struct {
	client   *Client
	placed   *placement.Map
	commands []command
	reads    []Read
	routes   []route
	bytes    int // of the results

	sections   []section // of the running round
	pending    atomic.Int32
	validating bool // the round only checks the results of the first one
	done       func()
}

// Add adds a command, unless the batch is full, or no node is ready to answer it.
func (b *Batch) Add(c Command) (added bool) {
	if len(c.Keys) > op.MaxKeys || len(b.reads)+len(c.Keys) > maxKeys {
		return false
	}
	first := len(b.reads)
	for _, key := range c.Keys {
		group := b.placed.Owner(b.placed.SlotOf(key))
		position, found := b.routeTo(group)
		if !found {
			b.reads = slices.Delete(b.reads, first, len(b.reads))
			return false
		}
		b.reads = append(b.reads, Read{Key: key, Group: group, route: position, asked: true})
	}
	b.commands = append(b.commands, command{op: c.Op, flags: flagsOf(&c), first: first, end: len(b.reads)})
	return true
}

func (b *Batch) routeTo(group uint64) (position int, found bool) {
	position = slices.IndexFunc(b.routes, func(r route) bool { return r.group == group })
	if position >= 0 {
		return position, true
	}
	r, found := b.client.routeTo(b.placed, group)
	if found {
		b.routes = append(b.routes, r)
	}
	return len(b.routes) - 1, found
}

// Start reads the commands, and calls done on any goroutine, which it must not block. Start waits for no other node.
func (b *Batch) Start(done func()) {
	b.Prepare(done)
	b.client.Send(b)
}

// Prepare is the part of Start that reads the local keys. [Client.Send] must follow.
func (b *Batch) Prepare(done func()) {
	b.done = done
	b.prepareRound()
}

// AsksOthers reports whether a prepared batch has keys for other nodes.
func (b *Batch) AsksOthers() bool { return len(b.sections) > 0 }

// Outcome returns what has become of the i-th command. The reads are valid until Close.
func (b *Batch) Outcome(i int) (Outcome, []Read) {
	return b.commands[i].outcome, b.readsOf(&b.commands[i])
}

// Bytes returns about the size of all results.
func (b *Batch) Bytes() int { return b.bytes }

// Close lets another caller use the memory of the batch.
func (b *Batch) Close() {
	clear(b.commands)
	clear(b.reads)
	clear(b.sections)
	c := b.client
	*b = Batch{commands: reuse.Empty(b.commands), reads: reuse.Empty(b.reads), routes: reuse.Empty(b.routes), sections: reuse.Empty(b.sections)}
	c.batches.Put(b)
}

func (b *Batch) readsOf(c *command) []Read { return b.reads[c.first:c.end] }

func (b *Batch) linkOf(r *Read) *link { return b.routes[r.route].link }
