package op

import (
	"bytes"
	"cmp"
	"strconv"

	"github.com/ringraft/ringraft/internal/data/collection"
	"github.com/ringraft/ringraft/internal/redis/number"
)

// Question is what a condition asks for the elements of a collection: a command that reads a single value or number, such as hget or
// llen. Without bounds, the answer must be the condition's Value. What is absent has no answer, but its length is 0.
type Question struct {
	Name     []byte // of the command, in lower case
	Args     [][]byte
	Min, Max *int64 // the answer must be an integer between them; nil is none
}

func (q *Question) check(l Limits) *Error {
	if verb := collection.Find(q.Name); verb == nil || !verb.Tells() {
		return Invalid("cond", "%.40q has no single answer that a condition could compare; ask hget, hexists, llen, scard, sismember, zscore or xlen", q.Name)
	}
	if q.Min != nil && q.Max != nil && *q.Min > *q.Max {
		return Invalid("cond", "its min is %d, over max, %d", *q.Min, *q.Max)
	}
	return checkCommand(collection.Find(q.Name), q.Name, q.Args, false, l)
}

func (q *Question) bounded() bool { return q.Min != nil || q.Max != nil }

// appendTo appends [name, [argument…], min, max].
func (q *Question) appendTo(b []byte) []byte {
	b = AppendList(AppendBytes(AppendArray(b, 4), q.Name), q.Args, AppendBytes)
	return appendBound(appendBound(b, q.Min), q.Max)
}

func (r *Decoder) question() *Question {
	r.Tuple("question", 4)
	return &Question{Name: r.Bytes("name"), Args: r.arguments(), Min: r.bound("min"), Max: r.bound("max")}
}

// has reports whether the answer is as wanted. A key of another type has none.
func (q *Question) has(v Reader, key, want []byte) bool {
	res := Elements{Key: key, Name: q.Name, Args: q.Args}.ReadKey(v)
	a, err := res.Elements()
	if err != nil || a.Shape != collection.Number && !a.Found {
		return false
	}
	if a.Shape == collection.Number || a.Shape == collection.Place {
		a.Value = strconv.AppendInt(nil, a.Number, 10)
	}
	if !q.bounded() {
		return bytes.Equal(a.Value, want)
	}
	n, ok := number.ParseInteger(a.Value)
	return ok && n >= *cmp.Or(q.Min, &n) && n <= *cmp.Or(q.Max, &n)
}
