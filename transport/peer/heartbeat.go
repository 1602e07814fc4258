package peer

import (
	"context"
	"encoding/binary"
	"errors"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/ringraft/ringraft/internal/sys/fields"
	"github.com/ringraft/ringraft/internal/sys/tasks"
)

// Heartbeats of all groups to one node are sent together, and so are their answers. With
// many groups they are most of the work of an idle node. Each heartbeat still goes to the
// Raft instance of its own replica, which answers it, unless it is busy with an append (appending.go).
//
// A frame of heartbeats holds, for each: id, target and request; a frame of answers: id,
// kind of the answer and its payload. Ids are varints, the rest has its length in front.

const (
	// answerPatience is how long the answers of a frame wait for the slowest one. Those
	// that are late come in frames of their own, each with twice the patience.
	answerPatience = 10 * time.Millisecond
	// answerGrowth bounds how much longer answers are than heartbeats: they may all be
	// texts of errors.
	answerGrowth = 32
	// maxBeatFrames bounds the frames of a connection of which heartbeats are unanswered.
	maxBeatFrames = 64
)

var errTooManyBeats = errors.New("too many heartbeats are unanswered")

// isHeartbeat reports whether a request tells the follower nothing but that there is a
// leader. What raft sends to bring a follower up to date is never held.
func isHeartbeat(m *raft.AppendEntriesRequest) bool {
	return len(m.Entries) == 0 && m.PrevLogEntry == 0 && m.PrevLogTerm == 0 && m.LeaderCommitIndex == 0
}

// heartbeats wait for the next frame of a connection.
type heartbeats struct {
	kick tasks.Signal // some wait

	mu      sync.Mutex
	waiting []byte
}

// add queues a heartbeat, unless those that wait would then have more than limit bytes.
func (h *heartbeats) add(id uint64, target string, request *raft.AppendEntriesRequest, limit int) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	before := len(h.waiting)
	h.waiting = binary.AppendUvarint(h.waiting, id)
	h.waiting = fields.AppendBytes(fields.AppendBytes(h.waiting, target), appendRequest(nil, request))
	if len(h.waiting) > limit {
		h.waiting = h.waiting[:before]
		return false
	}
	h.kick.Send()
	return true
}

func (h *heartbeats) take() []byte {
	h.mu.Lock()
	defer h.mu.Unlock()
	b := h.waiting
	h.waiting = make([]byte, 0, len(b))
	return b
}

// sendBeats sends the heartbeats that wait, in at most one frame per HeartbeatWait, until ctx
// ends. All connections send at the same moment, also those of other nodes if the clocks agree:
// each wake-up costs an idle process more than the work.
func (c *outbound) sendBeats(ctx context.Context) {
	for {
		select {
		case <-c.beats.kick:
		case <-ctx.Done():
			return
		}
		if !tasks.Pause(ctx, c.link.net.cfg.untilRound(0)) {
			return
		}
		if b := c.beats.take(); len(b) > 0 {
			c.out.post(kindBeats, 0, func(frame []byte) []byte { return append(frame, b...) })
		}
	}
}

// untilRound returns the time until the time of day is a multiple of HeartbeatWait, but at least
// atLeast.
func (c Config) untilRound(atLeast time.Duration) time.Duration {
	then := time.Duration(time.Now().Add(atLeast).UnixNano())
	return atLeast + c.HeartbeatWait - then%c.HeartbeatWait
}

// takeBeats hands the answers in a frame to their callers.
func (c *outbound) takeBeats(f frame) error {
	r := read(f.payload)
	for len(r.B) > 0 {
		answered := frame{id: r.Uint(), kind: kind(r.Byte()), payload: r.Bytes()}
		if r.Err() != nil {
			return r.Err()
		}
		if err := c.deliver(answered); err != nil {
			return err
		}
	}
	return nil
}

// openBeat is a heartbeat that Raft has not answered yet.
type openBeat struct {
	id        uint64
	replica   *replica
	responses <-chan raft.RPCResponse
}

// beats hands the heartbeats in a frame to their replicas. An error means that the frame is
// malformed.
func (c *inbound) beats(f frame) error {
	select {
	case c.beating <- struct{}{}:
	default:
		c.net.room.free(f.held)
		return errTooManyBeats
	}
	r := read(f.payload)
	var open []openBeat
	var refused []byte
	for len(r.B) > 0 {
		id, target, request := r.Uint(), r.Bytes(), r.Bytes()
		if r.Err() != nil {
			break
		}
		b, err := c.offerBeat(id, target, request)
		if err != nil {
			refused = appendAnswer(refused, id, kindRefused, appendText(err.Error()))
			continue
		}
		open = append(open, b)
	}
	c.postBeats(refused)
	c.wg.Go(func() {
		defer func() { <-c.beating }()
		defer c.net.room.free(f.held)
		c.answerBeats(open)
	})
	return r.Err()
}

func (c *inbound) offerBeat(id uint64, target, encoded []byte) (openBeat, error) {
	r, request, err := c.net.unpack(c.from, kindAppend, target, encoded)
	if err != nil {
		return openBeat{}, err
	}
	responses, err := r.promptBeat(request.(*raft.AppendEntriesRequest))
	return openBeat{id, r, responses}, err
}

// answerBeats sends Raft's answers back, until all are sent or their callers have given up.
func (c *inbound) answerBeats(open []openBeat) {
	ctx, cancel := context.WithTimeout(c.ctx, appendTimeout)
	defer cancel()
	for patience := answerPatience; len(open) > 0 && ctx.Err() == nil; patience *= 2 {
		open = c.answerSome(ctx, open, patience)
	}
}

// answerSome sends the answers that come within patience. It returns the heartbeats without an
// answer.
func (c *inbound) answerSome(ctx context.Context, open []openBeat, patience time.Duration) (late []openBeat) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	var answers []byte
	for _, b := range open {
		response, ok := b.answer(ctx)
		if !ok {
			late = append(late, b)
			continue
		}
		k, encode := answerOf(response)
		answers = appendAnswer(answers, b.id, k, encode)
	}
	c.postBeats(answers)
	return late
}

// answer returns Raft's answer, or false if there is none when ctx ends.
func (b openBeat) answer(ctx context.Context) (raft.RPCResponse, bool) {
	select {
	case response := <-b.responses:
		return response, true
	default:
	}
	select {
	case response := <-b.responses:
		return response, true
	case <-b.replica.ctx.Done():
		return raft.RPCResponse{Error: errClosed}, true
	case <-ctx.Done():
		return raft.RPCResponse{}, false
	}
}

func appendAnswer(b []byte, id uint64, k kind, encode func([]byte) []byte) []byte {
	b = append(binary.AppendUvarint(b, id), byte(k))
	return fields.AppendBytes(b, encode(nil))
}

func (c *inbound) postBeats(answers []byte) {
	if len(answers) > 0 {
		c.out.post(kindBeatReplies, 0, func(b []byte) []byte { return append(b, answers...) })
	}
}
