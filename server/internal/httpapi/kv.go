package httpapi

import (
	"cmp"
	"encoding/json/jsontext"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/media"
	"github.com/ringraft/ringraft/internal/op/txnop"
	"github.com/ringraft/ringraft/internal/text/document"
)

// The methods of a path that is a key: GET, HEAD, POST, PUT and DELETE.

type versionDocument struct {
	Version uint64 `json:"version"`
}

// encode returns what jsonAnswer would, without reflection.
func (d versionDocument) encode() []byte {
	b := append(make([]byte, 0, shortDocument), `{"version":`...)
	return append(strconv.AppendUint(b, d.Version, 10), "}\n"...)
}

// shortDocument is the size of a document with one field, in bytes, apart from a text in it.
const shortDocument = 32

// valueAnswer is readAnswer for a value. A short text needs no reflection.
func (c *call) valueAnswer(value []byte) (answer, *problem) {
	if len(value) < clientCost {
		b := append(make([]byte, 0, shortDocument+len(value)), `{"value":`...)
		b, notText := jsontext.AppendQuote(b, value)
		if notText == nil {
			return answer{status: http.StatusOK, body: append(b, "}\n"...)}, nil
		}
	}
	return c.readAnswer(document.NewValue(value))
}

// get answers GET and HEAD: with {"value": …}, or the bytes with their media type.
func (c *call) get() (answer, *problem) {
	raw := wantsBytes(c.request.Header)
	res := c.readKey(raw)
	if res.Err != nil {
		return answer{}, failure(res.Err)
	}
	item := res.Items[0]
	switch {
	case !item.Found:
		return answer{}, notFound(string(c.key))
	case !c.precondition.matched(true, item.Version):
		return answer{}, unmet(true, item.Version)
	}
	ans := answer{status: http.StatusNotModified}
	switch {
	case !c.precondition.unlike(true, item.Version):
	case raw:
		ans = answer{status: http.StatusOK, media: media.Of(res.Items[1].Value, item.Value), body: item.Value}
	default:
		var p *problem
		if ans, p = c.valueAnswer(item.Value); p != nil {
			return answer{}, p
		}
	}
	ans.version, ans.ttl, ans.varies = item.Version, time.Duration(item.TTL)*time.Millisecond, true
	return ans, nil
}

// readKey returns the call's key as the first of the Items, and its stored media type as the second if that is wanted.
func (c *call) readKey(withMedia bool) op.Result {
	if withMedia {
		both := op.MGet{Keys: [][]byte{c.key, c.hash().MediaKey(c.key)}}
		res, answered := c.readHere(both, both.Keys...)
		if answered {
			return res
		}
		return c.read(both)
	}
	var get op.Read = op.Get{Key: c.key}
	res, answered := c.readHere(get, c.key)
	if answered {
		return res
	}
	res = c.read(get)
	res.Items = []op.Item{{Found: res.Found, Version: res.Version, Value: res.Value, TTL: res.TTL}}
	return res
}

// set answers POST.
func (c *call) set(doc document.Record) (answer, *problem) {
	o, err := doc.Op(c.key)
	if err != nil {
		return answer{}, unfit(err)
	}
	return c.store(o, "")
}

// put answers PUT.
func (c *call) put() (answer, *problem) {
	typ, badType := c.mediaType()
	keep, badKeep := c.flag("keep_ttl")
	protect, badProtect := c.flag("protect")
	if p := cmp.Or(badType, badKeep, badProtect); p != nil {
		return answer{}, p
	}
	o := op.Set{Key: c.key, Value: c.body, KeepTTL: keep, Protect: protect, KeepProtection: keep && !protect}
	if c.query.Has("ttl") {
		var err *op.Error
		if o.TTL, err = document.TTL(new(c.query.Get("ttl"))); err != nil {
			return answer{}, badRequest("ttl", "%s", err.Message)
		}
	}
	return c.store(o, typ)
}

// mediaType returns the media type of the request's body, or "" for plain bytes.
func (c *call) mediaType() (string, *problem) {
	text := c.request.Header.Get("Content-Type")
	if text == "" || text == media.Bytes {
		return "", nil
	}
	if err := media.Check(text); err != nil {
		return "", badRequest("Content-Type", "%s", err.Message)
	}
	return text, nil
}

// flag returns a query parameter that is true or false.
func (c *call) flag(name string) (bool, *problem) {
	text := c.query.Get(name)
	on, err := strconv.ParseBool(text)
	if err != nil && c.query.Has(name) {
		return false, badRequest(name, "is %.64q; it must be true or false", text)
	}
	return on, nil
}

// store writes a value and its media type in one entry. If the value is protected, its media type
// is sticky, not protected: if another client removes the value, the media type stays until it is
// evicted.
func (c *call) store(o op.Set, typ string) (answer, *problem) {
	var beside op.Op = op.Delete{Key: c.hash().MediaKey(o.Key)}
	if typ != "" {
		beside = op.Set{
			Key: c.hash().MediaKey(o.Key), Value: media.Record(typ, o.Value),
			TTL: o.TTL, KeepTTL: o.KeepTTL, Sticky: o.Protect,
		}
	}
	res, p := c.conditional(func(cond op.Cond) op.Result { return c.changeKey(cond, o, beside) })
	if p != nil {
		return answer{}, p
	}
	status := http.StatusCreated
	if res.Found {
		status = http.StatusOK
	}
	return answer{status: status, version: res.Version, body: versionDocument{res.Version}.encode()}, nil
}

// delete answers DELETE.
func (c *call) delete() (answer, *problem) {
	res, p := c.conditional(func(cond op.Cond) op.Result {
		return c.changeKey(cond, op.Delete{Key: c.key}, op.Delete{Key: c.hash().MediaKey(c.key)})
	})
	switch {
	case p != nil:
		return answer{}, p
	case !res.Found:
		return answer{}, notFound(string(c.key))
	}
	return answer{status: http.StatusNoContent}, nil
}

// changeKey executes o on the call's key if the condition holds. The operations in beside run in
// the same entry, and have keys in the same slot. The result is that of o.
func (c *call) changeKey(cond op.Cond, o op.Op, beside ...op.Op) op.Result {
	standsAlone := cond.Kind == op.CondNone && len(beside) == 0 && c.once == nil && c.fence == nil && !op.Has(o, op.ReadOnly)
	if standsAlone { // in a transaction, each replica would first try it out
		return c.commit(o)
	}
	txn := txnop.Txn{Then: append([]op.Op{o}, beside...)}
	if cond.Kind != op.CondNone {
		txn.Compares = []op.Compare{{Key: c.key, Cond: cond}}
	}
	res := c.change(txn)
	switch {
	case res.Err != nil:
		res.Err.Field = res.Err.Field[strings.LastIndexByte(res.Err.Field, '.')+1:] // the client sent no list
		return res
	case res.Unmet:
		it := res.Items[0]
		return op.Result{Unmet: true, Found: it.Found, Version: it.Version}
	}
	return resultOf(res.Results)
}

// resultOf returns the result of the first operation. If an Expire follows, the version is that of the key after it.
func resultOf(results []op.Result) op.Result {
	res := results[0]
	if len(results) > 1 && results[1].TTL > 0 {
		res.Version = results[1].Version
	}
	return res
}
