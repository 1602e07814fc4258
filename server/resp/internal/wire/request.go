package wire

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"strconv"

	"github.com/ringraft/ringraft/internal/memory/budget"
	"github.com/ringraft/ringraft/internal/net/stream"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/redis/quoted"
)

// The parser of Redis commands. It checks each length before it takes memory for it.

const (
	// maxArgs is the maximum number of arguments of a command, with its name: a million pairs, and options.
	maxArgs = 1<<21 + 16
	// MaxDeletes is the maximum size of a DEL or UNLINK in bytes, and of those in a transaction. It is the query buffer of Redis.
	MaxDeletes = 1 << 30
	// MaxArg is the maximum size of an argument, in bytes. That of RESTORE has dumpOverhead more, for the longest string.
	MaxArg       = op.MaxLongString
	dumpOverhead = 64
	// MaxRequest is the maximum size of all arguments together, in bytes. Each one also counts
	// ArgCost for its memory. Long values have MaxLongValues instead.
	MaxRequest = 8 * op.MaxValueLimit
	ArgCost    = 24
	// MaxLongValues is the maximum size of all long values in a command, a transaction or a reply, in bytes.
	MaxLongValues = 1 << 30
	// maxInline is the maximum length of a command that a person types on one line, in bytes.
	maxInline = 64 << 10
	// maxHead is the maximum length of a line with a count or a length, in bytes.
	maxHead = 32
	// compactBytes is the size of a request beyond which its arguments are copied out of the stream's blocks. An argument keeps its whole
	// block, so the request could otherwise take twice the memory that it is charged for.
	compactBytes = 512 << 10
)

// IsLong reports whether a value of n bytes fits into no message between nodes. The node's free memory limits such values.
func IsLong(n int) bool { return n > op.MaxValueLimit }

// ErrLongArgument ends a connection like a breach. Its client may still be sending the argument.
var ErrLongArgument = breach("invalid bulk length: the limit is %d", MaxArg)

// breach is an error in the client's use of the protocol, with the text of Redis. The connection
// must end after it.
func breach(format string, args ...any) error {
	return Error("ERR Protocol error: " + fmt.Sprintf(format, args...))
}

// Reader reads commands from a stream.
type Reader struct {
	stream.Reader
	Size int // size of the present command's arguments, with their cost
	// Queued is the size of the earlier commands of the same request, in bytes. The caller sets it.
	Queued int
	// Uploads are arguments that Next has left in files. The caller must load or release them.
	Uploads []Upload

	arrived   [][]byte // see Arrived
	announced int

	long     int   // the part of Size in long values
	shortage error // of memory for an argument
}

// HasLongValues reports whether the present command has one.
func (r *Reader) HasLongValues() bool { return r.long > 0 }

// Wait waits for the first bytes of the next command. It returns errors of the stream.
func (r *Reader) Wait() error {
	r.Begin()
	_, err := r.Peek(1)
	return err
}

