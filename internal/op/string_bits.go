package op

import "github.com/ringraft/ringraft/internal/data/collection"

// Commands on the bits of a string are operations like those on elements. They write only what they change, so they need no
// transaction, and the log has the command instead of the string.

// onText does a command on the string at Key. It returns the record that is to be there. draft is that of State; without it, somebody
// only asks whether the string would change.
func (o Element) onText(v Reader, verb *collection.Verb, draft func(key, value []byte, from, size int) []byte) (res Result, rec Record, changed bool) {
	rec, found := v.Lookup(o.Key)
	if rec.IsPagedString() {
		text := openString(v, o.Key, rec)
		return o.onPagedText(v, verb, text, rec.Version), rec, text.changed
	}
	if rec.Tree {
		return Fail(ErrWrongType), rec, false
	}
	c := o.prepare(new(collection.Call), v)
	c.Text, c.Exists = rec.Value, found
	if draft != nil {
		c.Draft = func(from, size int) []byte { return draft(o.Key, rec.Value, from, size) }
	}
	answer, changed := verb.Do(c, o.Args)
	rec.Value = c.Text
	return answerOf(answer, rec.Version, v), rec, changed
}

// onPagedText does a command on a string in pages. version is that of its record.
func (o Element) onPagedText(v Reader, verb *collection.Verb, text *pagedString, version uint64) Result {
	return answerOf(verb.DoOnParts(text, o.Args), version, v)
}

// applyToPages does a command that writes on a string that is in pages, or gets them. old is the record at Key.
func (o Element) applyToPages(s State, verb *collection.Verb, old Record) Result {
	if err := checkReach(verb, o.Args, MaxLongString); err != nil {
		return Fail(err)
	}
	text := draftString(s, o.Key, old)
	res := o.onPagedText(s, verb, text, old.Version)
	if !text.changed || res.Err != nil {
		return res
	}
	return text.store(s, o.Key, old, res)
}

// applyToText checks the length once more: a log must not hold a position that no value can have.
func (o Element) applyToText(s Records, verb *collection.Verb) Result {
	if state, inLog := s.(State); inLog && verb.TakesParts() {
		old, _ := s.Lookup(o.Key)
		if reach := verb.Reach(o.Args); reach > 0 && writesPages(state, o.Key, old, reach) {
			return o.applyToPages(state, verb, old)
		}
	}
	if err := checkReach(verb, o.Args, MaxValueLimit); err != nil {
		return Fail(err)
	}
	res, rec, changed := o.onText(s, verb, s.Draft)
	if !changed || res.Err != nil {
		return res
	}
	return StoreResult(s, o.Key, rec, res)
}

func checkReach(verb *collection.Verb, args [][]byte, limit int) *Error {
	if n := verb.Reach(args); n > limit {
		return Invalid("args", "need a value of %d bytes; the limit is %d (setting max-value-bytes)", n, limit)
	}
	return nil
}
