package fitness

import (
	"maps"
	"sync"
	"time"

	"github.com/ringraft/ringraft/placement/roster"
)

// firstProbation follows a node's second failure. A single one costs nothing.
const firstProbation = 10 * time.Second

// probations counts how often this node has lost each other one. Any goroutine may use it.
type probations struct {
	mu     sync.Mutex
	byNode map[string]*absences
}

// absences are the failures of one node.
type absences struct {
	failures failures // last is the node's return
	away     bool
	excused  bool // the present absence is no failure
}

// note takes each view of the roster. A node that has announced its stop has not failed. Neither has any, if this one is cut off.
func (p *probations) note(members map[string]roster.Member) {
	p.mu.Lock()
	defer p.mu.Unlock()
	up := 0
	for _, m := range members {
		if !m.Down {
			up++
		}
	}
	maps.DeleteFunc(p.byNode, func(node string, _ *absences) bool {
		_, stays := members[node]
		return !stays
	})
	for node, m := range members {
		a := p.byNode[node]
		if a == nil {
			a = new(absences)
			p.byNode[node] = a
		}
		if a.away && !m.Down && !a.excused {
			a.failures.add(time.Now())
		}
		a.away = m.Down
		a.excused = m.Down && (a.excused || !m.Ready || 2*up <= len(members))
	}
}

// left returns how long a node should not lead yet.
func (p *probations) left(node string) time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	a := p.byNode[node]
	if a == nil {
		return 0
	}
	counted := a.failures
	if a.away && !a.excused { // it may be back already
		counted.add(time.Now())
	}
	if counted.count < 2 {
		return 0
	}
	return max(doubled(firstProbation, counted.count-2)-time.Since(counted.last), 0)
}
