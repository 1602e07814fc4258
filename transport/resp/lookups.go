package resp

import (
	"math/rand/v2"
	"time"

	"github.com/ringraft/ringraft/access"
	"github.com/ringraft/ringraft/collection"
	"github.com/ringraft/ringraft/internal/usage"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/transport/caller"
	"github.com/ringraft/ringraft/transport/resp/internal/command"
	"github.com/ringraft/ringraft/transport/resp/internal/wire"
)

const (
	// lookupsAtOnce is how many GETs are answered together.
	lookupsAtOnce = 64
	// A burst ends after lookupBytes of answers.
	lookupBytes = 48 << 10
	// lookupWords is how many words a command on elements has that is answered together with others, at most.
	lookupWords = 5
)

// lookups are GETs of one connection that can be answered at once, or reads of elements. Most reads in a pipeline can. All are the same
// command. Its memory is reused.
type lookups struct {
	server   *Server
	cmd      *command.Spec
	asked    []op.Lookup
	reads    []op.Elements     // for asked
	words    [][]byte          // for reads
	elements collection.Answer // of the read that is being rendered
	ends     []int             // the end of each GET, in the bytes from the client
	seen     []op.GroupIndex   // the log index that each answer shows
	out      wire.Reply
	start    int // where they begin in out
	last     int // size of the answers to the last burst
	bursts   int
	missed   int // how many of them found nothing
	answer   func(i int, res *op.Result) (more bool)
	traffic  *traffic  // counts what they cost; usually nil
	noted    time.Time // until when it has counted
	received uint64    // Replicas.Received before the burst
	singly   int       // how many of the next GETs are executed one by one, see refresh
}

func newLookups(s *Server) *lookups {
	l := &lookups{
		server: s,
		cmd:    s.get,
		asked:  make([]op.Lookup, 0, lookupsAtOnce),
		ends:   make([]int, 0, lookupsAtOnce),
		seen:   make([]op.GroupIndex, lookupsAtOnce),
	}
	l.answer = l.render
	return l
}

// lookUp answers the GETs that come next, up to one whose key is under way. It returns false if there
// were none.
func (c *conn) lookUp() bool {
	if c.server.monitors.any() || c.server.notifiesMisses() {
		return false
	}
	l := c.lookups
	var busy *underWay
	if len(c.underWay.byKey) > 0 && !c.out.idle() {
		busy = &c.underWay
	}
	if len(c.batch.items)+len(c.pushed) > 0 || c.writing && !c.out.idle() || c.multi.open || c.tracking != nil || c.label.db != 0 || c.listens() || c.session.Level == op.Bounded || l.singly > 0 && l.oneSingly() || !l.gather(c.in.Unread(), busy, c.session.User) {
		return false
	}
	n, size := c.answerLookups()
	if n == 0 {
		return false
	}
	c.in.Skip(size)
	if c.samples.Reads.Passed(n) {
		c.samples.Reads.Count(l.asked[rand.IntN(n)].Key, 1)
	}
	return true
}

// lookUpItems answers the first of some reads that a batch has put behind its writes, and returns how many.
func (c *conn) lookUpItems(items []item) int {
	l := c.lookups
	if c.tracking != nil || c.session.Level == op.Bounded || c.session.User.Rationed() || l.singly > 0 || !c.out.idle() {
		return 0
	}
	l.cmd, l.asked, l.ends = l.server.get, l.asked[:0], l.ends[:0]
	for i, end := 0, 0; i < min(len(items), lookupsAtOnce); i++ {
		it := &items[i]
		if !it.later || it.Spec != l.cmd || it.op.Check(op.Limits{}) != nil || !c.session.User.Reads(it.Key()) {
			break
		}
		end += it.size
		l.asked, l.ends = append(l.asked, op.Lookup{Key: it.Key(), Slot: op.SlotOf(it.Key())}), append(l.ends, end)
	}
	if len(l.asked) == 0 {
		return 0
	}
	n, _ := c.answerLookups()
	return n
}

