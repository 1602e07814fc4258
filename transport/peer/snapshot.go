package peer

import (
	"bufio"
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"time"

	"github.com/hashicorp/raft"

	"github.com/ringraft/ringraft/internal/sys/reuse"
)

// This file sends snapshots, and arrival.go receives them. A snapshot has a connection of its own:
//
//	sender                         receiver
//	install, the raft request →
//	                             ← reply, how many bytes Raft has of it; or refused
//	chunk → … chunk → end →
//	                             ← reply, raft's response; or failed
//
// The first frame has the id of the transfer. After a break, the sender repeats that frame on a new connection, and continues at the
// receiver's offset. The id 0 means that it will not, and an empty reply is the offset 0.
//
// Each chunk must arrive within chunkTimeout, and the last reply within installTimeout plus the time to load the snapshot.

const (
	chunkSize = 256 << 10 // bytes
	// leastLoadRate is how fast the slowest receiver loads a snapshot from its disk, in bytes/s.
	leastLoadRate = 20 << 20
)

// resumable is the content of a snapshot whose transfer can continue after an interruption.
type resumable interface {
	// TransferID is the same for all tries with these bytes, and differs from that of other transfers. It is not 0.
	TransferID() uint64
	// ResumeAt is called in each try that the receiver accepts. The next Read must begin at the offset.
	ResumeAt(offset int64) error
}

// interruption is an error of the way between two nodes. Packages that do not import this one recognize it by its method.
type interruption struct{ error }

func (e interruption) Unwrap() error { return e.error }

// Interrupted reports that the receiver may be waiting for the rest.
func (interruption) Interrupted() bool { return true }

// InstallSnapshot streams a snapshot. It waits up to chunkTimeout for its turn, since at most maxSnapshots leave at once.
//
// If the error is an [interruption] and data is [resumable], a call with the same arguments sends the rest.
func (r *replica) InstallSnapshot(id raft.ServerID, _ raft.ServerAddress, request *raft.InstallSnapshotRequest, response *raft.InstallSnapshotResponse, data io.Reader) error {
	node, err := nodeOf(id)
	if err != nil {
		return err
	}
	n := r.net
	turn := time.NewTimer(chunkTimeout)
	defer turn.Stop()
	select {
	case n.sending <- struct{}{}:
		defer func() { <-n.sending }()
	case <-turn.C:
		return interruption{fmt.Errorf("sending a snapshot to node %q: %w: others are on their way", node, errBusy)}
	case <-r.ctx.Done():
		return errClosed
	}
	s, err := n.open(r.ctx, node, "", forSnapshot)
	if err != nil {
		return interruption{err}
	}
	defer n.drop(s)
	defer context.AfterFunc(r.ctx, func() { _ = s.Close() })() // wakes us if the replica is closed
	if !s.member {
		return fmt.Errorf("node %q: %w", node, errNotMember)
	}
	if err := n.sendSnapshot(s, id, request, response, data); err != nil {
		return fmt.Errorf("sending a snapshot to node %q: %w", node, err)
	}
	return r.check(node, response)
}

func (n *Network) sendSnapshot(s *stream, id raft.ServerID, request *raft.InstallSnapshotRequest, response *raft.InstallSnapshotResponse, data io.Reader) error {
	s.patience = chunkTimeout
	if err := n.announceSnapshot(s, id, request, data); err != nil {
		return err
	}
	if err := sendChunks(s, data, make([]byte, min(chunkSize, n.cfg.maxFrame-minBodySize))); err != nil {
		return err
	}
	s.patience = installTimeout + time.Duration(request.Size/leastLoadRate)*time.Second
	reply, err := readReply(s.reader, n.cfg.maxFrame)
	if err != nil {
		return err
	}
	return decodeResponse(reply, response)
}

// announceSnapshot sends the request, and moves data behind the bytes that the receiver has.
func (n *Network) announceSnapshot(s *stream, id raft.ServerID, request *raft.InstallSnapshotRequest, data io.Reader) error {
	var transfer uint64
	source, resumes := data.(resumable)
	if resumes {
		transfer = source.TransferID()
	}
	_, err := s.Write(appendFrame(nil, kindInstall, transfer, string(id), func(b []byte) []byte { return appendRequest(b, request) }))
	if err != nil {
		return interruption{err}
	}
	reply, err := readReply(s.reader, n.cfg.maxFrame)
	if err != nil || !resumes {
		return err
	}
	offset, length := binary.Uvarint(reply)
	if length != len(reply) || offset > uint64(request.Size) {
		return fmt.Errorf("it answers with the offset %.16x, and the snapshot has %d bytes", reply, request.Size)
	}
	if offset > 0 {
		n.log.Info("the transfer of a snapshot continues after a break", "replica", id, "offset", offset, "bytes", request.Size)
	}
	return source.ResumeAt(int64(offset))
}

// sendChunks sends data to its end, a chunk at a time.
func sendChunks(w io.Writer, data io.Reader, chunk []byte) error {
	var b []byte
	for {
		n, err := io.ReadFull(data, chunk)
		ended := err == io.EOF || err == io.ErrUnexpectedEOF
		if err != nil && !ended {
			return fmt.Errorf("reading it: %w", err)
		}
		b = reuse.Empty(b)
		if n > 0 {
			b = appendFrame(b, kindChunk, 0, "", func(b []byte) []byte { return append(b, chunk[:n]...) })
		}
		if ended {
			b = appendFrame(b, kindEnd, 0, "", nil)
		}
		_, err = w.Write(b)
		if err != nil {
			return interruption{err}
		}
		if ended {
			return nil
		}
	}
}

// readChunk returns io.EOF only where the sender says that the snapshot is complete.
func readChunk(r *bufio.Reader, limit int) ([]byte, error) {
	f, err := readFrame(r, limit)
	switch {
	case err == io.EOF:
		return nil, io.ErrUnexpectedEOF
	case err != nil:
		return nil, err
	case f.kind == kindEnd:
		return nil, io.EOF
	case f.kind == kindChunk:
		return f.payload, nil
	}
	return nil, fmt.Errorf("frame of kind %d inside a snapshot", f.kind)
}

func readReply(r *bufio.Reader, limit int) ([]byte, error) {
	f, err := readFrame(r, limit)
	switch {
	case err == io.EOF:
		return nil, interruption{io.ErrUnexpectedEOF}
	case err != nil:
		return nil, interruption{err}
	case f.kind == kindReply:
		return f.payload, nil
	case f.kind == kindRefused, f.kind == kindFailed:
		return nil, fmt.Errorf("it answers: %s", f.payload)
	}
	return nil, fmt.Errorf("frame of kind %d is no answer", f.kind)
}
