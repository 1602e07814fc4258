package migrate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/ringraft/ringraft/cmd/ringraft/internal/redistext"
)

// A disposable import need not be able to resume. So it sends commands as plain pipelines, without the transactions of the journal, and
// over several connections. All commands on a key use the same connection, which keeps their order. After any failure, the import starts
// again with the journal. See docs/decisions/0110-transfers.md.

const (
	// pipeCount is the number of connections. The first one has the commands on several keys, and all others on those keys.
	pipeCount = 4
	// A pipe writes when pipeBytes have gathered, and has up to pipeChunks such chunks without replies.
	pipeBytes  = 256 << 10
	pipeChunks = 2
	// largestPipedBatch is in bytes. A pipe would copy a larger batch.
	largestPipedBatch = 4 * batchBytes
)

// errPipeFailed means that the cluster has only some of the commands.
var errPipeFailed = errors.New("the quick replay has failed")

// reach says which keys a write command uses.
type reach int

const (
	notPiped reach = iota // it may block, use keys that it does not name, or be no write
	firstArgument
	allArguments
	anyArgument
)

// router chooses the pipe of each command. It must see all commands first.
type router struct {
	reaches map[string]reach
	linked  keyFilter // by commands on several keys
}

// newRouter asks the cluster for the traits of its commands.
func newRouter(ctx context.Context, l *link) (*router, error) {
	rows, err := redis.Values(l.do(ctx, 0, "COMMAND"))
	if err != nil {
		return nil, err
	}
	r := &router{reaches: map[string]reach{}}
	for _, row := range rows {
		var name string
		var flags []string
		var first, last int
		fields, _ := row.([]any) // otherwise Scan fails
		if _, err := redis.Scan(fields, &name, nil, &flags, &first, &last); err != nil {
			return nil, fmt.Errorf("reading the reply to COMMAND: %w", err)
		}
		name = strings.ToUpper(name)
		r.reaches[name] = reachOf(name, flags, first, last)
	}
	return r, nil
}

func reachOf(name string, flags []string, firstKey, lastKey int) reach {
	switch {
	case name == "XGROUP": // only its subcommands have flags
		return anyArgument
	case !slices.Contains(flags, "write") || slices.Contains(flags, "blocking") || usesUnnamedKeys(name):
		return notPiped
	case slices.Contains(flags, "movablekeys") || firstKey != 1:
		return anyArgument
	case lastKey == 1:
		return firstArgument
	}
	return allArguments
}

func (r *router) usesOneKey(c command) bool {
	reach := r.reaches[c.name()]
	return reach == firstArgument && len(c.args) >= 2 || reach == allArguments && len(c.args) == 2
}

func (r *router) add(c command) {
	if !r.usesOneKey(c) {
		r.linked.add(c.args[1:])
	}
}

func (r *router) takes(b batch) bool {
	isRefused := func(c command) bool { return r.reaches[c.name()] == notPiped }
	return b.bytes <= largestPipedBatch && !slices.ContainsFunc(b.commands, isRefused)
}

func (r *router) pipeOf(c command) int {
	if !r.usesOneKey(c) || r.linked.has(c.args[1]) {
		return 0
	}
	return 1 + int(hashOfName(c.args[1])%(pipeCount-1))
}

// pipes replays commands. Only one goroutine may use it.
type pipes struct {
	journal *journal
	router  *router
	all     []*pipe
}

func openPipes(ctx context.Context, j *journal, r *router) (*pipes, error) {
	p := &pipes{journal: j, router: r}
	for range pipeCount {
		_, socket, err := j.cluster.connect(ctx)
		if err != nil {
			p.close()
			return nil, err
		}
		p.all = append(p.all, newPipe(ctx, socket))
	}
	return p, nil
}