// answerLookups answers the first of the gathered reads. It returns how many, and the size of their requests.
func (c *conn) answerLookups() (n, size int) {
	l := c.lookups
	level := c.server.cfg.Cluster.Served(c.session.Level)
	l.bind(&c.session, level)                                                                           // before refresh: a split in between must stop the lookups
	if level == op.Linearizable && (c.session.Level == op.Available || !c.out.idle() || !c.refresh()) { // refresh waits for a leader
		return 0, 0
	}
	out, waits, ok := c.out.begin(l.last)
	if !ok {
		return 0, 0
	}
	c.working = true
	var begun time.Time
	if l.bursts++; l.bursts%usage.Measured == 0 {
		begun = time.Now()
	}
	n, size = l.run(wire.Reply{B: out, Proto: c.proto})
	c.burst(n, l.missed, begun)
	for _, at := range l.seen[:n] {
		c.session.Seen.Note(at.Group, at.Index)
	}
	if n > 0 || !waits {
		c.out.end(l.out.B, waits)
	}
	l.out.B = nil
	return n, size
}

// refresh makes sure that the GETs return the latest values. If this node's replica is behind, it
// returns false: then it is faster to ask the leader for the answers. So the next GETs are executed
// one by one.
func (c *conn) refresh() bool {
	c.out.rest() // the answers before it need not wait
	if c.server.cfg.Node.Refresh(c.ctx, c.lookups.asked) {
		return true
	}
	c.lookups.singly = 16 * len(c.lookups.asked)
	return false
}

// oneSingly counts a GET that is executed by itself.
func (l *lookups) oneSingly() bool {
	l.singly--
	return true
}

// gather collects the GETs at the beginning of b, up to one whose key is under way. busy is nil if nothing
// is. It returns false if there are none.
func (l *lookups) gather(b []byte, busy *underWay, user *access.User) bool {
	l.asked, l.ends = l.asked[:0], l.ends[:0]
	l.reads, l.words = l.reads[:0], l.words[:0]
	for at := 0; len(l.asked) < lookupsAtOnce; {
		cmd := l.server.get
		key, size, ok := parseGet(b[at:])
		var elements *op.Elements
		if !ok {
			if cmd, size = l.parseRead(b[at:]); cmd == nil {
				break
			}
			elements = &l.reads[len(l.reads)-1]
			key = elements.Key
		}
		if len(l.asked) == 0 {
			if rules := user.Commands(); len(rules) > 0 && !(command.Request{Spec: cmd}).AllowedBy(rules) {
				break
			}
			l.cmd = cmd
		} else if cmd != l.cmd {
			break
		}
		at += size
		if !user.MayAll() && (user.Rationed() || !user.Reads(key)) {
			break // it is counted or refused one by one
		}
		slot := op.SlotOf(key)
		if busy != nil && busy.of(op.MarkOf(slot, key)) != nil {
			break
		}
		l.asked = append(l.asked, op.Lookup{Key: key, Slot: slot, Elements: elements, Answer: &l.elements})
		l.ends = append(l.ends, at)
	}
	return len(l.asked) > 0
}

// parseGet returns the key and the size of the GET at the beginning of b. It recognizes only the
// form that programs send. The GET must be complete, and its key must be allowed for clients.
func parseGet(b []byte) (key []byte, size int, ok bool) {
	const head, name, tail = "*2\r\n$3\r\n", "get", "\r\n$"
	at := len(head) + len(name) + len(tail)
	if len(b) < at+len("1\r\nk\r\n") || string(b[:len(head)]) != head || string(b[at-len(tail):at]) != tail {
		return nil, 0, false
	}
	for i := range name {
		if b[len(head)+i]|0x20 != name[i] {
			return nil, 0, false
		}
	}
	n := 0
	for ; at < len(b) && '0' <= b[at] && b[at] <= '9' && n <= op.MaxKey; at++ {
		n = 10*n + int(b[at]-'0')
	}
	start := at + len("\r\n")
	end := start + n
	size = end + len("\r\n")
	if n == 0 || n > op.MaxKey || size > len(b) || string(b[at:start]) != "\r\n" || string(b[end:size]) != "\r\n" {
		return nil, 0, false
	}
	key = b[start:end:end]
	return key, size, op.KindOf(key) == op.ValueKind
}

