package relay

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"sync"
	"time"

	"github.com/ringraft/ringraft/client"
)

// stream writes events to the standard input of a program that goes on running, as lines of JSON. The program writes the id of each event that it
// has handled, on a line. If it ends, it is started again for the next event.
type stream struct {
	outbox string
	args   []string
	errs   io.Writer

	mu      sync.Mutex
	program *program // nil: none runs
}

// program is a run of the command.
type program struct {
	in    io.WriteCloser
	stop  context.CancelFunc // closes in, and kills the program after endTime
	ended chan struct{}      // closed when it has ended, with err
	err   error

	writing sync.Mutex // of whoever writes to in

	mu    sync.Mutex
	waits map[string]chan struct{}
}

// NewStream returns the target that writes events to a program. errs gets its standard error.
func NewStream(outbox string, args []string, errs io.Writer) Target {
	return &stream{outbox: outbox, args: args, errs: errs}
}

func (s *stream) Send(ctx context.Context, e client.OutboxEvent) error {
	p, err := s.running()
	if err != nil {
		return err
	}
	handled := make(chan struct{})
	p.mu.Lock()
	p.waits[e.ID] = handled
	p.mu.Unlock()
	defer p.forget(e.ID)
	if err := p.write(ctx, Line(s.outbox, e)); err != nil {
		return fmt.Errorf("event %s: %s: %w", e.ID, s.args[0], p.whyClosed(ctx, err))
	}
	select {
	case <-handled:
	case <-p.ended: // perhaps right after its answer
	case <-ctx.Done():
		return ctx.Err()
	}
	select {
	case <-handled:
		return nil
	default:
		return fmt.Errorf("event %s: %s has ended without an answer: %w", e.ID, s.args[0], p.err)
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
	cmd := exec.CommandContext(ctx, s.args[0], s.args[1:]...)
	p := &program{stop: stop, ended: make(chan struct{}), waits: map[string]chan struct{}{}}
	cmd.Stdout, cmd.Stderr, cmd.WaitDelay = &answers{program: p}, s.errs, endTime
	var err error
	if p.in, err = cmd.StdinPipe(); err == nil {
		cmd.Cancel = p.in.Close
		err = cmd.Start()
	}
	if err != nil {
		stop()
		return nil, fmt.Errorf("running %s: %w", s.args[0], err)
	}
	s.program = p
	go func() {
		p.err = cmp.Or(cmd.Wait(), errors.New("exit status 0"))
		_, _ = io.WriteString(cmd.Stdout, "\n") // ends the last line
		close(p.ended)
	}()
	return p, nil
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
			a.line = a.line[:0]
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
