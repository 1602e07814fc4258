package wire

import (
	"bytes"
	"fmt"
	"strconv"

	"github.com/ringraft/ringraft/internal/stream"
	"github.com/ringraft/ringraft/op"
)

// The parser of Redis commands. It checks each length before it takes memory for it.

const (
	// maxArgs is the maximum number of arguments of a command, with its name: a million pairs, and options.
	maxArgs = 1<<21 + 16
	// MaxArg is the maximum size of an argument, in bytes. That of RESTORE has a whole collection.
	MaxArg = 64 << 20
	// MaxRequest is the maximum size of all arguments together, in bytes. Each one also counts
	// argCost for its memory.
	MaxRequest = 8 * op.MaxValueLimit
	ArgCost    = 24
	// maxInline is the maximum length of a command that a person types on one line, in bytes.
	maxInline = 8 << 10
	// maxHead is the maximum length of a line with a count or a length, in bytes.
	maxHead = 32
)

// breach is an error in the client's use of the protocol, with the text of Redis. The connection
// must end after it.
func breach(format string, args ...any) error {
	return Error("ERR Protocol error: " + fmt.Sprintf(format, args...))
}

// Reader reads commands from a stream.
type Reader struct {
	stream.Reader
	Size int // size of the present command's arguments, with their cost
}

// Wait waits for the first bytes of the next command. It returns errors of the stream.
func (r *Reader) Wait() error {
	r.Begin()
	_, err := r.Peek(1)
	return err
}

// Next returns the arguments of the next command, at least one. Their memory is not reused. The
// error is a failure, or one of the stream.
func (r *Reader) Next() ([][]byte, error) {
	args, size := ParseCommand(r.Unread())
	if size > 0 {
		r.Accept(args, size)
		return args, nil
	}
	for {
		r.Begin()
		r.Keep()
		r.Size = 0
		first, err := r.Peek(1)
		if err != nil {
			return nil, err
		}
		if first[0] == '*' {
			args, err = r.array()
		} else {
			args, err = r.inline()
		}
		if err != nil || len(args) > 0 {
			return args, err
		}
	}
}

// Accept is Next for a command that ParseCommand has found at the beginning of the unread bytes.
func (r *Reader) Accept(args [][]byte, size int) {
	r.Begin()
	r.Keep()
	r.Skip(size)
	r.Size = len(args) * ArgCost
	for _, arg := range args {
		r.Size += len(arg)
	}
}

// array reads a command in the form that programs send: an array of bulk strings.
func (r *Reader) array() ([][]byte, error) {
	count, err := r.number("too big mbulk count string", "invalid multibulk length", maxArgs)
	if err != nil || count <= 0 {
		return nil, err
	}
	args := make([][]byte, 0, min(count, 16)) // it grows as arguments arrive
	for range count {
		arg, err := r.bulk()
		if err != nil {
			return nil, err
		}
		args = append(args, arg)
	}
	return args, nil
}

func (r *Reader) bulk() ([]byte, error) {
	first, err := r.Peek(1)
	if err != nil {
		return nil, err
	}
	if first[0] != '$' {
		return nil, breach("expected '$', got '%s'", printable(first[0]))
	}
	n, err := r.number("too big bulk count string", "invalid bulk length", MaxArg)
	if err != nil {
		return nil, err
	}
	r.Size += n + ArgCost
	switch {
	case n < 0:
		return nil, breach("invalid bulk length")
	case r.Size > MaxRequest:
		return nil, breach("invalid bulk length: the limit is %d bytes for a command", MaxRequest)
	}
	b, err := r.Take(n + 2)
	if err != nil {
		return nil, err
	}
	if b[n] != '\r' || b[n+1] != '\n' {
		return nil, breach("expected CRLF after a bulk of %d bytes", n)
	}
	return b[:n:n], nil
}

// number reads a line with one byte and a number of at most limit. Otherwise the error is tooLong
// or wrong. The caller must check for negative numbers.
func (r *Reader) number(tooLong, wrong string, limit int) (int, error) {
	b, err := r.line(maxHead, tooLong)
	if err != nil {
		return 0, err
	}
	n, err := strconv.Atoi(string(b[1:]))
	switch {
	case err != nil:
		return 0, breach("%s", wrong)
	case n > limit:
		return 0, breach("%s: the limit is %d", wrong, limit)
	}
	return n, nil
}

// line reads a line and returns it without its end. The end is a line feed, with or without a
// carriage return.
func (r *Reader) line(limit int, tooLong string) ([]byte, error) {
	for {
		b := r.Unread()
		if n := bytes.IndexByte(b[:min(len(b), limit)], '\n'); n >= 0 {
			r.Skip(n + 1)
			return bytes.TrimSuffix(b[:n:n], []byte("\r")), nil
		}
		if len(b) >= limit {
			return nil, breach("%s", tooLong)
		}
		if err := r.More(); err != nil {
			return nil, err
		}
	}
}

// inline reads a command that a person has typed.
func (r *Reader) inline() ([][]byte, error) {
	line, err := r.line(maxInline, "too big inline request: the limit is 8 KiB")
	if err != nil {
		return nil, err
	}
	args, ok := splitArgs(line)
	if !ok {
		return nil, breach("unbalanced quotes in request")
	}
	return args, nil
}

func printable(b byte) string {
	if b < ' ' || b > '~' {
		return fmt.Sprintf("\\x%02x", b)
	}
	return string(rune(b))
}
