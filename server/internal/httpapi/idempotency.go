package httpapi

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/txnop"
	"github.com/ringraft/ringraft/transport/caller"
)

// A write with an Idempotency-Key (draft-ietf-httpapi-idempotency-key-header) is applied once, even
// if the client sends it several times. Two attached records make this work. They are never
// evicted:
//
//   - The claim says which request the key belongs to. It is found by the key alone.
//   - The answer is stored beside the written record, in the same entry of the log.
//
// See docs/decisions/0012-sessions.md.

const (
	keyHeader      = "Idempotency-Key"
	expiresHeader  = "Idempotency-Expires"
	replayedHeader = "Idempotency-Replayed"

	// maxIdempotencyKey is the longest key, in bytes.
	maxIdempotencyKey = 255
	// keptFor is how long a key is remembered by default.
	keptFor      = 24 * time.Hour
	leastKeptFor = time.Second
	mostKeptFor  = 7 * 24 * time.Hour
)

// digest is a hash of a key or of a request.
type digest [sha256.Size]byte

// idempotency is the idempotency key of a request, and what is known about it.
type idempotency struct {
	name     digest // hash of the user and the key
	mark     digest // hash of the whole request
	ttl      int64  // ms
	mine     bool   // no earlier request with this key is known
	doubted  bool   // an attempt of this request may have been applied
	replayed bool   // the answer comes from an earlier request
}

// newIdempotency reads the headers. It returns nil if there is no key, or if the action only
// reads. The body is part of the mark.
func (c *call) newIdempotency() (*idempotency, *problem) {
	lines := c.request.Header.Values(keyHeader)
	if len(lines) == 0 || !c.action.writes {
		return nil, c.unusable(keyHeader)
	}
	key, ok := parseIdempotencyKey(lines)
	if !ok {
		return nil, badRequest(keyHeader, "must be given once, with 1 to %d visible ASCII characters, in quotes or without", maxIdempotencyKey)
	}
	o := &idempotency{ttl: keptFor.Milliseconds()}
	if text := c.request.Header.Get(expiresHeader); text != "" {
		d, err := time.ParseDuration(text)
		if err != nil || d < leastKeptFor || d > mostKeptFor {
			return nil, badRequest(expiresHeader, "is %.64q; it must be a time between %v and %v, such as 1h", text, leastKeptFor, mostKeptFor)
		}
		o.ttl = d.Milliseconds()
	}
	o.name = digestOf(c.reads.User.Name(), key)
	h, body := c.request.Header, sha256.Sum256(c.body)
	o.mark = digestOf(c.request.Method, c.resource.path, string(c.key), c.query.Encode(), h.Get("Content-Type"),
		strings.Join(h["If-Match"], ","), strings.Join(h["If-None-Match"], ","), string(body[:]))
	return o, nil
}

