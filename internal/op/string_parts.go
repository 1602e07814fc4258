package op

import "github.com/ringraft/ringraft/internal/data/collection"

// A node can run operations outside the log on large strings that it keeps in parts. An [Edit] then stores the result.

// RecordsInParts are such records. Their Lookup must assemble a string, so operations avoid it where they can.
type RecordsInParts interface {
	Records
	// Outlines returns the same records, for operations that do not look at values. A record may be only a head, see [Record.Head].
	Outlines() Records
	// Length returns that of the value at key, in bytes.
	Length(key []byte) int
	// Parts returns the string at key for an operation that writes up to the position end. With false, it must use Records instead.
	Parts(key []byte, end int) (collection.Parts, bool)
}

// RunOnParts is [RunOn] for an operation that has passed its Check.
func RunOnParts(r RecordsInParts, o Op) Result {
	if o, ok := o.(interface{ onParts(RecordsInParts) Result }); ok {
		return o.onParts(r)
	}
	return RunOn(r, o)
}

func (o Splice) onParts(r RecordsInParts) Result {
	length := r.Length(o.Key)
	end := o.position(length) + len(o.Part)
	rec, found := r.Outlines().Lookup(o.Key)
	if size := max(length, end); int64(size) > o.Max && !rec.Tree {
		return o.tooLong(size, o.Max)
	}
	text, inParts := r.Parts(o.Key, end)
	if !inParts {
		return o.apply(r)
	}
	return o.writeTo(text, found)
}

func (o Element) onParts(r RecordsInParts) Result {
	if res, done := o.onBits(r); done {
		return res
	}
	return RunOn(r, o)
}

func (o Elements) onParts(r RecordsInParts) Result {
	if res, done := Element(o).onBits(r); done {
		return res
	}
	return o.ReadKey(r)
}

// onBits runs a command on the bits of a string in parts. It returns false for other commands and other records.
func (o Element) onBits(r RecordsInParts) (res Result, done bool) {
	verb := collection.Find(o.Name)
	if verb == nil || !verb.TakesParts() {
		return res, false
	}
	text, inParts := r.Parts(o.Key, verb.Reach(o.Args))
	if !inParts {
		return res, false
	}
	return answerOf(verb.DoOnParts(text, o.Args), 0, r), true
}

func (o GetRange) onParts(r RecordsInParts) Result {
	text, inParts := r.Parts(o.Key, 0)
	if !inParts {
		return o.ReadKey(r)
	}
	res := o.ReadKey(r.Outlines())
	from, to := o.Within(text.Len())
	res.Value = copyPart(text, from, to)
	return res
}

func (o Stat) onParts(r RecordsInParts) Result {
	res := o.ReadKey(r.Outlines())
	res.Number = int64(r.Length(o.Key))
	return res
}

func (o Expire) onParts(r RecordsInParts) Result { return o.apply(o.Cond.needs(r, o.Key)) }
func (o Delete) onParts(r RecordsInParts) Result { return o.apply(o.Cond.needs(r, o.Key)) }
func (o Set) onParts(r RecordsInParts) Result    { return o.apply(o.Cond.needs(r, o.Key)) }

// needs returns the records for an operation that looks at a value only through its condition.
func (c Cond) needs(r RecordsInParts, key []byte) Records {
	if !c.Tells() || c.failsByLength(r, key) {
		return r.Outlines()
	}
	return r
}

// failsByLength reports whether the condition wants a value that is as long as neither the string at key nor its outline.
func (c Cond) failsByLength(r RecordsInParts, key []byte) bool {
	if c.Kind != CondValue || c.Show {
		return false
	}
	outline, _ := r.Outlines().Lookup(key)
	return r.Length(key) != len(c.Value) && outline.Length() != len(c.Value)
}
