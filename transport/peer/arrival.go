package peer

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// This file receives snapshots, see snapshot.go. Raft reads a snapshot from a pipe, which one connection after the other fills. So Raft
// does not notice a break, and its unfinished file and the half-loaded state stay as they are.
//
// Raft's main loop handles nothing else meanwhile. So a broken transfer is abandoned, and Raft removes what it has got, as soon as:
//
//   - no chunk has come for resumeTimeout,
//   - another node needs the replica, for a vote or as its new leader,
//   - the sender shows that it has given up, or
//   - another node has a snapshot for this one, and there is no place for both.
//
// See docs/decisions/0005-snapshots-and-digests.md.

const (
	// resumeTimeout is how long a broken transfer is kept after its last chunk.
	resumeTimeout = 2 * time.Minute
	// senderGrace is how long it is kept after the sender has asked the replica for something else. A sender that has stepped down asks
	// for pre-votes, and still continues the transfer.
	senderGrace = 5 * time.Second
)

var (
	errNotResumed  = errors.New("the transfer broke, and its sender has not continued it")
	errNeeded      = errors.New("the transfer broke, and another node needs the replica")
	errEarlyAnswer = errors.New("the replica has answered before the end of the snapshot")
	errDisplaced   = errors.New("another snapshot has taken its place")
)

// arrival is a snapshot that Raft reads. It stays with its replica after Raft's answer, because that can get lost too.
type arrival struct {
	id      uint64 // the sender's for the transfer; 0 if it cannot resume
	sender  string
	term    uint64
	content *io.PipeWriter
	release func() // frees its place in Network.taking; it may be called again

	answered chan struct{} // closed after response is set
	response raft.RPCResponse

	feeding  chan struct{} // full while a connection writes to content
	received int64         // bytes; guarded by feeding

	mu        sync.Mutex
	conn      *stream   // nil while the transfer is broken
	lastChunk time.Time // or the beginning
	needed    bool      // by another node, since lastChunk
	whole     bool
	abandoned error
	expiry    *time.Timer // runs while the transfer is broken
	expiresAt time.Time
}

// takeSnapshot serves a connection that brings a snapshot or its rest, until Raft has answered.
func (n *Network) takeSnapshot(s *stream, from From) error {
	if !from.Member {
		return refuse(s, errNotMember)
	}
	s.patience = chunkTimeout
	limit := min(n.cfg.maxFrame, maxUnparted)
	f, err := readFrame(s.reader, limit)
	if err != nil {
		return err
	}
	a, err := n.arrivalOf(f, from)
	if err == nil {
		err = a.attach(s)
	}
	if err != nil {
		return refuse(s, err)
	}
	err = a.feed(s, limit)
	if err != nil {
		a.detach(s, err)
		return err
	}
	select {
	case <-a.answered:
		k, encode := answerOf(a.response)
		_, err := s.Write(appendFrame(nil, k, 0, "", encode))
		return errors.Join(a.response.Error, err)
	case <-s.life.Done():
		return errClosed
	}
}

func refuse(s *stream, reason error) error {
	_, err := s.Write(appendFrame(nil, kindRefused, 0, "", appendText(reason.Error())))
	return errors.Join(reason, err)
}

// arrivalOf returns the transfer that a frame begins or continues.
func (n *Network) arrivalOf(f frame, from From) (*arrival, error) {
	if f.kind != kindInstall {
		return nil, fmt.Errorf("frame of kind %d where a snapshot, %d, belongs", f.kind, kindInstall)
	}
	r, request, err := n.unpack(from, f.kind, f.target, f.payload)
	if err != nil {
		return nil, err
	}
	a, err := r.admitSnapshot(f.id, from.Node, request.(*raft.InstallSnapshotRequest))
	if errors.Is(err, errBusy) {
		n.makeRoomFor(from.Node)
	}
	return a, err
}

// admitSnapshot hands a request to Raft, unless Raft has it already.
func (r *replica) admitSnapshot(id uint64, sender string, request *raft.InstallSnapshotRequest) (*arrival, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	last := r.arrival.Load()
	switch {
	case last == nil:
	case id != 0 && last.id == id && last.sender == sender:
		return last, nil
	case request.Term < last.term:
		return nil, fmt.Errorf("the leader of the later term %d has sent a snapshot", last.term)
	default:
		last.abandon(errDisplaced)
	}
	n := r.net
	select {
	case n.taking <- struct{}{}:
	default:
		return nil, fmt.Errorf("%w: other snapshots are arriving", errBusy)
	}
	source, content := io.Pipe()
	a := &arrival{
		id: id, sender: sender, term: request.Term, content: content, release: sync.OnceFunc(func() { <-n.taking }),
		answered: make(chan struct{}), feeding: make(chan struct{}, 1), lastChunk: time.Now(),
	}
	responses, err := r.promptLocked(request, source)
	if err != nil {
		a.release()
		return nil, err
	}
	r.arrival.Store(a)
	n.wg.Go(func() { a.awaitResponse(r, responses) })
	return a, nil
}

