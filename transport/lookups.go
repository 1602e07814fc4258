package transport

import (
	"math/rand/v2"
	"time"

	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/memory/budget"
	"github.com/ringraft/ringraft/internal/net/reqlog"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/internal/sys/reuse"
	"github.com/ringraft/ringraft/internal/sys/usage"
)

const (
	// lookupsAtOnce is how many lookups are answered together.
	lookupsAtOnce = 64
	// A burst ends after lookupBytes of answers.
	lookupBytes = 48 << 10
)

// Looker is a [Handler] that answers simple reads at once. A lookup has the slot of its key, so it needs the hash of the cluster.
type Looker interface {
	op.Looker
	SlotHash() (hash op.Hash, known bool)
}

// lookups are requests of one connection that the handler answers at once. Its memory is reused.
type lookups struct {
	handler Looker
	asked   []op.Lookup
	frames  []lookupFrame
	out     []byte // frames of answers, from start on
	start   int
	last    int // size of the answers to the last burst
	answer  func(i int, res *op.Result) (more bool)
	usage   *usage.Counts
	reads   *reqlog.Sampler
	log     *reqlog.Log
	bursts  int
	account *budget.Account
	skipped bool // the last read has no memory for its answer. The usual way waits for that
}

// lookupFrame is the frame of a simple read.
type lookupFrame struct {
	id  uint32
	end int // end of the frame, in the bytes from the client
}

func newLookups(handler Looker, counts *usage.Counts, log *reqlog.Log, reads *reqlog.Sampler) *lookups {
	l := &lookups{
		handler: handler,
		usage:   counts,
		reads:   reads,
		log:     log,
		bursts:  rand.IntN(usage.Measured),
		asked:   make([]op.Lookup, 0, lookupsAtOnce),
		frames:  make([]lookupFrame, 0, lookupsAtOnce),
	}
	l.answer = l.append
	return l
}

// gather collects the simple reads at the beginning of b. It returns false if there are none. It
// ignores broken frames: the normal reader reports them.
func (l *lookups) gather(b []byte, user *access.User) bool {
	l.asked, l.frames = reuse.Empty(l.asked), reuse.Empty(l.frames)
	hash, known := l.handler.SlotHash()
	for at := 0; known && len(l.asked) < lookupsAtOnce; {
		id, body, size, ok := parseRequest(b[at:])
		if !ok {
			break
		}
		asked, ok := hash.DecodeLookup(body)
		if !ok || !user.MayAll() && (user.Rationed() || !user.Reads(asked.Key)) {
			break
		}
		at += size
		asked.Reader = l
		l.asked = append(l.asked, asked)
		l.frames = append(l.frames, lookupFrame{id, at})
	}
	return len(l.asked) > 0
}

// run answers the lookups, and appends the answers to out. It returns the size of the answered
// requests.
func (l *lookups) run(out []byte) (answers []byte, size int) {
	l.out, l.start = out, len(out)
	var begun time.Time
	if l.bursts++; l.bursts%usage.Measured == 0 {
		begun = time.Now()
	}
	n := l.handler.LookUp(l.asked, l.answer)
	if l.skipped {
		l.skipped = false
		n--
	}
	l.usage.AddBurst(n, begun)
	if n > 0 && l.reads.Passed(n) {
		l.reads.Count(l.asked[rand.IntN(n)].Key, 1)
	}
	answers, l.out = l.out, nil
	l.last = len(answers) - l.start
	if n == 0 {
		return answers, 0
	}
	return answers, l.frames[n-1].end
}

// Reserve lets a replica ask before it joins the pages of a string.
func (l *lookups) Reserve(bytes int) bool { return l.account.TryReserve(answerCopies * bytes) }

func (l *lookups) append(i int, res *op.Result) (more bool) {
	if len(res.Value) > budget.Allowance {
		reserved := l.account.TryReserve(len(res.Value))
		if !reserved {
			l.skipped = true
			return false
		}
	}
	if l.log.Spreads(l.asked[i].Key) {
		marked := *res
		clusterop.MarkSpread(&marked)
		res = &marked
	}
	l.out = appendResult(l.out, kindResponse, l.frames[i].id, res)
	return len(l.out)-l.start < lookupBytes
}
