package view

import (
	"github.com/ringraft/ringraft/internal/data/collection"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/lru"
)

// Lookup is a read of one key, whose search is prepared together with others. The fields are as in op.Lookup.
type Lookup struct {
	Slot     uint16
	Stat     bool
	Key      []byte
	Read     op.Read
	Elements *op.Elements
	Answer   *collection.Answer
}

// Complete sets the result of a lookup. It reports false if that needs the way of a single read: it has failed, or it would take long.
func (v *View) Complete(a *Lookup, search *lru.Search, res *op.Result) (answered bool) {
	switch {
	case a.Read != nil:
		return v.run(a.Read, res)
	case a.Elements != nil && a.Answer == nil:
		return v.run(a.Elements, res)
	}
	rec, found := v.found(search, a.Key)
	switch {
	case a.Stat:
		*res = op.Stat{}.Answer(rec, found, v.now)
	case a.Elements != nil:
		ttl, ok := a.Elements.AnswerFrom(v, a.Slot, &rec, found, a.Answer)
		*res = op.Result{}
		res.Found = a.Answer.Found
		res.Version = rec.Version
		res.TTL = ttl
		return ok
	case rec.IsPagedString():
		v.counted = false
		return v.run(op.Get{Key: a.Key}, res)
	case rec.Compressed && rec.Length() > longestUnderLock:
		return false
	case rec.Compressed:
		*res = op.Get{}.Answer(v.Load(rec), found, v.now)
	default:
		*res = op.Get{}.Answer(rec, found, v.now)
	}
	return true
}

func (v *View) run(o op.Read, res *op.Result) (answered bool) {
	*res = o.Read(v)
	return res.Err == nil
}
