package pipeline

import (
	"time"

	"github.com/ringraft/ringraft/server/resp/internal/command"
	"github.com/ringraft/ringraft/server/resp/internal/stats"
)

// stepTime divides the time of the units that end together. If some of them can run for long, only those get a share.
type stepTime struct {
	ended  time.Duration // see Client.Uptime
	took   time.Duration
	share  time.Duration
	blamed *unit // the largest one with a share
}

// mayRunLong reports whether the unit is a likelier cause of a long step than a plain command.
func (u *unit) mayRunLong() bool { return u.long || u.flags&(command.Script|command.MayBeLong) != 0 }

// timeStep looks at the first units, up to one that has no reply.
func (p *Pipeline) timeStep(units []unit) (s stepTime) {
	var begun time.Duration
	sharers := 0
	for i := 0; i < len(units) && units[i].done; i++ {
		u := &units[i]
		switch {
		case u.kind == local:
		case s.blamed == nil:
			begun = u.Begun
			s.blamed = u
			sharers = 1
		case u.mayRunLong() == s.blamed.mayRunLong():
			sharers++
			if u.size+len(u.reply) > s.blamed.size+len(s.blamed.reply) {
				s.blamed = u
			}
		case u.mayRunLong():
			s.blamed = u
			sharers = 1
		}
	}
	if sharers > 0 {
		s.ended = p.client.Uptime()
		s.took = p.session.Stopwatch.Lap(begun, s.ended)
		s.share = s.took / time.Duration(sharers)
	}
	return s
}

func (s *stepTime) of(u *unit) stats.Timing {
	t := stats.Timing{Step: s.took, Stages: u.stages, Blamed: u == s.blamed}
	if u.mayRunLong() == s.blamed.mayRunLong() {
		t.Share = s.share
	}
	return t
}
