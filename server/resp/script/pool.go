package script

import (
	"context"
	"fmt"
	"runtime"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// maxRunning is how many scripts of a pool run at a time. Most of them wait for their reads.
	maxRunning = 512
	// maxTogether limits the memory of all running scripts, in bytes, without a call of Share.
	maxTogether = 256 << 20
)

// Host executes the commands of a script.
type Host interface {
	// Call returns the answer to a command, in version 2 or 3 of the Redis protocol. An error ends
	// the run.
	Call(args [][]byte, proto int) (answer []byte, err error)
	// Permits reports whether the user may use a command. It fails if the command is not valid.
	Permits(args [][]byte) (bool, error)
	// Adopt reports whether the host counts a string of so many bytes that passes between it and the script.
	Adopt(length int) bool

	// Missing returns how many bytes of elements the last reply lacks. A reply can end with a list of any length, see lists.go.
	Missing() int
	// NextPart returns some of them, as whole elements.
	NextPart() ([]byte, error)
	// Lend reports whether the host counts so many more bytes of the script's memory.
	Lend(bytes int) bool
}

// Invocation has the keys and arguments of a run.
type Invocation struct {
	Keys, Args [][]byte
	Meter      Meter
	function   *registry // see functions.go; nil for a script
}

// Meter gets the time for which a script has used a processor, after each of its turns. After an error, it gets no other turn. nil allows
// everything.
type Meter func(used time.Duration) error

func (m Meter) add(used time.Duration) error {
	if m == nil {
		return nil
	}
	return m(used)
}

// Pool runs scripts. They take turns, and leave half of the processors to other work.
type Pool struct {
	running places
	turns   places
	shared  shared
	steps   int64     // of a run, at most
	memory  int64     // of a run, at most, in bytes
	idle    sync.Pool // of *sandbox: to make one takes much longer than a short script
}

// places limits how many goroutines do something at a time. Others wait in a queue.
type places chan struct{}

func (p places) take(ctx context.Context) error {
	select { // much faster than one with two channels
	case p <- struct{}{}:
		return nil
	default:
	}
	select {
	case p <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (p places) give() { <-p }

// shared is the memory of all running scripts. One of them at a time has the large share, which is enough for any script. The others
// have the rest together. A script that lacks memory waits for the large share, whose holder never waits.
type shared struct {
	large  places
	left   atomic.Int64  // bytes of the rest
	charge func(n int64) // gets the bytes that scripts take, or -n for bytes that they return
}

// take takes n bytes of the rest, or returns -n. It returns false if there are fewer.
func (s *shared) take(n int64) bool {
	left := s.left.Add(-n)
	if left < 0 && n > 0 {
		s.left.Add(n)
		return false
	}
	return true
}

// Share limits the memory of all running scripts together, in bytes. It calls charge for what they
// take and return. One script gets three quarters. Call it before the first run.
func (p *Pool) Share(memory int64, charge func(n int64)) {
	p.memory = min(maxMemory, memory/4*3)
	p.shared.large = make(places, 1)
	p.shared.left.Store(memory - p.memory)
	p.shared.charge = charge
}

// NewPool returns an empty pool.
func NewPool() *Pool {
	p := &Pool{
		running: make(places, maxRunning), turns: make(places, max(runtime.GOMAXPROCS(0)/2, 1)),
		steps: maxSteps, memory: maxMemory,
	}
	p.Share(maxTogether, func(int64) {})
	return p
}

// Compile compiles a script, once it is its turn. The error is about the script, or is that of ctx or of the meter.
func (p *Pool) Compile(ctx context.Context, text string, meter Meter) (*Script, error) {
	if err := meter.add(0); err != nil {
		return nil, err
	}
	if err := p.turns.take(ctx); err != nil {
		return nil, err
	}
	defer p.turns.give()
	defer func(began time.Time) { _ = meter.add(time.Since(began)) }(time.Now()) // it is done, and the next one is refused
	return compile(text)
}

// Run runs a script, and returns its answer. If the script raised an error, the answer is a
// [Failure], and the commands before it stay done. If Run returns an error, the run was ended or
// never started, and none of its commands may take effect.
func (p *Pool) Run(ctx context.Context, script *Script, in Invocation, host Host) (Value, error) {
	answer, raised, err := p.run(ctx, script, in, host)
	if raised != nil {
		return raised.failure(script, script.SHA), nil
	}
	return answer, err
}

// run is Run. If the script raised an error, it returns that one.
func (p *Pool) run(ctx context.Context, script *Script, in Invocation, host Host) (answer Value, raised *scriptError, err error) {
	if err := in.Meter.add(0); err != nil {
		return nil, nil, err
	}
	if err := p.running.take(ctx); err != nil {
		return nil, nil, err
	}
	defer p.running.give()
	box, ok := p.idle.Get().(*sandbox)
	if !ok {
		box = newSandbox()
	}
	answer, raised, err = box.run(ctx, p, script, in, host)
	p.idle.Put(box)
	return answer, raised, p.withLimit(err)
}

// withLimit adds the value of the limit that has ended a run.
func (p *Pool) withLimit(err error) error {
	switch err {
	case errSteps:
		return fmt.Errorf("%w: the limit is %d steps", err, p.steps)
	case errMemory:
		return fmt.Errorf("%w: the limit is %.4g MiB", err, float64(p.memory)/(1<<20))
	}
	return err
}
