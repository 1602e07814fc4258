package lua

import (
	"errors"
	"fmt"
	"math"

	"github.com/ringraft/ringraft/internal/sys/reuse"
)

// The errors of a run that has reached a limit.
var (
	ErrSteps  = errors.New("the script takes too many steps")
	ErrMemory = errors.New("the script needs too much memory")
)

// The work that counts as one step.
const (
	copiedPerStep  = 256 // bytes that are allocated, copied or compared
	scannedPerStep = 32  // bytes that are read one by one
	movedPerStep   = 64  // values that are moved or skipped
	visitedPerStep = 8   // values that are examined
)

const (
	// pollSteps is the number of steps between two calls of Supervisor.Poll.
	pollSteps = 1024
	// Each run begins with a stack of these sizes, so that its memory does not depend on earlier runs.
	initialStack  = 128
	initialFrames = 16
)

// Supervisor shares processors and memory between runs.
type Supervisor interface {
	// Poll is called every few microseconds, and may wait. An error ends the run.
	Poll() error
	// Reserve sets the memory of the run, in bytes. After an error, the earlier reservation stays.
	Reserve(bytes int) error
}

// Limits bound a run.
type Limits struct {
	Lender     Lender // may be nil
	Steps      int
	Memory     int // live bytes
	Supervisor Supervisor
}

// State runs programs, one after another. It is not safe for concurrent use.
type State struct {
	globals      *Table
	stringMeta   *Table
	sealedSerial uint32 // of the last permanent object

	stack  []Value
	top    int        // the end of a builtin's values, or of a list whose length only the run knows
	frames []frame    // the first one is the host's
	open   []*upvalue // those that point into the stack, by their index
	nested int        // calls that use Go's stack

	limits Limits
	fuel   int // steps until the next poll
	steps  int // steps that remain after those
	heap   heap
	serial uint32

	recycler recycler
}

// unsupervised allows everything.
type unsupervised struct{}

func (unsupervised) Poll() error       { return nil }
func (unsupervised) Reserve(int) error { return nil }

// NewState returns a state whose globals and string metatable are filled by setup, with [Constant] for strings. Both are sealed afterwards,
// with all that they refer to. So no run can leave anything to the next.
func NewState(setup func(s *State, globals, stringMeta *Table)) *State {
	s := &State{}
	s.clear()
	s.begin(Limits{Steps: math.MaxInt32, Memory: math.MaxInt32, Supervisor: unsupervised{}})
	s.recycler.stop() // these objects outlive runs
	s.globals = s.NewTable(0, 0)
	s.stringMeta = s.NewTable(0, 1)
	setup(s, s.globals, s.stringMeta)
	seal := census{state: s, mark: permanent}
	seal.visitAll(s.globals.Value(), s.stringMeta.Value())
	s.sealedSerial = s.serial
	s.clear()
	return s
}

// Variable returns the place of a global that setup has set. The host may change it, although the globals are sealed. It must also push the
// value, so that its memory counts.
func (s *State) Variable(name string) *Value { return s.globals.find(Constant(name)) }

// Run calls host, which may use the state. It returns an [*Error] if Lua raised one that nothing caught. Any other error has ended the run.
// The host may keep Go strings afterwards, but no [Value].
func (s *State) Run(limits Limits, host func()) (err error) {
	defer func() {
		switch cause := recover().(type) {
		case nil:
		case *Error:
			s.recycler.stop() // the error has a value
			err = cause
		case abort:
			err = cause.err
		default:
			err = fmt.Errorf("the script broke the machine: %v", cause)
		}
		s.clear()
	}()
	s.begin(limits)
	host()
	return nil
}

func (s *State) begin(limits Limits) {
	s.limits = limits
	s.fuel = min(limits.Steps, pollSteps)
	s.steps = limits.Steps - s.fuel
	s.heap = heap{nextCensus: min(firstCensus, limits.Memory)}
	s.serial = s.sealedSerial
}

// clear drops all values of a run.
func (s *State) clear() {
	if len(s.stack) != initialStack || cap(s.frames) != initialFrames {
		s.stack = make([]Value, initialStack)
		s.frames = make([]frame, initialFrames)
		s.open = nil
	}
	clear(s.stack)
	clear(s.frames[:initialFrames])
	clear(s.open)
	s.frames = s.frames[:1]
	s.open = reuse.Empty(s.open)
	s.top = 0
	s.nested = 0
	s.limits = Limits{}
	s.recycler.reset()
}

func (s *State) nextSerial() uint32 {
	s.serial++
	return s.serial
}

// RaiseSteps lets the present run have more steps.
func (s *State) RaiseSteps(steps int) { s.steps += steps }

// Work counts steps, and ends the run if there are too many.
func (s *State) Work(steps int) {
	s.fuel -= steps
	if s.fuel < 0 {
		s.refuel()
	}
}

// Scan counts the steps for reading bytes one by one.
func (s *State) Scan(bytes int) { s.Work(bytes / scannedPerStep) }

func (s *State) refuel() {
	if err := s.limits.Supervisor.Poll(); err != nil {
		s.Abort(err)
	}
	left := s.steps + s.fuel
	if left < 0 {
		s.Abort(ErrSteps)
	}
	s.fuel = min(left, pollSteps)
	s.steps = left - s.fuel
}
