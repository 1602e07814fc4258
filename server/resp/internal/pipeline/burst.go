package pipeline

import (
	"math/rand/v2"
	"slices"

	"github.com/ringraft/ringraft/internal/data/collection"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/sys/reuse"
	"github.com/ringraft/ringraft/server/resp/internal/command"
	"github.com/ringraft/ringraft/server/resp/internal/session"
	"github.com/ringraft/ringraft/server/resp/internal/stats"
	"github.com/ringraft/ringraft/server/resp/internal/tracking"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
)

// A burst answers any mix of reads from this node's memory: one look at the leases and one lock for many keys. Its replies go straight into
// the reply queue. It stops in front of a read that must wait or that fails, and leaves that one to reads.go.

const (
	// maxLookups is how many keys a burst has at most.
	maxLookups = 64
	// burstBytes of replies end a burst.
	burstBytes = 48 << 10
	// sizeMemory is for about how many bursts a connection expects large replies again.
	sizeMemory = 256
)

// BurstRead is a command in a burst.
type BurstRead struct {
	*command.Spec
	Args [][]byte // the keys have the prefix of their database

	render command.Render // for command.LookUpOperation
	ahead  []unit         // finished units, whose replies the burst queues in front of its own
	cached bool           // the client may keep the reply
	size   int            // of the reply
	stats.Reads
}

// KeyArgs returns the keys of the command.
func (r *BurstRead) KeyArgs() [][]byte { return r.Lookup.Keys(r.Args) }

// burst has the reads of one connection. Its memory is reused.
type burst struct {
	front   *Front
	session *session.Session
	replies *Replies
	answer  func(i int, res *op.Result) (more bool) // render, allocated once
	seeds   rand.PCG                                // for commands that choose by chance

	confirmedGroup uint64 // see batchState. The burst then takes only keys of that group

	reads    []BurstRead
	expected int // bytes: the largest replies of the recent bursts. A buffer that must grow is garbage

	*lookups // from the first add until release

	// These describe the running burst.
	out      wire.Reply
	result   collection.Answer // of the lookup that is being rendered
	start    int               // of the replies in out
	current  int               // where the reply of the running read begins in out
	complete progress
}

// lookups is the memory that only a running burst needs. Connections share it, so it is usually in the processor's cache.
type lookups struct {
	asked    []op.Lookup   // the keys of reads
	shown    []shownState  // by position in asked
	elements []op.Elements // memory for asked
	kept     []tracking.Read
}

// progress counts what the complete replies of a burst cover.
type progress struct{ reads, lookups, bytes int }

// shownState is what the reply to a lookup shows.
type shownState struct {
	group, index, version uint64
	fieldExpires          bool // of a hash. No event tells when that happens
}

func (b *burst) init(f *Front, s *session.Session, replies *Replies) {
	b.front = f
	b.session = s
	b.replies = replies
	b.answer = b.render
	b.seeds.Seed(rand.Uint64(), rand.Uint64())
}

func (b *burst) level() op.Level {
	if b.confirmedGroup != 0 {
		return op.Session
	}
	return b.front.Cluster.Served(b.session.Options.Level)
}

func (b *burst) isConfirmed(key []byte) bool {
	m := b.front.Cluster.Map()
	return m.GroupOf(m.SlotOf(key)) == b.confirmedGroup
}

func (b *burst) possible() bool {
	return b.session.Options.Level != op.Bounded && !b.front.sendsMisses()
}

// reset lets go of the reads, whose arguments may lie in the connection's input.
func (b *burst) reset() {
	clear(b.reads)
	b.reads = reuse.Empty(b.reads)
	b.release()
}

// release ends a burst, but keeps its reads.
func (b *burst) release() {
	if b.lookups == nil {
		return
	}
	clear(b.asked)
	clear(b.elements)
	b.asked = reuse.Empty(b.asked)
	b.elements = reuse.Empty(b.elements)
	b.front.lookups.Put(b.lookups)
	b.lookups = nil
}

// add takes a command that has passed its checks, unless it does not fit or is wrong.
func (b *burst) add(cmd *command.Spec, args [][]byte, cached bool) (added bool) {
	if b.lookups == nil {
		b.lookups = b.front.lookups.Get().(*lookups)
	}
	reads := len(b.reads)
	first := len(b.asked)
	b.reads = append(b.reads, BurstRead{})
	r := &b.reads[reads] // filled in place: copying a new struct stalls the processor
	r.Spec = cmd
	r.Args = args
	r.cached = cached
	added = b.addKeys(r) && b.describe(r, &b.asked[first])
	if !added {
		b.reads = slices.Delete(b.reads, reads, len(b.reads))
		b.asked = slices.Delete(b.asked, first, len(b.asked))
	}
	return added
}

func (b *burst) addKeys(r *BurstRead) (added bool) {
	keys := r.KeyArgs()
	if len(b.asked)+len(keys) > maxLookups {
		return false
	}
	for _, key := range keys {
		if len(key) == 0 || len(key) > op.MaxKey || b.confirmedGroup != 0 && !b.isConfirmed(key) {
			return false
		}
		b.asked = append(b.asked, op.Lookup{})
		lookup := &b.asked[len(b.asked)-1]
		lookup.Key = key
		lookup.Reader = b
		lookup.Stat = r.Lookup == command.LookUpStat || r.Lookup == command.LookUpCount
		lookup.NoTouch = !r.Touches(b.session.Options.NoTouch)
	}
	return true
}

