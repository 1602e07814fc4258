package relay

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"sync"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/internal/sys/reuse"
)

// endTime is how long a program has to end after its input was closed.
const endTime = 5 * time.Second

// stream writes events to the standard input of a program that goes on running, as lines of JSON. The program writes the id of each event that it
// has handled, on a line. If it ends, it is started again for the next event.
type stream struct {
	local Local
	grace time.Duration // endTime, but in tests

	mu      sync.Mutex
	program *program // nil: none runs
}

// program is a run of the command.
type program struct {
	in    io.WriteCloser
	stop  context.CancelFunc // closes in, and ends the program after endTime
	ended chan struct{}      // closed when it has ended, with err
	err   error

	writing sync.Mutex // of whoever writes to in

	mu    sync.Mutex
	waits map[string]chan struct{}
}

// NewStream returns the target that writes events to a program. Output gets only its standard error.
func NewStream(l Local) Target { return &stream{local: l, grace: endTime} }

func (s *stream) Send(ctx context.Context, e client.OutboxEvent) error {
	return s.local.attempt(ctx, e, s.send)
}

func (s *stream) send(ctx context.Context, e client.OutboxEvent) error {
	p, err := s.running()
	if err != nil {
		return err
	}
	handled := make(chan struct{})
	p.mu.Lock()
	p.waits[e.ID] = handled
	p.mu.Unlock()
	defer p.forget(e.ID)
	if err := p.write(ctx, Line(s.local.Outbox, e)); err != nil {
		defer p.stop() // it may run on without its input
		return p.whyClosed(ctx, err)
	}
	select {
	case <-handled:
	case <-p.ended: // perhaps right after its answer
	case <-ctx.Done():
		if errors.Is(ctx.Err(), context.DeadlineExceeded) { // it hangs, so the next event starts it again
			p.stop()
		}
		return ctx.Err()
	}
	select {
	case <-handled:
		return nil
	default:
		return fmt.Errorf("ended without an answer: %w", p.err)
	}
}

func (s *stream) running() (*program, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.program != nil {
		select {
		case <-s.program.ended:
		default:
			return s.program, nil
		}
	}
	ctx, stop := context.WithCancel(context.Background())
	cmd := exec.Command(s.local.Args[0], s.local.Args[1:]...)
	p := &program{stop: stop, ended: make(chan struct{}), waits: map[string]chan struct{}{}}
	cmd.Stdout, cmd.Stderr, cmd.WaitDelay = &answers{program: p}, s.local.Output, outputTime
	var err error
	if p.in, err = cmd.StdinPipe(); err == nil {
		err = cmd.Start()
	}
	if err != nil {
		stop()
		return nil, err
	}
	s.program = p
	go p.watch(ctx, cmd, s.grace, s.local.End)
	return p, nil
}

// watch waits until the program has ended. When ctx ends, it closes the program's input, and calls end if that does not suffice.
func (p *program) watch(ctx context.Context, cmd *exec.Cmd, grace time.Duration, end func(*os.Process) error) {
	exited := make(chan struct{})
	var ending sync.WaitGroup
	ending.Go(func() {
		<-ctx.Done()
		_ = p.in.Close() // Wait may have closed it
		select {
		case <-exited:
		case <-time.After(grace):
			_ = end(cmd.Process) // it may have ended just now
		}
	})
	p.err = cmp.Or(ignoreLeftovers(cmd.Wait()), errors.New("exit status 0"))
	close(exited)
	p.stop()
	ending.Wait()
	_, _ = io.WriteString(cmd.Stdout, "\n") // ends the last line
	close(p.ended)
}

// answers takes the output of a program. Lines that are no ids are ignored.
type answers struct {
	program *program
	line    []byte // the start of the current one
}

// maxAnswer is more bytes than an id has.
const maxAnswer = 256

func (a *answers) Write(b []byte) (int, error) {
	for part := range bytes.Lines(b) {
		a.line = append(a.line, part[:min(len(part), maxAnswer-len(a.line))]...)
		if part[len(part)-1] == '\n' {
			if handled := a.program.forget(string(bytes.TrimSpace(a.line))); handled != nil {
				close(handled)
			}
			a.line = reuse.Empty(a.line)
		}
	}
	return len(b), nil
}

// write stops a program that does not read before ctx ends.
func (p *program) write(ctx context.Context, line []byte) error {
	p.writing.Lock()
	defer p.writing.Unlock()
	defer context.AfterFunc(ctx, p.stop)()
	_, err := p.in.Write(line)
	return err
}

// whyClosed returns how a program has ended that has taken no input. If it goes on, that is err.
func (p *program) whyClosed(ctx context.Context, err error) error {
	select {
	case <-p.ended:
		return p.err
	case <-ctx.Done():
	case <-time.After(time.Second):
	}
	return err
}

// forget ends the wait for an event. It returns the channel of that wait, or nil.
func (p *program) forget(id string) chan struct{} {
	p.mu.Lock()
	defer p.mu.Unlock()
	handled := p.waits[id]
	delete(p.waits, id)
	return handled
}

// Close stops the program, and waits until it has ended.
func (s *stream) Close() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.program == nil {
		return nil
	}
	s.program.stop()
	<-s.program.ended
	return nil
}
