package stats

import (
	"time"

	"github.com/ringraft/ringraft/internal/op/clusterop"
)

// The commands of a pipeline wait together, such as for one commit. In INFO commandstats, the slow log and HOTKEYS, that time counts once.

// Stopwatch divides the time of one connection into steps that do not overlap. The zero value works.
type Stopwatch struct{ ended time.Duration }

// Lap returns the part of a step that no earlier one has had.
func (s *Stopwatch) Lap(begun, ended time.Duration) time.Duration {
	took := max(ended-max(begun, s.ended), 0)
	s.ended = max(s.ended, ended)
	return took
}

// Timing is the time of a command, and of the step in which it has ended.
type Timing struct {
	Step   time.Duration
	Stages clusterop.Stages // the parts of Step that are known
	Share  time.Duration    // the command's part of Step
	// Blamed says that the command stands for its step in the slow log.
	Blamed bool
}

// Alone returns the timing of a command that has had its step to itself.
func Alone(took time.Duration) Timing { return Timing{Step: took, Share: took, Blamed: true} }

// Work returns the command's share without the wait for the log.
func (t Timing) Work() time.Duration {
	log := time.Duration(t.Stages.Log) * time.Microsecond
	if log >= t.Step {
		return 0
	}
	return t.Share - time.Duration(float64(t.Share)*float64(log)/float64(t.Step))
}
