package httpapi

import (
	"cmp"
	"errors"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	api "github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/client/direct"
	"github.com/ringraft/ringraft/internal/memory/budget"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/opcodec"
	"github.com/ringraft/ringraft/internal/text/document"
	"github.com/ringraft/ringraft/transport/caller"
)

// Locks, reservations, idempotency records and rate limits. They use the Go client within the node.

// fenceHeader names the lock under which a write is done, with its token.
const fenceHeader = "Ringraft-Fence"

// cluster returns a client of the cluster that shares what this call has seen.
func (c *call) cluster() *api.Client {
	return direct.Within(c.server.cfg.Cluster, &c.seen, c.reads.User)
}

// under is cluster for writes: they are done under the lock that the request names.
func (c *call) under() *api.Client {
	if c.fence == nil {
		return c.cluster()
	}
	return c.cluster().UnderToken(string(c.fence.Name), c.fence.Token)
}

// commit executes a write, under the lock that the request names.
func (c *call) commit(o op.Op) op.Result {
	if len(c.body) > budget.LongValue {
		err := c.client.account.Admit(opcodec.ClaimOf(o, c.reads.User))
		if refusal, refused := errors.AsType[*op.Error](err); refused {
			return op.Fail(refusal)
		}
	}
	opts := c.reads.At(op.Linearizable)
	opts.Fence = c.fence
	return c.server.cfg.Cluster.Do(c.context(), o, opts)
}

// readFence reads the header Ringraft-Fence: NAME=TOKEN.
func (c *call) readFence() *problem {
	lines := c.request.Header.Values(fenceHeader)
	if len(lines) == 0 || !c.action.takesHeader(fenceHeader) {
		return c.unusable(fenceHeader)
	}
	name, text, _ := strings.Cut(strings.TrimSpace(lines[0]), "=")
	token, err := strconv.ParseUint(text, 10, 64)
	if err != nil || token == 0 || name == "" || len(lines) > 1 || strings.ContainsAny(name, ", ") { // proxies join lines with commas
		return badRequest(fenceHeader, "must be given once, as NAME=TOKEN: the name of a lock, percent-encoded if necessary, and its token")
	}
	decoded, bad := url.PathUnescape(name)
	if bad != nil {
		return badRequest(fenceHeader, "%v", bad)
	}
	c.fence = &caller.Fence{Name: []byte(decoded), Token: token}
	return nil
}

// unusable refuses a header that would be of no effect on this request. Reads ignore it.
func (c *call) unusable(header string) *problem {
	if c.request.Header.Values(header) == nil || c.request.Method == http.MethodGet || c.request.Method == http.MethodHead {
		return nil
	}
	return badRequest(header, "cannot be used with this request")
}

const (
	standardLease = 30 * time.Second
	standardHold  = 10 * time.Minute
)

type askDocument struct {
	Owner  string  `json:"owner"`
	TTL    *string `json:"ttl"`
	Wait   *string `json:"wait"`
	Shared bool    `json:"shared"`
	Units  int64   `json:"units"`
	Of     int64   `json:"of"`
}

type grantDocument struct {
	Token uint64 `json:"token"`
}

type leaseDocument struct {
	Token uint64  `json:"token"`
	TTL   *string `json:"ttl"`
}

func (d askDocument) options(ttl, wait time.Duration) []api.LockOption {
	opts := []api.LockOption{api.LockTTL(ttl), api.LockWait(wait)}
	if d.Owner != "" {
		opts = append(opts, api.LockOwner(d.Owner))
	}
	if d.Shared {
		opts = append(opts, api.Shared())
	}
	if d.Units != 0 || d.Of != 0 {
		opts = append(opts, api.Units(d.Units, d.Of))
	}
	return opts
}

func (c *call) lock(doc askDocument) (answer, *problem) {
	ttl, badTTL := duration("ttl", doc.TTL, standardLease)
	wait, badWait := waitOf(doc.Wait)
	if p := cmp.Or(badTTL, badWait); p != nil {
		return answer{}, p
	}
	if doc.Shared && (doc.Units != 0 || doc.Of != 0) {
		return answer{}, invalid("shared", "cannot be used with units and of")
	}
	ctx, cancel, p := c.patient(wait)
	if p != nil {
		return answer{}, p
	}
	defer cancel()
	g, err := c.cluster().Acquire(ctx, string(c.key), doc.options(ttl, wait)...)
	if err != nil {
		return answer{}, c.impatient(err)
	}
	return jsonAnswer(http.StatusOK, grantDocument{g.Token}), nil
}