// replay may return before the commands have run. A batch that no pipe takes runs under the journal, after all earlier ones.
func (p *pipes) replay(ctx context.Context, b batch) error {
	j := p.journal
	if !p.router.takes(b) {
		if err := p.drain(); err != nil {
			return err
		}
		return j.replay(ctx, b)
	}
	now := j.cluster.now()
	for _, c := range b.commands {
		to := p.all[p.router.pipeOf(c)]
		if err := j.holdCommand(&c, now); err != nil {
			return fmt.Errorf("%v: %w", c, err)
		}
		if err := to.add(c); err != nil {
			return err
		}
	}
	return nil
}

// drain returns when all commands have run.
func (p *pipes) drain() (err error) {
	for _, one := range p.all {
		err = cmp.Or(err, one.send())
	}
	for _, one := range p.all {
		err = cmp.Or(err, one.await(0))
	}
	return err
}

// close waits for the replies to what was sent, so no command runs later.
func (p *pipes) close() {
	for _, one := range p.all {
		one.close()
	}
}

// pipe is a connection with a goroutine that writes chunks of commands, and one that reads their replies.
type pipe struct {
	socket  net.Conn
	release func() bool // the socket from the context

	db       int // that is selected behind the chunk
	chunk    chunk
	inFlight int // chunks

	unwritten, unanswered, answered chan chunk
}

type chunk struct {
	text     []byte
	commands int
	err      error
}

func newPipe(ctx context.Context, socket net.Conn) *pipe {
	p := &pipe{
		socket:     socket,
		release:    context.AfterFunc(ctx, func() { socket.Close() }),
		unwritten:  make(chan chunk, pipeChunks),
		unanswered: make(chan chunk, pipeChunks),
		answered:   make(chan chunk, pipeChunks),
	}
	go p.write()
	go p.read()
	return p
}

func (p *pipe) add(c command) error {
	if c.db != p.db {
		p.db = c.db
		p.chunk.add(newCommand(c.db, "SELECT", c.db))
	}
	p.chunk.add(c)
	if len(p.chunk.text) < pipeBytes {
		return nil
	}
	return p.send()
}

func (k *chunk) add(c command) {
	k.text = redistext.AppendCommand(k.text, c.args...)
	k.commands++
}

func (p *pipe) send() error {
	if p.chunk.commands == 0 {
		return nil
	}
	if err := p.await(pipeChunks - 1); err != nil {
		return err
	}
	p.unwritten <- p.chunk
	p.inFlight++
	p.chunk = chunk{text: make([]byte, 0, pipeBytes+pipeBytes/8)}
	return nil
}

// await returns when at most so many chunks lack their replies.
func (p *pipe) await(most int) (err error) {
	for ; p.inFlight > most; p.inFlight-- {
		done := <-p.answered
		err = cmp.Or(err, done.err)
	}
	if err != nil {
		return fmt.Errorf("%w: %w", errPipeFailed, err)
	}
	return nil
}

func (p *pipe) close() {
	_ = p.await(0) // drain reports it
	close(p.unwritten)
	<-p.answered // both goroutines have ended
	p.release()
	_ = p.socket.Close()
}

func (p *pipe) write() {
	defer close(p.unanswered)
	for k := range p.unwritten {
		p.unanswered <- k // the node may reply before it has read all
		_ = p.socket.SetWriteDeadline(time.Now().Add(patience))
		if _, err := p.socket.Write(k.text); err != nil {
			_ = p.socket.Close() // so the reader fails
		}
	}
}

func (p *pipe) read() {
	defer close(p.answered)
	replies := redis.NewConn(replySocket{p.socket}, 0, 0)
	for k := range p.unanswered {
		_ = p.socket.SetReadDeadline(time.Now().Add(patience)) // a closed socket fails below
		for range k.commands {
			_, err := replies.Receive()
			k.err = cmp.Or(k.err, err)
		}
		p.answered <- k
	}
}

// replySocket keeps its read deadline, which redigo would remove before each reply.
type replySocket struct{ net.Conn }

func (replySocket) SetReadDeadline(time.Time) error { return nil }
