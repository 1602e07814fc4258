package migrate

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"strconv"

	"github.com/ringraft/ringraft/internal/op"
)

// This file reads a stream of commands: an append-only file, or what a master sends to its replicas.

const (
	// maxCommand is how many bytes a command may have: the longest string, with its key.
	maxCommand = op.MaxLongString + 1<<20
	// maxUnit is after how many bytes a transaction is divided.
	maxUnit = 128 << 20
)

// A batch is full with batchCommands or batchBytes.
const (
	batchCommands = 2000
	batchBytes    = 1 << 20
)

const (
	shortCommand = 64 // bytes
	// argumentChunk is how many bytes are allocated for arguments at a time, at least.
	argumentChunk = 64 << 10
	// listChunk is the same for their lists, in arguments.
	listChunk = 1024
)

// batch is whole commands, and whole transactions of up to maxUnit bytes.
type batch struct {
	commands []command
	end      int64 // the offset behind them
	db       int   // that is selected there
	bytes    int
}

type commandReader struct {
	in     *bufio.Reader
	offset int64
	db     int
	open   bool     // between MULTI and EXEC
	spare  []byte   // for short arguments, which share their allocations
	lists  [][]byte // the same for the lists of arguments
}

// batch reads until the batch is full, or nothing more has arrived. It leaves out commands that change no data. The error is io.EOF if the
// input ends between two batches.
func (r *commandReader) batch() (b batch, err error) {
	b.commands = make([]command, 0, min(r.in.Buffered()/shortCommand, batchCommands))
	for continues := false; ; {
		start := r.offset
		c, err := r.command()
		if err == io.EOF && (r.open || r.offset > start) {
			err = io.ErrUnexpectedEOF
		}
		if err == io.EOF {
			return b, err
		} else if err != nil {
			return b, fmt.Errorf("offset %d: %w", start, err)
		}
		switch name := c.name(); name {
		case "", "PING", "ECHO", "REPLCONF", "PUBLISH", "SPUBLISH":
		case "MULTI", "EXEC":
			r.open = name == "MULTI"
			continues = false
		case "DISCARD", "WATCH", "QUIT", "RESET", "HELLO", "AUTH", "CLIENT", "CONFIG", "ACL":
			return b, fmt.Errorf("offset %d: %s is no command on data; remove it", start, name)
		case "SELECT":
			if r.db, err = strconv.Atoi(string(c.args[len(c.args)-1])); err != nil {
				return b, fmt.Errorf("offset %d: %w: SELECT has no number", start, errNoCommand)
			}
		default:
			c.continues = continues
			continues = r.open
			b.commands = append(b.commands, c)
			b.bytes += c.size()
		}
		switch b.end, b.db = r.offset, r.db; {
		case b.bytes > maxUnit:
			return b, nil
		case !r.open && (r.in.Buffered() == 0 || len(b.commands) >= batchCommands || b.bytes >= batchBytes):
			return b, nil
		}
	}
}

var errNoCommand = errors.New("this is no command of the Redis protocol")

// command returns one without a name for an empty line or a comment.
func (r *commandReader) command() (command, error) {
	if args := r.bufferedCommand(); args != nil {
		return r.newCommand(args), nil
	}
	line, err := r.line()
	if line = bytes.TrimPrefix(line, []byte(byteOrderMark)); err != nil || len(line) == 0 || line[0] == '#' {
		return newCommand(r.db, ""), err
	}
	n, err := lengthIn(line, '*')
	c := command{db: r.db, args: make([][]byte, 0, min(n, 64))}
	left := maxCommand - 24*n
	for err == nil && len(c.args) < n {
		var arg []byte
		arg, err = r.argument(left)
		c.args, left = append(c.args, arg), left-len(arg)
	}
	if err != nil || n == 0 {
		return newCommand(r.db, ""), err
	}
	return r.newCommand(c.args), nil
}

func (r *commandReader) newCommand(args [][]byte) command {
	for i, letter := range args[0] {
		if 'a' <= letter && letter <= 'z' {
			args[0][i] -= 'a' - 'A'
		}
	}
	return command{db: r.db, args: args, end: r.offset}
}

