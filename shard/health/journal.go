package health

import (
	"context"
	"log/slog"
	"time"
)

// overAfter is how long a problem must be gone before the log says that it is over. Otherwise a
// disk that is full every other second would fill the log.
const overAfter = 5 * time.Second

// journal writes each problem to the log once, after it has lasted for some time, and once more
// when it is over. Only one goroutine may use it at a time.
type journal struct {
	log    *slog.Logger
	self   string              // the node that writes the log
	detail func(Problem) []any // returns figures as attributes; the sentence has none
	seen   map[string]*lasting // by the problem's sentence
}

// lasting is the time during which a problem was seen.
type lasting struct {
	first, last time.Time
	logged      bool
}

func newJournal(log *slog.Logger, self string, detail func(Problem) []any) *journal {
	return &journal{log: log, self: self, detail: detail, seen: map[string]*lasting{}}
}

func (j *journal) note(problems []Problem, now time.Time) {
	for _, p := range problems {
		if !j.logs(p) {
			continue
		}
		s := j.seen[p.String()]
		if s == nil {
			s = &lasting{first: now}
			j.seen[p.String()] = s
		}
		s.last = now
		if !s.logged && now.Sub(s.first) >= p.Cause.patience() {
			s.logged = true
			j.log.Log(context.Background(), p.Cause.level(), p.String(), j.detail(p)...)
		}
	}
	for _, what := range sortedKeys(j.seen) {
		if s := j.seen[what]; now.Sub(s.last) >= overAfter {
			delete(j.seen, what)
			if s.logged {
				j.log.Info("over: " + what)
			}
		}
	}
}

// logs reports whether this node logs a problem. If a problem concerns a single node or a link, only those
// nodes log it. Failed writes, quarantines and certificates are logged
// elsewhere.
func (j *journal) logs(p Problem) bool {
	switch p.Cause {
	case DiskFails, Quarantine, BadCertificate:
		return false
	case DiskFull, DiskSlow, NoSpace, Behind, RecordMemory, ClientMemory, ManyClients, HotKey, BrokenLink, LossyLink, LossyNode, BlockedPort:
		return p.involves(j.self)
	}
	return true
}
