package pipeline

import (
	"time"

	"github.com/ringraft/ringraft/collection"
	"github.com/ringraft/ringraft/internal/sys/reuse"
	"github.com/ringraft/ringraft/internal/usage"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/transport/resp/internal/command"
	"github.com/ringraft/ringraft/transport/resp/internal/pause"
	"github.com/ringraft/ringraft/transport/resp/internal/session"
	"github.com/ringraft/ringraft/transport/resp/internal/stats"
	"github.com/ringraft/ringraft/transport/resp/internal/tracking"
	"github.com/ringraft/ringraft/transport/resp/internal/wire"
)

// Most reads are answered in bursts: one look at the leases and one lock for many keys, with no allocation. Their replies go straight into
// the reply queue.

const (
	// maxLookups is how many reads a burst has at most.
	maxLookups = 64
	// burstBytes of replies end a burst.
	burstBytes = 48 << 10
)

// lookups answers the bursts of one connection. All reads of a burst are the same command. Its memory is reused.
type lookups struct {
	front   *Front
	client  Client
	session *session.Session
	replies *Replies
	answer  func(i int, res *op.Result) (more bool) // render, allocated once

	scanner  scanner
	asked    []op.Lookup
	shown    []shownState      // by position in asked
	elements collection.Answer // of the read that is being rendered
	out      wire.Reply
	start    int    // of the burst's replies in out
	many     bool   // the reads are the keys of an MGET
	failed   bool   // the last read has no reply, because that is an error or must wait for memory. The usual way gives it
	received uint64 // Replicas.Received before the burst

	lastSize int // of the last burst's replies
	bursts   int
	bypass   int // how many of the next reads are not tried, see refresh
}

// shownState is what the reply to a lookup shows.
type shownState struct {
	group, index, version uint64
	size                  int  // of the reply
	found                 bool // the key exists, with any type
}

func (l *lookups) init(f *Front, client Client, s *session.Session, replies *Replies) {
	l.front = f
	l.client = client
	l.session = s
	l.replies = replies
	l.answer = l.render
	l.scanner = scanner{catalog: f.Catalog, get: f.get}
}

func (l *lookups) level() op.Level { return l.front.Cluster.Served(l.session.Options.Level) }

func (l *lookups) possible() bool {
	return l.session.Options.Level != op.Bounded && !l.front.Cluster.Map().Settings.TellsOf(command.MissEvents)
}

// admits reports whether a command may be answered in a burst. Otherwise it takes the usual way, which can wait, or refuse it.
func (l *lookups) admits(cmd *command.Spec) bool {
	user := l.session.User()
	limited := !user.MayAll() && user.Rationed() // its commands are admitted one by one
	if limited || l.front.Pause.Mode() == pause.All {
		return false
	}
	admitted := l.client.Admits(cmd)
	return admitted && l.session.User() == user // the check may have logged in another user
}

// ask adds a read to the burst, unless it must be refused. The usual way does that.
func (l *lookups) ask(key []byte, elements *op.Elements) (added bool) {
	user := l.session.User()
	if len(l.asked) == maxLookups || len(key) > op.MaxKey || !user.MayAll() && !user.Reads(key) {
		return false
	}
	if l.session.ClusterPort && !l.client.ServesReads(key) {
		return false
	}
	l.asked = append(l.asked, op.Lookup{Key: key, Elements: elements, Answer: &l.elements})
	return true
}

// answerInput is [Pipeline.LookUp].
func (l *lookups) answerInput(input []byte) (size int, answered []op.Lookup) {
	if l.bypass > 0 {
		l.bypass--
		return 0, nil
	}
	l.asked = reuse.Empty(l.asked)
	cmd := l.scanner.scan(input, l.session.DB(), l.admits, l.ask)
	if len(l.asked) == 0 {
		return 0, nil
	}
	l.bind() // before refresh: a split in between must stop the lookups
	if l.level() == op.Linearizable && !l.refresh() {
		return 0, nil
	}
	var begun time.Time
	l.bursts++
	if l.bursts%usage.Measured == 0 {
		begun = time.Now()
	}
	n := l.run(false)
	l.session.Account.EndRequest()
	if n == 0 {
		return 0, nil
	}
	l.session.LastCommand.Store(cmd)
	l.front.Stats.Count(cmd.Usage, &stats.Outcome{Reads: readsOf(l.shown[:n]), Burst: n, BurstBegun: begun})
	return l.scanner.ends[n-1], l.asked[:n]
}