// Next returns the arguments of the next command, at least one. Their memory is not reused. The
// error is a failure, or one of the stream. After a budget.Shortage, the command is skipped, and the next one can be read.
func (r *Reader) Next() ([][]byte, error) {
	compacts := r.Queued > compactBytes
	if !compacts {
		args, size := ParseCommand(r.Unread())
		if size > 0 {
			r.Accept(args, size)
			return args, nil
		}
	}
	for {
		r.Begin()
		if !compacts {
			r.Keep()
		}
		r.Size = 0
		r.long = 0
		r.shortage = nil
		first, err := r.Peek(1)
		if err != nil {
			return nil, err
		}
		var args [][]byte
		if first[0] == '*' {
			args, err = r.array()
		} else {
			r.Keep()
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
	r.long = 0
	r.Size = len(args) * ArgCost
	for _, arg := range args {
		r.Size += len(arg)
	}
}

// array reads a command in the form that programs send: an array of bulk strings.
func (r *Reader) array() ([][]byte, error) {
	count, err := r.number("too big mbulk count string", "invalid multibulk length", MaxDeletes/ArgCost)
	if err != nil || count <= 0 {
		return nil, err
	}
	args := make([][]byte, 0, min(count, 16)) // it grows as arguments arrive
	earlier := len(r.Uploads)
	defer r.forgetArrived()
	for range count {
		r.arrived = args
		r.announced = 0
		arg, err := r.bulk(args)
		if err != nil {
			return nil, err
		}
		args = append(args, arg)
		if count > maxArgs && !isDelete(args[0]) {
			return nil, breach("invalid multibulk length: the limit is %d", maxArgs)
		}
		if r.shortage != nil {
			clear(args[1:])
			args = args[:1]
		}
	}
	if r.shortage != nil {
		return nil, r.shortage
	}
	for i := earlier; i < len(r.Uploads); i++ {
		r.Uploads[i].command = args
	}
	return args, nil
}

// bulk reads the argument that follows others.
func (r *Reader) bulk(others [][]byte) ([]byte, error) {
	first, err := r.Peek(1)
	if err != nil {
		return nil, err
	}
	if first[0] != '$' {
		return nil, breach("expected '$', got '%s'", printable(first[0]))
	}
	n, err := r.number("too big bulk count string", "invalid bulk length", math.MaxInt)
	switch {
	case err != nil:
		return nil, err
	case n < 0:
		return nil, breach("invalid bulk length")
	case n > MaxArg+dumpOverhead, n > MaxArg && !isRestore(others):
		return nil, ErrLongArgument
	}
	if err := r.count(n); err != nil {
		return nil, err
	}
	if r.shortage != nil {
		return nil, r.Discard(n + 2)
	}
	b, err := r.take(n, len(others))
	if err != nil {
		return nil, r.noteShortage(err)
	}
	end := len(b) - 2
	if b[end] != '\r' || b[end+1] != '\n' {
		return nil, breach("expected CRLF after a bulk of %d bytes", n)
	}
	return b[:end:end], nil
}

func isRestore(args [][]byte) bool {
	return len(args) > 0 && (bytes.EqualFold(args[0], []byte("restore")) || bytes.EqualFold(args[0], []byte("restore-asking")))
}

// isDelete reports whether a command only deletes the keys that it names.
func isDelete(name []byte) bool {
	return bytes.EqualFold(name, []byte("del")) || bytes.EqualFold(name, []byte("unlink"))
}

// count adds an argument of n bytes to the size of the command.
func (r *Reader) count(n int) error {
	before := r.Size
	r.Size += n + ArgCost
	if IsLong(n) {
		r.long += n
	}
	switch {
	case r.Size-r.long > MaxDeletes:
		return breach("invalid bulk length: the limit is %d bytes for DEL and UNLINK", MaxDeletes)
	case r.Size-r.long > MaxRequest && !isDelete(r.arrived[0]):
		return breach("invalid bulk length: the limit is %d bytes for a command", MaxRequest)
	case r.long > MaxLongValues:
		return breach("invalid bulk length: the limit is %d bytes for the long values of a command", MaxLongValues)
	case r.shortage == nil && n <= stream.BlockSize && r.Size/budget.Allowance > before/budget.Allowance:
		return r.noteShortage(r.Await(r.purposeOfArguments(), 2*budget.Allowance)) // Take reserves only for longer arguments
	}
	return nil
}

// purposeOfArguments is for a command that has not arrived in full. A delete must work on a full node.
func (r *Reader) purposeOfArguments() budget.Purpose {
	if len(r.arrived) > 0 && isDelete(r.arrived[0]) {
		return budget.Changing
	}
	return budget.Computing
}

// noteShortage lets the rest of the command be skipped. It returns other errors.
func (r *Reader) noteShortage(err error) error {
	if _, isShortage := errors.AsType[*budget.Shortage](err); !isShortage {
		return err
	}
	r.shortage = err
	r.Abandon()
	return nil
}

// number reads a line with one byte and a number of at most limit. Otherwise the error is tooLong
// or wrong. The caller must check for negative numbers.
func (r *Reader) number(tooLong, wrong string, limit int) (int, error) {
	b, err := r.line(tooLong)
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

// line reads a short line and returns it without its end. The end is a line feed, with or without a
// carriage return.
func (r *Reader) line(tooLong string) ([]byte, error) {
	for {
		b := r.Unread()
		if n := bytes.IndexByte(b[:min(len(b), maxHead)], '\n'); n >= 0 {
			r.Skip(n + 1)
			return bytes.TrimSuffix(b[:n:n], []byte("\r")), nil
		}
		if len(b) >= maxHead {
			return nil, breach("%s", tooLong)
		}
		if err := r.More(); err != nil {
			return nil, err
		}
	}
}

// inline reads a command that a person has typed.
func (r *Reader) inline() ([][]byte, error) {
	line, err := r.longLine()
	if err != nil {
		return nil, err
	}
	args, err := quoted.Split[[]byte](string(line))
	if err != nil {
		return nil, breach("unbalanced quotes in request")
	}
	return args, nil
}

// longLine reads a line that may be longer than a block. It returns it without its line feed.
func (r *Reader) longLine() (line []byte, err error) {
	for {
		part, _, ended := bytes.Cut(r.Unread(), []byte("\n"))
		if len(line)+len(part) >= maxInline {
			return nil, breach("too big inline request: the limit is 64 KiB")
		}
		line = append(line, part...)
		r.Skip(len(part))
		if ended {
			r.Skip(1)
			return line, nil
		}
		r.Hold(len(part))
		if err := r.More(); err != nil {
			return nil, err
		}
	}
}

func printable(b byte) string {
	if b < ' ' || b > '~' {
		return fmt.Sprintf("\\x%02x", b)
	}
	return string(rune(b))
}
