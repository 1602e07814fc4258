package migrate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/sys/reuse"
	"github.com/ringraft/ringraft/internal/sys/tasks"
)

const (
	dialTimeout = 5 * time.Second
	// patience is how long a server may be silent, or away.
	patience   = 2 * time.Minute
	retryPause = 200 * time.Millisecond
)

// command is a Redis command in a database.
type command struct {
	db   int
	args [][]byte // the first is the name, in upper case
	end  int64    // the offset behind it, if it is from a file or a stream
	// continues says that it is in one transaction with the command before.
	continues bool
}

func newCommand(db int, args ...any) command {
	c := command{db: db, args: make([][]byte, len(args))}
	for i, arg := range args {
		switch arg := arg.(type) {
		case []byte:
			c.args[i] = arg
		case string:
			c.args[i] = []byte(arg)
		default:
			c.args[i] = fmt.Append(nil, arg)
		}
	}
	return c
}

func (c command) name() string { return string(c.args[0]) }

func (c command) size() (bytes int) {
	for _, arg := range c.args {
		bytes += len(arg) + 24
	}
	return bytes
}

func (c command) String() string {
	text := fmt.Sprintf("%.32s", c.args[0])
	if len(c.args) > 1 {
		text += fmt.Sprintf(" %.200q in database %d", c.args[1], c.db)
	}
	if c.end > 0 {
		text += fmt.Sprint(" before offset ", c.end)
	}
	return text
}

// withSelects puts SELECT before the first command, and wherever the database changes.
func withSelects(commands []command) (all []command) {
	for i, c := range commands {
		if i == 0 || c.db != commands[i-1].db {
			all = append(all, newCommand(c.db, "SELECT", c.db))
		}
		all = append(all, c)
	}
	return all
}

// exchange sends commands, and returns their replies. An error reply is among them, unless it is temporary.
func exchange(conn redis.Conn, commands ...command) ([]any, error) {
	var args []any
	for _, c := range commands {
		args = reuse.Empty(args)
		for _, arg := range c.args[1:] {
			args = append(args, arg)
		}
		if err := conn.Send(c.name(), args...); err != nil {
			return nil, err
		}
	}
	replies, err := redis.Values(conn.Do(""))
	for _, reply := range replies {
		if refusal, ok := reply.(redis.Error); ok && temporary(refusal) {
			return nil, refusal
		}
	}
	return replies, err
}

// firstRefusal returns the first error among the replies to commands, or nil.
func firstRefusal(commands []command, replies []any) error {
	for i, reply := range replies {
		if refusal, ok := reply.(redis.Error); ok {
			return fmt.Errorf("%v: %w", commands[i], refusal)
		}
	}
	return nil
}

// temporary reports whether another try may succeed.
func temporary(err error) bool {
	if refusal, ok := errors.AsType[redis.Error](err); ok {
		kind, _, _ := strings.Cut(string(refusal), " ")
		return slices.Contains([]string{"TRYAGAIN", "CLUSTERDOWN", "UNKNOWN", "LOADING", "BUSY", "NOMASTERLINK", "MASTERDOWN"}, kind)
	}
	return errors.As(err, new(*net.OpError)) || errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) ||
		errors.Is(err, op.ErrUnavailable) || errors.Is(err, op.ErrUnknownOutcome)
}

// retry calls try until its error is not temporary, or patience has passed.
func retry(ctx context.Context, try func() error) error {
	for begun := time.Now(); ; {
		err := try()
		if !temporary(err) || time.Since(begun) > patience {
			return err
		}
		if !tasks.Pause(ctx, retryPause) {
			return context.Cause(ctx)
		}
	}
}

// link is a connection that is made again when it breaks. Only one goroutine may use it.
type link struct {
	dial func(context.Context) (redis.Conn, error)
	conn redis.Conn
}

func (l *link) close() {
	if l.conn != nil {
		_ = l.conn.Close() // nothing waits to be sent
		l.conn = nil
	}
}

// use calls work, and again with a new connection after a temporary error.
func (l *link) use(ctx context.Context, work func(redis.Conn) error) error {
	return retry(ctx, func() (err error) {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if l.conn == nil {
			if l.conn, err = l.dial(ctx); err != nil {
				return err
			}
		}
		conn := l.conn
		defer context.AfterFunc(ctx, func() { conn.Close() })()
		if err = work(conn); err != nil || ctx.Err() != nil {
			l.close()
		}
		return err
	})
}

// ask runs commands that may be repeated. Error replies are among the replies.
func (l *link) ask(ctx context.Context, commands ...command) (replies []any, err error) {
	if len(commands) == 0 {
		return nil, nil
	}
	all := withSelects(commands)
	err = l.use(ctx, func(conn redis.Conn) (err error) {
		replies, err = exchange(conn, all...)
		return err
	})
	wanted := replies[:0] // not overwritten: a filter in place
	for i, reply := range replies {
		if all[i].name() != "SELECT" {
			wanted = append(wanted, reply)
		} else if refusal, ok := reply.(redis.Error); ok && all[i].db != 0 {
			return nil, fmt.Errorf("SELECT %d: %w", all[i].db, refusal)
		}
	}
	return wanted, err
}

// doAll is ask for commands that must all succeed.
func (l *link) doAll(ctx context.Context, commands ...command) ([]any, error) {
	replies, err := l.ask(ctx, commands...)
	return replies, cmp.Or(err, firstRefusal(commands, replies))
}

func (l *link) do(ctx context.Context, db int, args ...any) (any, error) {
	replies, err := l.doAll(ctx, newCommand(db, args...))
	if err != nil {
		return nil, err
	}
	return replies[0], nil
}