// refresh lets the lookups show the latest values without a lease. If this node's replica is behind, it is faster to ask the leader for
// the values, so the next reads do that.
func (l *lookups) refresh() bool {
	if l.session.Options.Level == op.Available { // it must not wait for a leader
		return false
	}
	l.replies.Send()
	if l.front.Node.Refresh(l.session.Time.Connection(), l.asked) {
		return true
	}
	l.bypass = 16 * len(l.asked)
	return false
}

// answerGets answers the first units, as far as they are GETs.
func (l *lookups) answerGets(units []unit, tracked *tracking.Step) {
	l.asked = reuse.Empty(l.asked)
	for i := range units {
		u := &units[i]
		if u.done || u.muted || u.Spec != l.front.get {
			break
		}
		added := l.ask(u.Key(), nil)
		if !added {
			break
		}
	}
	l.bind()
	for i := range l.run(false) {
		l.finish(&units[i], i, tracked)
	}
}

// answerMGet answers an MGET if one burst shows all its keys.
func (l *lookups) answerMGet(u *unit, tracked *tracking.Step) {
	l.asked = reuse.Empty(l.asked)
	for _, key := range u.Args {
		added := l.ask(key, nil)
		if !added {
			return
		}
	}
	l.bind()
	for i := range l.run(true) {
		l.finish(u, i, tracked)
	}
}

// finish ends the unit of a lookup, whose reply is queued already.
func (l *lookups) finish(u *unit, i int, tracked *tracking.Step) {
	u.done = true
	u.muted = true
	u.size += l.shown[i].size
	u.reads.Note(l.shown[i].found)
	if u.cached {
		key := l.asked[i].Key
		tracked.WillRead(key)
		tracked.NoteRead(op.Get{Key: key}, &op.Result{Index: l.shown[i].index, Version: l.shown[i].version})
	}
}

// bind sets the level, the slot and the group of each read.
func (l *lookups) bind() {
	m := l.front.Cluster.Map()
	level := l.level()
	l.shown = reuse.Empty(l.shown)
	for i := range l.asked {
		lookup := &l.asked[i]
		lookup.Slot = m.SlotOf(lookup.Key)
		group := m.GroupOf(lookup.Slot)
		l.shown = append(l.shown, shownState{group: group})
		lookup.Epoch = m.Epoch
		lookup.Fresh = level == op.Fresh
		if level == op.Session {
			lookup.Bound = l.session.Options.Seen.Newest(group)
		}
	}
}

// run queues the replies to the first reads, and returns how many. With many, they are one array of all reads, or none.
func (l *lookups) run(many bool) (n int) {
	buffer, open := l.replies.borrow(l.lastSize)
	if !open {
		return 0
	}
	l.out = wire.Reply{B: buffer, Proto: l.session.Proto()}
	l.start = len(buffer)
	l.many = many
	if many {
		l.out.Array(len(l.asked))
	}
	l.received = l.front.Replicas.Received()
	n = l.front.Node.LookUp(l.asked, l.answer)
	if l.failed {
		l.failed = false
		n--
	}
	l.lastSize = len(l.out.B) - l.start
	if many && (n < len(l.asked) || !l.atOneInstant() || l.lastSize > l.front.MaxReply) {
		n = 0
		l.out.B = l.out.B[:l.start]
	}
	l.replies.giveBack(l.out.B)
	l.out.B = nil
	l.elements = collection.Answer{}
	l.noteSeen(l.shown[:n])
	return n
}

// atOneInstant reports whether the node has received no entry during the burst. Otherwise a read may show a write, while the next one
// misses an earlier write.
func (l *lookups) atOneInstant() bool {
	return !l.asked[0].Fresh || l.front.Replicas.Received() == l.received
}

func (l *lookups) render(i int, res *op.Result) (more bool) {
	before := len(l.out.B)
	reserved := l.reserve(i, res)
	switch {
	case !reserved:
		l.failed = true
		return false
	case l.asked[i].Elements != nil:
		command.RenderAnswer(&l.out, l.elements)
	case res.Err == nil, l.many: // MGET takes a collection for a missing key
		l.out.Record(res.Value, res.Found && res.Err == nil)
	default:
		l.failed = true
		return false
	}
	shown := &l.shown[i]
	shown.index = res.Index
	shown.version = res.Version
	shown.found = res.Version != 0 || res.Err != nil
	shown.size = len(l.out.B) - before
	return len(l.out.B)-l.start < burstBytes && l.atOneInstant()
}

func (l *lookups) noteSeen(shown []shownState) {
	for i, s := range shown {
		if i == 0 || s.group != shown[i-1].group || s.index != shown[i-1].index {
			l.session.Options.Seen.Note(s.group, s.index)
		}
	}
}

func readsOf(shown []shownState) (reads stats.Reads) {
	for i := range shown {
		reads.Note(shown[i].found)
	}
	return reads
}
