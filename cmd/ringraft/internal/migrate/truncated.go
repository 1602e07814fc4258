package migrate

import (
	"bufio"
	"errors"
	"io"

	"github.com/ringraft/ringraft/internal/redis/rdb"
)

// CompleteLength returns the length of an append-only file without an incomplete last command or transaction, in bytes.
// Redis loads that part with aof-load-truncated.
func CompleteLength(file io.Reader) (int64, error) {
	counter := &fileVisitor{bytes: io.Discard}
	in := bufio.NewReaderSize(io.TeeReader(file, counter), batchBytes)
	head, _ := in.Peek(rdb.HeaderSize) // an error comes again
	if rdb.IsFile(head) {
		preamble := &dumpReader{in: in}
		if err := preamble.parts(func(*rdb.Part) error { return nil }); err != nil {
			return 0, err
		}
	}
	r := commandReader{in: in, offset: counter.offset - int64(in.Buffered())}
	complete := r.offset
	for {
		c, err := r.command()
		if err == io.EOF || errors.Is(err, io.ErrUnexpectedEOF) {
			return complete, nil
		}
		if err != nil {
			return 0, err
		}
		if c.name() == "MULTI" || c.name() == "EXEC" {
			r.open = c.name() == "MULTI"
		}
		if !r.open {
			complete = r.offset
		}
	}
}