// parseRead reads the command on elements at the beginning of b into l.reads, and returns its size. It returns nil if it is another
// one, or not complete.
func (l *lookups) parseRead(b []byte) (cmd *command.Spec, size int) {
	const head = len("*3\r\n")
	if len(b) < head || b[0] != '*' || b[1] < '2' || b[1] > '0'+lookupWords || b[2] != '\r' || b[3] != '\n' {
		return nil, 0
	}
	at, first := head, len(l.words)
	for range b[1] - '0' {
		word, n := parseBulk(b[at:])
		if n == 0 {
			return nil, 0
		}
		if cmd == nil {
			if cmd = l.server.find(word); cmd == nil || cmd.Lookup == nil || !command.Fits(cmd.Arity, int(b[1]-'0')) {
				return nil, 0
			}
		} else if len(word) > command.LongNumber && len(l.words) > first {
			return nil, 0
		} else {
			l.words = append(l.words, word)
		}
		at += n
	}
	words := l.words[first:len(l.words):len(l.words)]
	if len(words[0]) == 0 || op.CheckClientKey(words[0]) != nil {
		return nil, 0
	}
	if l.reads == nil {
		l.reads = make([]op.Elements, 0, lookupsAtOnce) // it never moves
	}
	l.reads = append(l.reads, op.Elements{Key: words[0], Name: cmd.Lookup, Args: words[1:]})
	return cmd, at
}

// parseBulk returns the string at the beginning of b, and its size with what surrounds it: 0 if it is not complete.
func parseBulk(b []byte) (word []byte, size int) {
	if len(b) == 0 || b[0] != '$' {
		return nil, 0
	}
	n, at := 0, 1
	for ; at < len(b) && '0' <= b[at] && b[at] <= '9' && n <= op.MaxKey; at++ {
		n = 10*n + int(b[at]-'0')
	}
	start := at + len("\r\n")
	end := start + n
	size = end + len("\r\n")
	if at == 1 || n > op.MaxKey || size > len(b) || string(b[at:start]) != "\r\n" || string(b[end:size]) != "\r\n" {
		return nil, 0
	}
	return b[start:end:end], size
}

// bind sets the level and the group of each GET.
func (l *lookups) bind(s *caller.Options, level op.Level) {
	m := l.server.cfg.Cluster.Map()
	for i := range l.asked {
		l.asked[i].Epoch, l.seen[i].Group = m.Epoch, m.GroupOf(l.asked[i].Slot)
		switch level {
		case op.Session:
			l.asked[i].Bound = s.Seen.Newest(l.seen[i].Group)
		case op.Fresh:
			l.asked[i].Fresh = true
		}
	}
}

// run answers the GETs, and appends the answers to out. It returns how many GETs it has answered,
// and the size of their requests.
func (l *lookups) run(out wire.Reply) (n, size int) {
	l.out, l.start, l.missed, l.traffic = out, len(out.B), 0, l.server.traffic.Load()
	if l.traffic != nil {
		l.noted = time.Now()
	}
	l.received = l.server.cfg.Replicas.Received()
	n = l.server.cfg.Node.LookUp(l.asked, l.answer)
	l.last, l.elements = len(l.out.B)-l.start, collection.Answer{}
	if n == 0 {
		return 0, 0
	}
	return n, l.ends[n-1]
}

// sizeOf returns the size of a GET, in bytes.
func (l *lookups) sizeOf(i int) int {
	if i == 0 {
		return l.ends[0]
	}
	return l.ends[i] - l.ends[i-1]
}

func (l *lookups) render(i int, res *op.Result) (more bool) {
	l.seen[i].Index = res.Index
	if !res.Found {
		l.missed++
	}
	size := len(res.Value)
	if before := len(l.out.B); l.asked[i].Elements == nil {
		command.RenderValue(&l.out, *res)
	} else {
		command.RenderAnswer(&l.out, l.elements)
		size = len(l.out.B) - before
	}
	if l.traffic != nil {
		now := time.Now()
		l.traffic.note(effort{now.Sub(l.noted), int64(l.sizeOf(i) + size)}, l.asked[i].Key)
		l.noted = now
	}
	// If this read may show a write from after the start of the burst, the next one must also show those before that write.
	return len(l.out.B)-l.start < lookupBytes && (!l.asked[i].Fresh || l.server.cfg.Replicas.Received() == l.received)
}
