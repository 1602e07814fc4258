package wave

import (
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
)

const (
	crowd  = 8
	commit = time.Millisecond
)

// rig is a scheduler whose steps are channels, which it closes.
type rig struct {
	*Scheduler[chan struct{}]
	members [50]Member

	mu    sync.Mutex
	sizes []int // the writes of each wave that has some
}

func newRig() *rig {
	r := new(rig)
	r.Scheduler = New(Config[chan struct{}]{Crowd: func() int { return crowd }, Send: r.send})
	return r
}

func (r *rig) send(writes, reads []chan struct{}) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(writes) > 0 {
		r.sizes = append(r.sizes, len(writes))
	}
	for _, steps := range [][]chan struct{}{writes, reads} {
		for _, sent := range steps {
			close(sent)
		}
	}
}

// step returns how long it has waited for its wave.
func (r *rig) step(who int, writes bool, takes time.Duration) (waited time.Duration) {
	begun := time.Now()
	sent := make(chan struct{})
	taken := r.Add(&r.members[who], sent, writes)
	if taken {
		<-sent
	}
	waited = time.Since(begun)
	time.Sleep(takes)
	r.members[who].EndStep()
	return waited
}

// run lets pipelines take 100 turns. They begin at different times.
func (r *rig) run(pipelines int, turn func(who int)) {
	var running sync.WaitGroup
	for who := range pipelines {
		running.Go(func() {
			time.Sleep(time.Duration(who) * commit / time.Duration(pipelines))
			for range 100 {
				turn(who)
			}
		})
	}
	running.Wait()
	time.Sleep(time.Second)
	synctest.Wait()
}

func TestFewPipelinesNeverWait(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		r := newRig()
		r.run(50, func(who int) { r.step(who, true, commit) })
		if r.Busy() {
			t.Fatal("the node is still busy")
		}
		r.run(crowd-1, func(who int) {
			if waited := r.step(who, true, commit); waited > 0 {
				t.Errorf("a step has waited for %v", waited)
			}
		})
	})
}

func TestManyPipelinesWriteTogether(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		r := newRig()
		r.run(50, func(who int) {
			r.step(who, true, commit)
			r.step(who, false, commit/5)
			time.Sleep(time.Duration(who) * commit / 100)
		})
		first := slices.Sorted(slices.Values(r.sizes[:100])) // later, only the pipelines are left that have missed some waves
		if first[10] < 40 {
			t.Errorf("the waves of 50 pipelines have %v writes", r.sizes)
		}
	})
}

func TestNoStepWaitsLongForOthers(t *testing.T) {
	t.Parallel()
	for name, other := range map[string]func(*rig, int){
		"a slow group":    func(r *rig, who int) { r.step(who, true, time.Second) },
		"endless readers": func(r *rig, who int) { r.step(who, false, commit/5) },
		"slow clients": func(r *rig, who int) {
			r.step(who, true, commit)
			time.Sleep(20 * commit)
		},
	} {
		bubble.Test(t, func(t *testing.T) {
			r := newRig()
			r.run(50, func(who int) {
				if who%5 > 0 {
					other(r, who)
					return
				}
				if waited := r.step(who, true, commit); waited > 25*commit {
					t.Errorf("beside %s, a write has waited for %v", name, waited)
				}
			})
		})
	}
}
