package web

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strconv"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/client/direct"
	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/opcodec"
	"github.com/ringraft/ringraft/internal/redis/database"
)

// This file reads, creates, changes and deletes one key. element.go changes the elements of collections.

// askKey is ask for the key in the parameters key and db. Without db, key is the name that native clients use.
func (d *Dashboard) askKey(do func(ctx context.Context, k record, r *http.Request) (any, error)) http.HandlerFunc {
	return d.ask(askTime, func(ctx context.Context, c *client.Client, r *http.Request) (any, error) {
		db, err := number(r, "db", database.Count-1)
		if err != nil {
			return nil, err
		}
		key := r.FormValue("key")
		if r.Form.Has("db") {
			key = string(database.Key(db, []byte(key)))
		}
		doc, err := do(ctx, record{c, key}, r)
		if errors.Is(err, op.ErrNotFound) {
			err = errNoKey
		}
		return doc, err
	})
}

// changeKey is askKey for writes. It reads the body first, so a slow sender keeps nobody waiting.
func (d *Dashboard) changeKey(do func(ctx context.Context, k record, r *http.Request, body []byte) error) http.HandlerFunc {
	return writes(func(out http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(http.MaxBytesReader(out, r.Body, maxValue))
		if err != nil {
			http.Error(out, err.Error()+": the dashboard writes at most 1 MiB at once", http.StatusRequestEntityTooLarge)
			return
		}
		serve := d.askKey(func(ctx context.Context, k record, r *http.Request) (any, error) {
			return struct{}{}, do(ctx, k, r, body)
		})
		serve(out, r)
	})
}

// value is a page of a string or of a collection.
type value struct {
	text
	Type     string        `json:"type"`
	Size     int64         `json:"size"`             // bytes of a string, elements of a collection
	Version  string        `json:"version"`          // a number beyond those of JavaScript
	Digest   string        `json:"digest,omitempty"` // of a whole string
	TTL      int64         `json:"ttl_ms"`
	Elements []elementLine `json:"elements,omitempty"`
	Next     string        `json:"next,omitempty"` // the parameter from for the next elements

	Groups     []consumerGroup `json:"groups,omitempty"` // a page of those of a stream
	GroupCount int             `json:"group_count,omitempty"`
}

func newValue(s summary) value {
	return value{Type: s.kind, Size: s.size, Version: strconv.FormatUint(s.version, 10), TTL: s.ttl}
}

func readValue(ctx context.Context, k record, r *http.Request) (any, error) {
	s, err := k.summary(ctx)
	if err != nil {
		return nil, err
	}
	if s.kind == stringType {
		return readString(ctx, k, r)
	}
	elements, err := k.as(s.kind)
	if err != nil {
		return nil, err
	}
	p, err := readPage(ctx, elements, r)
	doc := newValue(s)
	doc.Next = p.next
	for _, e := range p.elements {
		doc.Elements = append(doc.Elements, e.line(0))
	}
	if entries, isStream := elements.(stream); isStream && err == nil {
		doc.Groups, doc.GroupCount, err = entries.groups(ctx, r)
	}
	return doc, err
}

func readString(ctx context.Context, k record, r *http.Request) (value, error) {
	offset, err := number(r, "offset", op.MaxValueLimit)
	if err != nil {
		return value{}, err
	}
	v, err := k.client.Get(ctx, k.key)
	doc := newValue(summary{stringType, int64(len(v.Bytes)), v.TTL.Milliseconds(), v.Version})
	doc.text = excerptOf(v.Bytes, offset, shownBytes).text
	doc.Digest = element{v.Bytes}.digest()
	return doc, err
}

// putTries is how often put reads a string whose version keeps changing.
const putTries = 10

// put replaces a string or, with the parameter length, one page of it. The time to live and the protection stay. It compares the
// digest that was shown, because a new time to live changes the version too.
func put(ctx context.Context, k record, r *http.Request, body []byte) error {
	set := op.Set{Key: []byte(k.key), Value: body, KeepTTL: true, KeepProtection: true}
	forbidden := opcodec.Forbids(set, access.In(ctx))
	if forbidden != nil {
		return forbidden
	}
	for range putTries {
		old, err := k.client.Get(ctx, k.key)
		if errors.Is(err, op.ErrConflict) { // it is a collection now
			return errChanged
		}
		if err != nil {
			return err
		}
		if (element{old.Bytes}).digest() != r.FormValue("digest") {
			return errChanged
		}
		if r.Form.Has("length") {
			set.Value, err = splice(r, old.Bytes, body)
		}
		if err != nil {
			return err
		}
		set.Cond = op.Cond{Kind: op.CondVersion, Version: old.Version}
		res, err := direct.Of(k.client).Ask(ctx, set, client.Local)
		if !res.Unmet {
			return err
		}
	}
	return op.Unavailable("others write this key all the time, so nothing was saved: try again")
}

// remove deletes a key of any type. The version "any" is for keys that change faster than a person can click.
func remove(ctx context.Context, k record, r *http.Request, _ []byte) error {
	if r.FormValue("version") == "any" {
		existed, err := k.client.Delete(ctx, k.key)
		if err == nil && !existed {
			return errNoKey
		}
		return err
	}
	version, err := shownVersion(r)
	if err == nil {
		_, err = k.client.Delete(ctx, k.key, client.IfVersion(version))
	}
	if errors.Is(err, client.ErrConditionNotMet) {
		return errChanged
	}
	return err
}

func shownVersion(r *http.Request) (uint64, error) {
	version, err := strconv.ParseUint(r.FormValue("version"), 10, 64)
	if err != nil {
		return 0, errors.New("version: a number is needed")
	}
	return version, nil
}

// create makes a key that does not exist. The body is the string, or the first element as for addElement.
func create(ctx context.Context, k record, r *http.Request, body []byte) (err error) {
	first := client.SetOp(k.key, body)
	if kind := r.FormValue("type"); kind != stringType {
		if first, err = addition(k, kind, body); err != nil {
			return err
		}
	}
	if err = k.commit(ctx, client.IfAbsent(), first); errors.Is(err, errChanged) {
		return errExists
	}
	return err
}

// expire sets the time to live. 0 removes it.
func expire(ctx context.Context, k record, r *http.Request, _ []byte) error {
	ttl, err := number(r, "ttl_ms", int64(op.MaxTTL))
	switch {
	case err != nil:
		return err
	case ttl == 0:
		return k.client.Persist(ctx, k.key)
	}
	return k.client.Expire(ctx, k.key, time.Duration(ttl)*time.Millisecond)
}
