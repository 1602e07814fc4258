package requests

import (
	"fmt"
	"sync"

	"github.com/ringraft/ringraft/integration/testkit/cachevalue"
)

// ballastSize is the bytes of each key that fills a cache. These keys are the oldest, so the number of evictions gives their bytes.
const ballastSize = 8000

var noise = sync.OnceValue(func() string { return string(cachevalue.Noise(1, 8*mib)) })

// ballast keeps a cache full. Its keys do not shrink with compression, and Redis does not have them.
type ballast struct {
	written int // keys
}

// topUp fills the cache if the cluster has that feature, and returns its state.
func (r *rig) topUp() (c census, err error) {
	for range 10 {
		c, err = r.settle()
		free := c.capacity() - c.bytes()
		if err != nil || !r.has(fullCache) || free <= c.capacity()/100 {
			return c, err
		}
		commands := []command{selection(ballastDatabase)}
		for range free/ballastSize + 1 {
			r.ballast.written++
			start := r.ballast.written * 8191 % (len(noise()) - ballastSize)
			commands = append(commands, command{"SET", fmt.Sprint("ballast:", r.ballast.written), noise()[start : start+ballastSize]})
		}
		if _, err := r.ours.must(append(commands, selection(r.database()))...); err != nil {
			return c, fmt.Errorf("filling the cache: %w", err)
		}
	}
	return c, fmt.Errorf("the cache does not fill: it has %d of %d MiB", c.bytes()/mib, c.capacity()/mib)
}

// checkEviction is property 3. The automatic limit of a cache moves in steps of about 1 %, so two such steps count as nothing.
func (tr trial) checkEviction(o outcome) error {
	evicted := o.after.evictedSince(o.before) * ballastSize
	stored := max(0, o.after.bytes()-o.before.bytes()+evicted)
	if tr.sample.mayWrite() && !o.wasRefused {
		stored = max(stored, o.sentBytes) + tr.copiedBytes(o.shape)
	}
	allowed := tr.storedCopies()*stored*5/4 + o.before.capacity()/50
	if evicted > allowed {
		return fmt.Errorf("it evicts %.1f of %d MiB, and stores %.1f", float64(evicted)/mib, o.before.capacity()/mib, float64(stored)/mib)
	}
	return nil
}