func (a *arrival) awaitResponse(r *replica, responses <-chan raft.RPCResponse) {
	select {
	case a.response = <-responses:
	case <-r.ctx.Done():
		a.response.Error = errClosed
	}
	a.abandon(cmp.Or(a.response.Error, errEarlyAnswer))
	a.release()
	close(a.answered)
}

// makeRoomFor abandons the transfers of other senders that have been broken for some time. The sender's next try then finds a place.
// Its own transfers stay, or they would displace each other after each break.
func (n *Network) makeRoomFor(sender string) {
	n.mu.RLock()
	defer n.mu.RUnlock()
	for _, r := range n.replicas {
		if a := r.arrival.Load(); a != nil && a.sender != sender {
			a.yield()
		}
	}
}

func (a *arrival) yield() {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.conn == nil && time.Since(a.lastChunk) > chunkTimeout {
		a.abandonLocked(errDisplaced)
	}
}

// attach makes s the connection of the transfer. It closes the one before, whose break this node may not have noticed.
func (a *arrival) attach(s *stream) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.abandoned != nil {
		return a.abandoned
	}
	a.disconnectLocked()
	a.conn = s
	return nil
}

// feed tells the sender where to continue, and passes its chunks to Raft. Only the sender's word ends the snapshot.
func (a *arrival) feed(s *stream, limit int) error {
	select {
	case a.feeding <- struct{}{}:
		defer func() { <-a.feeding }()
	case <-s.life.Done():
		return errClosed
	}
	_, err := s.Write(appendFrame(nil, kindReply, 0, "", func(b []byte) []byte { return binary.AppendUvarint(b, uint64(a.received)) }))
	if err != nil {
		return err
	}
	for {
		chunk, err := readChunk(s.reader, limit)
		if err == io.EOF {
			a.finish()
			return nil
		}
		if err != nil {
			return err
		}
		_, err = a.content.Write(chunk)
		if err != nil {
			return err
		}
		a.received += int64(len(chunk))
		a.noteChunk()
	}
}

func (a *arrival) noteChunk() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.lastChunk = time.Now()
	a.needed = false
}

func (a *arrival) finish() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.whole = true
	_ = a.content.Close() // it never fails, and an earlier error stays
}

// detach notes that a connection has broken.
func (a *arrival) detach(s *stream, reason error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.conn != s {
		return
	}
	a.conn = nil
	switch {
	case a.id == 0:
		a.abandonLocked(reason)
	case a.needed:
		a.abandonLocked(errNeeded)
	default:
		a.expireByLocked(a.lastChunk.Add(resumeTimeout))
	}
}

// noteRequest looks at a request of another node, which Raft cannot handle before the snapshot ends. a may be nil.
func (a *arrival) noteRequest(from string, request any) {
	if a == nil || a.accompanies(from, request) {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	broken := a.conn == nil
	switch {
	case from != a.sender && broken:
		a.abandonLocked(errNeeded)
	case from != a.sender:
		a.needed = true
	case broken:
		a.expireByLocked(time.Now().Add(senderGrace))
	}
}

// accompanies reports whether a request is usual during the transfer, or left to admitSnapshot.
func (a *arrival) accompanies(from string, request any) bool {
	switch m := request.(type) {
	case *raft.AppendEntriesRequest:
		return from == a.sender && m.Term == a.term
	case *raft.InstallSnapshotRequest:
		return true
	}
	return false
}

// expireByLocked keeps an earlier end.
func (a *arrival) expireByLocked(end time.Time) {
	switch {
	case a.whole || a.abandoned != nil:
	case a.expiry == nil:
		a.expiresAt = end
		a.expiry = time.AfterFunc(time.Until(end), func() { a.abandon(errNotResumed) })
	case end.Before(a.expiresAt):
		a.expiresAt = end
		a.expiry.Reset(time.Until(end))
	}
}

// abandon makes Raft discard the snapshot, unless all of it has arrived.
func (a *arrival) abandon(reason error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.abandonLocked(reason)
}

func (a *arrival) abandonLocked(reason error) {
	if a.whole || a.abandoned != nil {
		return
	}
	a.abandoned = reason
	a.release()
	_ = a.content.CloseWithError(reason) // it never fails
	a.disconnectLocked()
}

// disconnectLocked ends the connection, or the wait for one.
func (a *arrival) disconnectLocked() {
	if a.conn != nil {
		_ = a.conn.Close() // its owner sees the end
		a.conn = nil
	}
	if a.expiry != nil {
		a.expiry.Stop()
		a.expiry = nil
	}
}