func (c *call) renewLock(doc leaseDocument) (answer, *problem) {
	ttl, p := duration("ttl", doc.TTL, 0)
	if p != nil {
		return answer{}, p
	}
	if doc.TTL != nil && ttl == 0 {
		return answer{}, invalid("ttl", "is 0; it must be at least %d ms", op.MinLease)
	}
	return answerOf(grantDocument{doc.Token}, c.cluster().Renew(c.context(), string(c.key), doc.Token, ttl))
}

// token returns the token that the query has.
func (c *call) token() (uint64, *problem) {
	token, err := strconv.ParseUint(c.query.Get("token"), 10, 64)
	if err != nil || token == 0 {
		return 0, badRequest("token", "is %.64q; it is the number that came with the lock", c.query.Get("token"))
	}
	return token, nil
}

func (c *call) unlock() (answer, *problem) {
	token, p := c.token()
	if p != nil {
		return answer{}, p
	}
	return noContent(c.cluster().Release(c.context(), string(c.key), token))
}

type placesDocument struct {
	Places []placeDocument `json:"places"`
}

type placeDocument struct {
	Owner string `json:"owner"`
	Token uint64 `json:"token"`
	Holds bool   `json:"holds"`
	TTL   int64  `json:"ttl_ms,omitempty"`
}

func newPlace(h api.Holder) placeDocument {
	return placeDocument{h.Owner, h.Token, h.Holds, h.TTL.Milliseconds()}
}

func (c *call) showLock() (answer, *problem) {
	all, err := c.cluster().Holders(c.context(), string(c.key))
	if err != nil {
		return answer{}, trouble(err)
	}
	doc := placesDocument{Places: []placeDocument{}}
	for _, h := range all {
		if !c.holdShown(h.Owner) {
			return answer{}, c.errNoMemory()
		}
		doc.Places = append(doc.Places, newPlace(h))
	}
	return c.readAnswer(doc)
}

type locksDocument struct {
	Locks []namedPlaceDocument `json:"locks"`
}

type namedPlaceDocument struct {
	document.KeyField
	placeDocument
}

func (c *call) listLocks() (answer, *problem) {
	doc := locksDocument{Locks: []namedPlaceDocument{}}
	for l, err := range c.cluster().Locks(c.context(), c.query.Get("prefix")) {
		if err != nil {
			return answer{}, trouble(err)
		}
		if !c.holdShown(l.Name, l.Owner) {
			return answer{}, c.errNoMemory()
		}
		if doc.Locks = append(doc.Locks, namedPlaceDocument{document.NewKey([]byte(l.Name)), newPlace(l.Holder)}); len(doc.Locks) == op.MaxKeys {
			break
		}
	}
	return c.readAnswer(doc)
}

type holdDocument struct {
	Owner string  `json:"owner"`
	Hold  *string `json:"hold"`
	Units int64   `json:"units"`
	Of    int64   `json:"of"`
}

func (c *call) reserve(doc holdDocument) (answer, *problem) {
	hold, p := duration("hold", doc.Hold, standardHold)
	if p != nil {
		return answer{}, p
	}
	ask := askDocument{Owner: doc.Owner, Units: doc.Units, Of: doc.Of}
	r, err := c.under().Reserve(c.context(), string(c.key), hold, ask.options(hold, 0)...)
	if refused, ok := errors.AsType[*op.Error](err); ok {
		return answer{}, failureOf("ttl", "hold", refused)
	}
	return answerOf(grantDocument{r.Token}, err)
}

func (c *call) confirm(doc confirmDocument) (answer, *problem) {
	effects, p := effectsOf(doc.Effects)
	if p != nil {
		return answer{}, p
	}
	r := api.Reservation{Name: string(c.key), Token: doc.Token}
	return answerOf(grantDocument{doc.Token}, c.under().Confirm(c.context(), []api.Reservation{r}, effects...))
}

type confirmDocument struct {
	Token   uint64               `json:"token"`
	Effects []document.Operation `json:"effects"`
}

type takeDocument struct {
	Units *int64  `json:"units"`
	Rate  int64   `json:"rate"`
	Per   *string `json:"per"`
	Burst int64   `json:"burst"`
}

type takenDocument struct {
	Left int64 `json:"left"`
}

func (c *call) take(doc takeDocument) (answer, *problem) {
	per, p := duration("per", doc.Per, time.Second)
	if p != nil {
		return answer{}, p
	}
	t, err := c.under().Take(c.context(), string(c.key), valueOr(doc.Units, 1), api.Rate{Units: doc.Rate, Per: per, Burst: doc.Burst})
	switch {
	case err != nil:
		return answer{}, trouble(err)
	case !t.OK:
		return answer{}, &problem{status: http.StatusTooManyRequests, kind: "limited", retry: t.Retry, detail: "there are " + strconv.FormatInt(t.Left, 10) + " units; there are enough in " + t.Retry.String()}
	}
	return jsonAnswer(http.StatusOK, takenDocument{t.Left}), nil
}