// describe completes the lookup of a command that needs more than its key.
func (b *burst) describe(r *BurstRead, lookup *op.Lookup) (valid bool) {
	switch r.Lookup {
	case command.LookUpElements:
		b.elements = append(b.elements, op.Elements{})
		lookup.Elements = &b.elements[len(b.elements)-1]
		lookup.Answer = &b.result
		return r.FillElements(lookup.Elements, r.Args, b.seeds.Uint64())
	case command.LookUpOperation:
		m := b.front.Cluster.Map()
		o, render, err := r.Op(command.Request{Spec: r.Spec, Args: r.Args, MaxValue: int64(m.Settings.MaxValueBytes)})
		r.render = render
		lookup.Read, valid = o.(op.Read)
		return valid && err == nil && op.Check(o, m.Limits()) == nil
	}
	return true
}

// bind sets the level, the slot and the group of each lookup.
func (b *burst) bind() {
	m := b.front.Cluster.Map()
	level := b.level()
	b.shown = slices.Grow(reuse.Empty(b.shown), len(b.asked))[:len(b.asked)]
	for i := range b.asked {
		lookup := &b.asked[i]
		lookup.Slot = m.SlotOf(lookup.Key)
		group := m.Owner(lookup.Slot)
		b.shown[i].group = group
		lookup.Epoch = m.Epoch
		lookup.Fresh = level == op.Fresh
		if level == op.Session {
			lookup.Bound = b.session.Options.Seen.Newest(group)
		}
	}
}

// run queues the replies to the first reads, and returns those. It needs bind.
func (b *burst) run() (answered []BurstRead) {
	tracked := b.session.Tracking != nil
	buffer, open := b.replies.borrow(b.expected, tracked)
	if !open {
		return nil
	}
	b.out = wire.Reply{B: buffer, Proto: b.session.Proto()}
	b.start = len(buffer)
	b.complete = progress{}
	b.front.Node.LookUp(b.asked, b.answer)
	b.expected = max(b.complete.bytes, min(b.expected-b.expected/sizeMemory, burstBytes/4))
	b.replies.giveBack(b.out.B[:b.start+b.complete.bytes])
	b.out.B = nil
	b.result = collection.Answer{}
	b.noteSeen(b.shown[:b.complete.lookups])
	answered = b.reads[:b.complete.reads]
	if tracked {
		b.track(answered)
	}
	return answered
}

// render adds the result of a lookup to the reply of its command.
func (b *burst) render(i int, res *op.Result) (more bool) {
	r := &b.reads[b.complete.reads]
	reserved := b.reserveReply(r, res)
	if !reserved {
		return false
	}
	if i == b.complete.lookups {
		b.beginReply(r)
	}
	shown := &b.shown[i]
	shown.index = res.Index
	shown.version = res.Version
	shown.fieldExpires = res.TTL > 0 && readsElements(&b.asked[i])
	r.Note(res.Version != 0 || res.Err != nil)
	b.write(r, res)

	reply := b.out.B[b.current:]
	keys := len(r.KeyArgs())
	switch {
	case r.Lookup.HasManyKeys() && len(reply) > b.front.MaxReply:
		return false
	case i+1 < b.complete.lookups+keys:
		return len(reply) < burstBytes
	case reply[0] == '-':
		return false
	}
	r.size = len(reply)
	b.complete.reads++
	b.complete.lookups += keys
	b.complete.bytes = len(b.out.B) - b.start
	return b.complete.bytes < burstBytes
}

func (b *burst) beginReply(r *BurstRead) {
	for i := range r.ahead {
		b.out.B = append(b.out.B, r.ahead[i].reply...)
	}
	b.current = len(b.out.B)
}

func (b *burst) write(r *BurstRead, res *op.Result) {
	looked := int(r.Hits + r.Misses)
	switch r.Lookup {
	case command.LookUpValue:
		if res.Err != nil {
			command.RenderValue(&b.out, *res)
			return
		}
		b.out.Record(res.Value, res.Found)
	case command.LookUpValues:
		if looked == 1 {
			b.out.Array(len(r.Args))
		}
		b.out.Record(res.Value, res.Found && res.Err == nil) // a collection counts as missing
	case command.LookUpCount:
		if looked == len(r.Args) {
			b.out.Integer(int64(r.Hits))
		}
	case command.LookUpStat:
		r.RenderStat(&b.out, *res)
	case command.LookUpElements:
		command.RenderAnswer(&b.out, &b.result)
	default:
		r.render(&b.out, *res)
	}
}

func readsElements(l *op.Lookup) bool {
	return l.Elements != nil || l.Read != nil && l.Read.Code() == op.CodeElements
}

func (b *burst) noteSeen(shown []shownState) {
	for i := range shown {
		s := &shown[i]
		if i == 0 || s.group != shown[i-1].group || s.index != shown[i-1].index {
			b.session.Options.Seen.Note(s.group, s.index)
		}
	}
}

// track gives the table the keys that the client may keep. Their replies are queued, so any invalidation comes behind them.
func (b *burst) track(answered []BurstRead) {
	shown := b.shown
	for i := range answered {
		for _, key := range answered[i].KeyArgs() {
			state := tracking.State{Index: shown[0].index, Version: shown[0].version}
			if shown[0].fieldExpires {
				state.Index = 0
			}
			if answered[i].cached {
				b.kept = append(b.kept, tracking.Read{Key: key, State: state})
			}
			shown = shown[1:]
		}
	}
	b.front.Tracked.Answered(b.session.Tracking, b.kept)
	clear(b.kept)
	b.kept = reuse.Empty(b.kept)
}