// parseIdempotencyKey returns the key. With or without quotes, it is the same key.
func parseIdempotencyKey(lines []string) (key string, ok bool) {
	if len(lines) != 1 {
		return "", false
	}
	text, quoted := strings.CutPrefix(strings.Trim(lines[0], " \t"), `"`)
	if quoted {
		if text, ok = strings.CutSuffix(text, `"`); !ok {
			return "", false
		}
	}
	if len(text) == 0 || len(text) > maxIdempotencyKey {
		return "", false
	}
	outside := func(r rune) bool { return r <= ' ' || r > '~' || strings.ContainsRune(`",;\`, r) }
	return text, strings.IndexFunc(text, outside) < 0
}

// digestOf returns the hash of the parts and their lengths.
func digestOf(parts ...string) digest {
	h := sha256.New()
	for _, part := range parts {
		var size [8]byte
		binary.BigEndian.PutUint64(size[:], uint64(len(part)))
		h.Write(size[:])
		h.Write([]byte(part))
	}
	return digest(h.Sum(nil))
}

// claimKey returns the key of the claim's record.
func (o *idempotency) claimKey() []byte {
	return op.AttachedKey(op.XXHash.SlotOf(o.name[:]), op.ClaimKind, o.name[:])
}

// answerKey returns the key of the answer's record. It is in the same slot as the written records.
func (o *idempotency) answerKey(slot uint16) []byte {
	return op.AttachedKey(slot, op.AnswerKind, o.name[:])
}

// serveOnce serves a request with an idempotency key. No other request with this key is being
// served on this node.
func (c *call) serveOnce() (answer, *problem) {
	leave, p := c.server.flights.enter(c.once)
	if p != nil {
		return answer{}, p
	}
	defer leave()
	if p := c.claim(); p != nil {
		return answer{}, p
	}
	ans, p := c.action.serve(c)
	if p != nil && c.once.mine && p.nothingDone() {
		c.do(op.Delete{Key: c.once.claimKey(), Cond: op.Cond{Kind: op.CondValue, Value: c.once.mark[:]}})
	}
	return ans, p
}

// claim reserves the key for this request. It fails if the key belongs to another request.
func (c *call) claim() *problem {
	res, doubted := c.repeat(op.Set{
		Key: c.once.claimKey(), Value: c.once.mark[:], TTL: c.once.ttl, Rationed: true,
		Cond: op.Cond{Kind: op.CondAbsent, Show: true},
	})
	switch {
	case res.Err.Is(op.ErrUnknownOutcome):
		return failure(op.Unavailable("%s", res.Err.Message)) // the write itself was not sent
	case res.Err != nil:
		return failure(res.Err)
	case res.Unmet && !bytes.Equal(res.Value, c.once.mark[:]):
		return errOtherRequest()
	}
	c.once.mine = !res.Unmet || doubted
	return nil
}

// repeat makes a write that does no harm if it is applied twice. doubted is true if an attempt
// before the last may have been applied.
func (c *call) repeat(o op.Write) (res op.Result, doubted bool) {
	res = c.server.cfg.Cluster.Do(c.context(), o, caller.Options{User: c.reads.User, Seen: &c.seen, Harmless: &doubted, Fence: c.fenceOf(o)})
	return res, doubted
}

// fenceOf returns the lock for the write itself. Claims need none.
func (c *call) fenceOf(o op.Op) *caller.Fence {
	if o.Code() == op.CodeSet {
		return nil
	}
	return c.fence
}

func errOtherRequest() *problem {
	return &problem{status: http.StatusUnprocessableEntity, kind: "key-reused", field: keyHeader, detail: "the key stands for another request: its method, path, body or conditions differ"}
}

// nothingDone reports whether a write that failed with this problem has certainly left nothing
// behind, not even an answer. "Not found" for a key to delete is an answer.
func (p *problem) nothingDone() bool {
	switch p.status {
	case http.StatusGatewayTimeout, http.StatusInternalServerError, http.StatusNotFound:
		return false
	}
	return true
}

// change executes a transaction in one group. With an idempotency key, it is applied once.
func (c *call) change(txn txnop.Txn) op.Result {
	if c.once == nil {
		return c.commit(txn)
	}
	res, doubted := c.repeat(txnop.Once{Key: c.once.answerKey(c.hash().SlotAt(txn, 0)), Mark: c.once.mark[:], TTL: c.once.ttl, Txn: txn, Rationed: true})
	c.once.doubted = c.once.doubted || doubted
	if res.Err == nil && res.Found {
		return c.replay(res.Value)
	}
	return c.keptIfFenced(c.hash().SlotAt(txn, 0), res)
}

// keptIfFenced returns the stored answer instead of res, if the write was done before its lock was lost.
// The cluster checks the lock before it looks for that answer.
func (c *call) keptIfFenced(slot uint16, res op.Result) op.Result {
	if first := c.once.mine && !c.once.doubted; first || !res.Err.Is(op.ErrFenced) {
		return res
	}
	switch kept, ok := c.keptInTime(slot); {
	case !ok:
		return res
	case kept.Err != nil && c.once.doubted:
		return op.Fail(&op.Error{Kind: op.KindUnknown, Message: kept.Err.Message})
	default:
		return kept
	}
}

// replay returns a stored answer.
func (c *call) replay(kept []byte) op.Result {
	mark, res, err := txnop.SplitKept(kept)
	switch {
	case err != nil:
		return op.Fail(&op.Error{Message: "the answer that was kept is damaged: " + err.Error()})
	case !bytes.Equal(mark, c.once.mark[:]):
		return op.Fail(op.Invalid(keyHeader, "stands for another request"))
	}
	c.once.replayed = !c.once.mine || !c.once.doubted
	return res
}

// kept returns the stored answer to an earlier request with the same key, from a slot.
func (c *call) kept(slot uint16) (res op.Result, ok bool) {
	if c.once == nil {
		return op.Result{}, false
	}
	stands := c.do(op.Get{Key: c.once.answerKey(slot)})
	switch {
	case stands.Err != nil:
		return stands, true
	case !stands.Found:
		return op.Result{}, false
	}
	return c.replay(stands.Value), true
}

// flights are the requests with an idempotency key that this node is serving.
type flights struct {
	mu    sync.Mutex
	marks map[digest]digest // by name
}

// enter adds a request. It fails if another one with the same key is being served. Call leave at
// the end.
func (f *flights) enter(o *idempotency) (leave func(), p *problem) {
	f.mu.Lock()
	defer f.mu.Unlock()
	switch mark, running := f.marks[o.name]; {
	case running && mark == o.mark:
		return nil, &problem{status: http.StatusConflict, kind: "in-flight", field: keyHeader, later: true, detail: "a request of this key is being served"}
	case running:
		return nil, errOtherRequest()
	}
	f.marks[o.name] = o.mark
	return func() {
		f.mu.Lock()
		defer f.mu.Unlock()
		delete(f.marks, o.name)
	}, nil
}
