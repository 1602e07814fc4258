package simcluster

import (
	"context"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/shard"
)

// LateParts loses the answers to some requests of coordinators, and lets copies of the requests arrive up to four seconds later. The zero
// value does nothing.
type LateParts struct {
	mu     sync.Mutex
	random *rand.Rand // nil: all goes well

	LoseFinish atomic.Bool // the next request to finish does not arrive
}

func (l *LateParts) Begin(seed uint64) { l.set(rand.New(rand.NewPCG(seed, 7))) }
func (l *LateParts) End()              { l.set(nil) }

func (l *LateParts) set(random *rand.Rand) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.random = random
}

// copyAfter returns when a copy of the next request arrives, if there is one.
func (l *LateParts) copyAfter() (after time.Duration, copied bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.random == nil || l.random.IntN(4) > 0 {
		return 0, false
	}
	return time.Duration(l.random.IntN(4000)) * time.Millisecond, true
}

func (l *LateParts) wrap(do shard.Do) shard.Do {
	return func(ctx context.Context, o op.Op, doubted *bool) op.Result {
		if o.Code() == op.CodeFinish && l.LoseFinish.Swap(false) {
			return op.Fail(op.Unavailable("the group has no leader"))
		}
		if after, copied := l.copyAfter(); copied && doubted != nil {
			*doubted = true // as after an attempt without an answer
			go func() {
				time.Sleep(after)
				do(context.Background(), o, nil)
			}()
		}
		return do(ctx, o, doubted)
	}
}
