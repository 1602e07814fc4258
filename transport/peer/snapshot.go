package peer

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/hashicorp/raft"

	"github.com/ringraft/ringraft/internal/sys/reuse"
)

// A snapshot has a connection of its own:
//
//	sender                         receiver
//	install, the raft request →
//	                             ← reply, empty: raft has the request; or refused
//	chunk → … chunk → end →
//	                             ← reply, raft's response; or failed
//
// Each chunk must arrive within chunkTimeout, and the last reply within installTimeout plus the time to load the snapshot.

const (
	chunkSize = 256 << 10 // bytes
	// leastLoadRate is how fast the slowest receiver loads a snapshot from its disk, in bytes/s.
	leastLoadRate = 20 << 20
)

// InstallSnapshot streams a snapshot. It waits up to chunkTimeout for its turn, since
// at most maxSnapshots leave at once.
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
		return fmt.Errorf("sending a snapshot to node %q: %w: others are on their way", node, errBusy)
	case <-r.ctx.Done():
		return errClosed
	}
	s, err := n.open(r.ctx, node, "", forSnapshot)
	if err != nil {
		return err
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
	head := appendFrame(nil, kindInstall, 0, string(id), func(b []byte) []byte { return appendRequest(b, request) })
	if _, err := s.Write(head); err != nil {
		return err
	}
	if _, err := readReply(s.reader, n.cfg.maxFrame); err != nil {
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

// sendChunks sends data to its end, a chunk at a time.
func sendChunks(w io.Writer, data io.Reader, chunk []byte) error {
	var b []byte
	for {
		n, err := io.ReadFull(data, chunk)
		if n > 0 {
			b = appendFrame(reuse.Empty(b), kindChunk, 0, "", func(b []byte) []byte { return append(b, chunk[:n]...) })
			if _, err := w.Write(b); err != nil {
				return err
			}
		}
		switch err {
		case nil:
		case io.EOF, io.ErrUnexpectedEOF:
			_, err := w.Write(appendFrame(reuse.Empty(b), kindEnd, 0, "", nil))
			return err
		default:
			return fmt.Errorf("reading it: %w", err)
		}
	}
}

func readReply(r *bufio.Reader, limit int) ([]byte, error) {
	f, err := readFrame(r, limit)
	switch {
	case err == io.EOF:
		return nil, io.ErrUnexpectedEOF
	case err != nil:
		return nil, err
	case f.kind == kindReply:
		return f.payload, nil
	case f.kind == kindRefused, f.kind == kindFailed:
		return nil, fmt.Errorf("it answers: %s", f.payload)
	}
	return nil, fmt.Errorf("frame of kind %d is no answer", f.kind)
}

// takeSnapshot serves a connection that brings a snapshot, until raft has answered.
func (n *Network) takeSnapshot(s *stream, from From) error {
	if !from.Member {
		return refuse(s, errNotMember)
	}
	s.patience = chunkTimeout
	f, err := readFrame(s.reader, min(n.cfg.maxFrame, maxUnparted))
	if err != nil {
		return err
	}
	select {
	case n.taking <- struct{}{}:
		defer func() { <-n.taking }()
	default:
		return refuse(s, fmt.Errorf("%w: other snapshots are arriving", errBusy))
	}
	replica, responses, err := n.offerSnapshot(s.reader, f, from)
	if err != nil {
		return refuse(s, err)
	}
	if _, err := s.Write(appendFrame(nil, kindReply, 0, "", nil)); err != nil {
		return err // raft, which reads what there is, sees the connection end
	}
	select {
	case response := <-responses:
		k, encode := answerOf(response)
		_, err := s.Write(appendFrame(nil, k, 0, "", encode))
		return errors.Join(response.Error, err)
	case <-replica.ctx.Done():
		return errClosed
	}
}

// offerSnapshot hands the request to raft, which will read the chunks by itself.
func (n *Network) offerSnapshot(r *bufio.Reader, f frame, from From) (*replica, <-chan raft.RPCResponse, error) {
	if f.kind != kindInstall {
		return nil, nil, fmt.Errorf("frame of kind %d where a snapshot, %d, belongs", f.kind, kindInstall)
	}
	replica, request, err := n.unpack(from, f.kind, f.target, f.payload)
	if err != nil {
		return nil, nil, err
	}
	responses, err := replica.prompt(request, &chunkReader{r: r, limit: min(n.cfg.maxFrame, maxUnparted)})
	return replica, responses, err
}

func refuse(s *stream, reason error) error {
	_, err := s.Write(appendFrame(nil, kindRefused, 0, "", appendText(reason.Error())))
	return errors.Join(reason, err)
}

// chunkReader joins the chunks of a snapshot. It ends with io.EOF only where the
// sender said that the snapshot is complete.
type chunkReader struct {
	r     *bufio.Reader
	limit int
	chunk []byte
	err   error
}

func (c *chunkReader) Read(b []byte) (int, error) {
	for len(c.chunk) == 0 && c.err == nil {
		c.next()
	}
	if len(c.chunk) == 0 {
		return 0, c.err
	}
	n := copy(b, c.chunk)
	c.chunk = c.chunk[n:]
	return n, nil
}

func (c *chunkReader) next() {
	f, err := readFrame(c.r, c.limit)
	switch {
	case err == io.EOF:
		c.err = io.ErrUnexpectedEOF
	case err != nil:
		c.err = err
	case f.kind == kindEnd:
		c.err = io.EOF
	case f.kind == kindChunk:
		c.chunk = f.payload
	default:
		c.err = fmt.Errorf("frame of kind %d inside a snapshot", f.kind)
	}
}
