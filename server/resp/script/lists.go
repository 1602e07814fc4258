package script

import "github.com/ringraft/ringraft/server/resp/script/internal/lua"

// A script must be able to go through any stored list. So each element of a reply raises its limits. The host counts the further memory.

// What each element adds to the limits, besides its bytes.
const (
	stepsPerElement  = 200
	memoryPerElement = 256
)

// mostRaises is how many times the usual steps all elements together add. So a loop that reads one list for ever ends too.
const mostRaises = 100

// beginList comes before the conversion of n elements. rest is the reply behind their head. It reports whether they come in parts.
func (s *sandbox) beginList(n int, rest []byte) (inParts bool) {
	steps := min(n*stepsPerElement, mostRaises*int(s.supervisor.pool.steps)-s.raisedSteps)
	s.raisedSteps += steps
	s.state.RaiseSteps(steps)
	s.memoryCredit += n * memoryPerElement
	if n == 0 || len(rest) > 0 {
		return false
	}
	missing := s.host.Missing()
	s.memoryCredit += 2 * missing
	s.state.Expect(lua.ListSize(n) + missing) // in one step, because a script without a lock runs again after each wait for memory
	return true
}

func (s *sandbox) nextPart() []byte {
	part, err := s.host.NextPart()
	if err != nil {
		s.state.Abort(err)
	}
	return part
}

// Borrow returns by how many bytes the limit of the run rises: at least the lacking ones, or 0.
func (s *sandbox) Borrow(lacking int) int {
	if lacking > s.memoryCredit {
		return 0
	}
	step := int(s.supervisor.pool.memory+s.supervisor.adopted) / 8
	bytes := min(lacking+step, s.memoryCredit)
	lent := s.host.Lend(s.loanCost(bytes))
	if !lent {
		return 0
	}
	s.hasBorrowed = true
	s.memoryCredit -= bytes
	s.supervisor.adopted += int64(bytes)
	return bytes
}

// garbageShare is the part of a loan that the host counts on top. Lua's objects are small and many, so the collector lags behind them.
const garbageShare = 3

// loanCost returns what the host counts for a loan. All of a run must stay within the limit of one request. So the first loan includes
// its memory from the pool, and the answer from which the host has made the last reply.
func (s *sandbox) loanCost(bytes int) int {
	cost := bytes + bytes/garbageShare
	if !s.hasBorrowed {
		cost += int(s.supervisor.pool.memory) + s.lastReply
	}
	return cost
}
