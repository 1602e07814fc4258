package sharedlog

import (
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/internal/sys/tasks"
)

// A commit's sync waits for the zeros that are on their way to the disk, and all replicas of a group need a new segment at the same time.
// So the next segment is zeroed in small steps, while the first half of the present one is filled.

const (
	// zeroStep is how many bytes are zeroed between two syncs.
	zeroStep = 128 << 10
	// longestZeroPause lets a quiet log get its next segment, too.
	longestZeroPause = 50 * time.Millisecond
)

// pace decides when the next step of zeroing begins.
type pace struct {
	quit    <-chan struct{}
	changed tasks.Signal
	used    atomic.Int64 // bytes of the present segment, rounded down to half a step
	awaited atomic.Bool  // the writer needs the next segment now
}

// noteUsed is called by the writer after each write.
func (p *pace) noteUsed(bytes int64) {
	rounded := bytes - bytes%(zeroStep/2)
	if rounded != p.used.Load() {
		p.used.Store(rounded)
		p.changed.Send()
	}
}

func (p *pace) setAwaited(awaited bool) {
	p.used.Store(0)
	p.awaited.Store(awaited)
	p.changed.Send()
}

// urgent reports whether the rest should be zeroed in one step, because no commit can go on before that.
func (p *pace) urgent() bool {
	select {
	case <-p.quit:
		return true
	default:
		return p.awaited.Load()
	}
}

// pause is called between two steps.
func (p *pace) pause(zeroed int64) {
	late := time.NewTimer(longestZeroPause)
	defer late.Stop()
	for !p.awaited.Load() && zeroed > 2*p.used.Load() {
		select {
		case <-p.changed:
		case <-late.C:
			return
		case <-p.quit:
			return
		}
	}
}
