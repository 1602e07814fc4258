package httpapi

import (
	"encoding/base64"
	"net/http"
	"strconv"
	"time"

	"github.com/ringraft/ringraft/internal/data/collection"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/text/document"
)

// Hashes, lists, sets, sorted sets and streams.

// elementsDocument is a page of a collection. It has the cursor of the next page, if there is one.
type elementsDocument struct {
	Type string `json:"type"`
	document.ListField
	Next string `json:"next,omitempty"`
}

// elements reads a page.
func (c *call) elements() (answer, *problem) {
	limit, p := c.limit()
	if p != nil {
		return answer{}, p
	}
	cursor, err := base64.RawURLEncoding.DecodeString(c.query.Get("cursor"))
	if err != nil || len(cursor) > op.MaxValueLimit {
		return answer{}, badRequest("cursor", "is not the next of a page")
	}
	res := c.read(op.Elements{Key: c.key, Name: []byte("any|page"), Args: [][]byte{cursor, strconv.AppendInt(nil, int64(limit), 10)}})
	switch {
	case res.Err != nil:
		return answer{}, failure(res.Err)
	case !res.Found:
		return answer{}, notFound(string(c.key))
	case !c.precondition.matched(true, res.Version):
		return answer{}, unmet(true, res.Version)
	}
	ans := answer{status: http.StatusNotModified}
	if c.precondition.unlike(true, res.Version) {
		kind, next, list := collection.Contents(res.Value)
		doc := elementsDocument{kind, document.NewList(list), base64.RawURLEncoding.EncodeToString(next)}
		if ans, p = c.readAnswer(doc); p != nil {
			return answer{}, p
		}
	}
	ans.version, ans.ttl = res.Version, time.Duration(res.TTL)*time.Millisecond
	return ans, nil
}

// commandDocument is a command, and how long the whole collection is to live after it.
type commandDocument struct {
	document.Command
	TTL *string `json:"ttl" form:"a time such as \"30s\" or \"1h30m\""`
}

// command does a command. One that only reads is a write, too, if it has what only writes have, such as a condition.
func (c *call) command(doc commandDocument) (answer, *problem) {
	o, err := doc.Op(c.key)
	if err != nil {
		return answer{}, unfit(err)
	}
	var beside []op.Op
	if doc.TTL != nil {
		ttl, err := document.TTL(doc.TTL)
		if err != nil {
			return answer{}, unfit(err)
		}
		beside = append(beside, op.Expire{Key: c.key, TTL: ttl})
	}
	var res op.Result
	var p *problem
	read, isRead := o.(op.Read)
	onlyReads := isRead && beside == nil
	if onlyReads && !c.precondition.given() && c.once == nil && c.fence == nil {
		if res = c.read(read); res.Err != nil {
			return answer{}, failure(res.Err)
		}
	} else if res, p = c.conditional(func(cond op.Cond) op.Result { return c.changeKey(cond, o, beside...) }); p != nil {
		return answer{}, p
	}
	a, err := res.ElementsHere()
	if err != nil {
		return answer{}, failure(err)
	}
	var ans answer
	switch held := c.holdElements(a); {
	case !onlyReads:
		ans = c.doneAnswer(document.NewAnswer(a, res.Version))
	case held:
		ans, p = c.readAnswer(document.NewAnswer(a, res.Version))
	default:
		p = c.errNoMemory()
	}
	ans.version = res.Version
	return ans, p
}
