package readbatch

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/internal/sys/tasks"
)

const (
	// callTimeout is shorter than the time in which a group replaces a silent leader.
	callTimeout = 200 * time.Millisecond
	// callBytes end a call.
	callBytes = 256 << 10
	// After a failed call, a node gets none for a pause, which doubles each time. It may be down, or far away.
	firstPause, maxPause = 100 * time.Millisecond, 10 * time.Second
)

// link carries the sections for one node. Those that arrive during a call share the next one.
type link struct {
	cfg     *Config
	node    string
	rounds  *tasks.Rounds[*section]
	pause   time.Duration             // the last one. The rounds own it
	resumes atomic.Pointer[time.Time] // nil unless the last call has failed
}

func newLink(cfg *Config, node string) *link {
	l := &link{cfg: cfg, node: node}
	l.rounds = tasks.NewRounds(l.sendAll)
	return l
}

func (l *link) paused() bool {
	resumes := l.resumes.Load()
	return resumes != nil && time.Now().Before(*resumes)
}

func (l *link) send(sections []*section) {
	added := l.rounds.Add(sections...)
	if added {
		return
	}
	for _, s := range sections {
		s.end(nil, true)
	}
}

func (l *link) sendAll(ctx context.Context, waiting []*section) {
	for len(waiting) > 0 && !l.paused() {
		answered := l.call(ctx, waiting)
		l.noteOutcome(answered > 0)
		waiting = waiting[answered:]
	}
	for _, s := range waiting {
		s.end(nil, true)
	}
}

// call ends the first sections, and returns how many.
func (l *link) call(ctx context.Context, waiting []*section) (answered int) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	request, sent := l.requestOf(waiting)
	reply, err := l.cfg.Call(ctx, l.node, request)
	if err != nil {
		return 0
	}
	for answers := decoderOf(reply); answers.more() && answered < sent; answered++ {
		answer := answers.Frame()
		waiting[answered].end(answer, len(answer) == 0)
	}
	return answered
}

func (l *link) requestOf(waiting []*section) (request []byte, sections int) {
	size := 1
	for ; sections < len(waiting) && size < callBytes; sections++ {
		size += lengthSize + len(waiting[sections].question)
	}
	request = append(make([]byte, 0, size), l.cfg.Kind)
	for _, s := range waiting[:sections] {
		request = appendFrame(request, s.question)
	}
	return request, sections
}

func (l *link) noteOutcome(answered bool) {
	if answered {
		l.pause = 0
		l.resumes.Store(nil)
		return
	}
	l.pause = min(max(2*l.pause, firstPause), maxPause)
	l.resumes.Store(new(time.Now().Add(l.pause)))
}
