package migrate

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/ringraft/ringraft/internal/redis/rdb"
	"github.com/ringraft/ringraft/internal/sys/tasks"
)

// This file speaks to a master as its replica. It announces no port, so Sentinel cannot promote it.

// markSize is the length of the text around a dump whose size is not known in advance.
const markSize = 40

var errNoPSYNC = errors.New("the source refuses PSYNC")

// replication is one connection.
type replication struct {
	commandReader
	history  string       // the replication id
	full     bool         // a dump comes first
	applied  atomic.Int64 // the offset that is acknowledged
	advanced tasks.Signal // applied has changed
	ctx      context.Context
	stop     context.CancelFunc
	work     sync.WaitGroup
	spool    *spool
}

// replicate asks for the commands behind an offset. It gets a dump first if the source no longer has them.
func (s Server) replicate(ctx context.Context, psync string, from progress) (*replication, error) {
	conn, socket, err := s.connect(ctx)
	if err != nil {
		return nil, err
	}
	r := &replication{spool: newSpool(), history: from.History, advanced: tasks.NewSignal()}
	r.commandReader = commandReader{in: bufio.NewReaderSize(r.spool, batchBytes), offset: from.Offset, db: from.DB}
	r.ctx, r.stop = context.WithCancel(ctx)
	context.AfterFunc(r.ctx, func() { conn.Close() })
	_, _ = conn.Do("REPLCONF", "capa", "eof", "capa", "psync2") // old servers refuse it
	_, _ = conn.Do("REPLCONF", "version", "9.1.0")              // Redis refuses it. Without it, Valkey cannot send the deadlines of hash fields
	if from.Phase == copying {
		from.History, from.Offset = "?", -2
	}
	r.work.Go(func() {
		_, err := io.Copy(r.spool, patientReader{socket})
		r.spool.end(cmp.Or(err, io.ErrUnexpectedEOF))
	})
	_, _ = fmt.Fprintf(socket, "%s %s %d\r\n", psync, from.History, from.Offset+1) // the read fails, too
	if err := r.readAnswer(); err != nil {
		r.close()
		return nil, err
	}
	r.work.Go(func() { r.sendAcknowledgements(conn) })
	return r, nil
}

// acknowledge reports an offset to the source at once, since its clients may be in WAIT.
func (r *replication) acknowledge(offset int64) {
	r.applied.Store(offset)
	r.advanced.Send()
}

// sendAcknowledgements also repeats the offset, which keeps the connection alive. The reader notices a broken connection.
func (r *replication) sendAcknowledgements(conn redis.Conn) {
	for {
		select {
		case <-r.ctx.Done():
			return
		case <-r.advanced:
		case <-time.After(beat / 4):
		}
		if err := cmp.Or(conn.Send("REPLCONF", "ACK", r.applied.Load()), conn.Flush()); err != nil {
			return
		}
	}
}

func (r *replication) close() {
	r.stop()
	r.work.Wait()
	r.spool.free()
}

type patientReader struct{ socket net.Conn }

func (r patientReader) Read(b []byte) (int, error) {
	if err := r.socket.SetReadDeadline(time.Now().Add(patience)); err != nil {
		return 0, err
	}
	return r.socket.Read(b)
}

// header returns the next line. A master sends empty ones while it prepares the dump.
func (r *replication) header() (string, error) {
	for {
		line, err := r.in.ReadSlice('\n')
		if text := strings.TrimSpace(string(line)); text != "" || err != nil {
			return text, err
		}
	}
}

func (r *replication) readAnswer() error {
	line, err := r.header()
	switch words := strings.Fields(line); {
	case err != nil:
	case words[0] == "+FULLRESYNC" && len(words) == 3:
		r.full, r.history = true, words[1]
		r.offset, err = strconv.ParseInt(words[2], 10, 64)
	case words[0] == "+CONTINUE":
		if len(words) > 1 {
			r.history = words[1]
		}
	default:
		if err = redis.Error(strings.TrimPrefix(line, "-")); !temporary(err) {
			err = fmt.Errorf("%w (%.100v)", errNoPSYNC, err)
		}
	}
	return err
}

// previewDump is the dump as a dataset. It leaves the dump for readDump.
func (r *replication) previewDump(visit rdb.Visitor) error {
	ahead := &replication{commandReader: commandReader{in: bufio.NewReaderSize(&preview{spool: r.spool}, batchBytes)}}
	if err := ahead.readAnswer(); err != nil {
		return err
	}
	return ahead.readDump(func(in *bufio.Reader) (int, error) { return 0, (&dumpReader{in: in}).parts(visit) })
}

// readDump lets load read the dump.
func (r *replication) readDump(load func(*bufio.Reader) (db int, err error)) error {
	line, err := r.header()
	if err != nil {
		return err
	}
	if line[0] != '$' {
		return fmt.Errorf("the source sends %.200q instead of its dump; look at its log", line)
	}
	if r.db, err = load(r.in); err == nil && strings.HasPrefix(line, "$EOF:") {
		_, err = r.in.Discard(markSize)
	}
	return err
}

// batches reads commands in the background. The error is valid once the channel is closed.
func (r *replication) batches() (<-chan batch, *error) {
	batches, failure := make(chan batch), new(error)
	r.work.Go(func() {
		defer close(batches)
		for *failure == nil {
			var b batch
			if b, *failure = r.batch(); *failure != nil {
				return
			}
			select {
			case batches <- b:
			case <-r.ctx.Done():
				*failure = r.ctx.Err()
			}
		}
	})
	return batches, failure
}