// bufferedCommand is the fast way for a short command that has arrived whole, and is written as Redis does it. For any other input, it
// consumes nothing and returns nil.
func (r *commandReader) bufferedCommand() [][]byte {
	text, _ := r.in.Peek(min(r.in.Buffered(), argumentChunk/8)) // these bytes exist
	n, at := strictLength(text, 0, '*')
	if n <= 0 || n > listChunk/4 {
		return nil
	}
	if len(r.lists) < n {
		r.lists = make([][]byte, listChunk)
	}
	if len(r.spare) < len(text) {
		r.spare = make([]byte, argumentChunk)
	}
	args := r.lists[:n:n]
	spare := r.spare
	for i := range args {
		size, start := strictLength(text, at, '$')
		if size < 0 || !endsLine(text, start+size) {
			return nil
		}
		args[i] = spare[:size:size]
		spare = spare[size:]
		copy(args[i], text[start:])
		at = start + size + len("\r\n")
	}
	r.lists = r.lists[n:]
	r.spare = spare
	r.offset += int64(at)
	_, _ = r.in.Discard(at)
	return args
}

// strictLength reads a line such as $12 at a position, and returns the position behind it. n is -1 if there is no such line.
func strictLength(text []byte, at int, kind byte) (n, next int) {
	const mostDigits = 6
	if at >= len(text) || text[at] != kind {
		return -1, 0
	}
	first := at + 1
	for at = first; at < min(len(text), first+mostDigits) && '0' <= text[at] && text[at] <= '9'; at++ {
		n = 10*n + int(text[at]-'0')
	}
	if at == first || !endsLine(text, at) {
		return -1, 0
	}
	return n, at + len("\r\n")
}

func endsLine(text []byte, at int) bool {
	return at+1 < len(text) && text[at] == '\r' && text[at+1] == '\n'
}

func (r *commandReader) argument(most int) ([]byte, error) {
	line, err := r.line()
	if err != nil {
		return nil, err
	}
	n, err := lengthIn(line, '$')
	if err != nil || n > most {
		return nil, cmp.Or(err, fmt.Errorf("a command has more than %d bytes, the limit", maxCommand))
	}
	arg, err := r.read(n)
	if err != nil {
		return nil, err
	}
	r.offset += int64(n)
	if line, err = r.line(); err == io.EOF && len(line) == 0 { // the last line may lack its end
		err = nil
	} else if err == nil && len(line) > 0 {
		err = fmt.Errorf("%w: an argument has more than the %d bytes that it announces", errNoCommand, n)
	}
	return arg, err
}

// read takes memory as the bytes arrive.
func (r *commandReader) read(n int) ([]byte, error) {
	first := min(n, argumentChunk)
	if r.spare == nil || first > len(r.spare) {
		r.spare = make([]byte, argumentChunk)
	}
	arg := r.spare[:first:first]
	r.spare = r.spare[first:]
	_, err := io.ReadFull(r.in, arg)
	for err == nil && len(arg) < n {
		step := min(n-len(arg), len(arg))
		arg = append(arg, make([]byte, step)...)
		_, err = io.ReadFull(r.in, arg[len(arg)-step:])
	}
	return arg, err
}

func lengthIn(line []byte, kind byte) (int, error) {
	digits, ok := bytes.CutPrefix(line, []byte{kind})
	n, err := strconv.ParseUint(string(digits), 10, 31)
	if !ok || err != nil {
		return 0, fmt.Errorf("%w: %.40q stands where %c and a length belong", errNoCommand, line, kind)
	}
	return int(n), nil
}

func (r *commandReader) line() ([]byte, error) {
	line, err := r.in.ReadSlice('\n')
	if r.offset += int64(len(line)); err == bufio.ErrBufferFull {
		err = errNoCommand
	}
	for len(line) > 0 && isSpace(line[len(line)-1]) { // bytes.TrimRight takes five times as long
		line = line[:len(line)-1]
	}
	return line, err
}

func isSpace(b byte) bool { return b == '\n' || b == '\r' || b == ' ' || b == '\t' }
