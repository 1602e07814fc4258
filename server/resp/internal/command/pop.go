package command

import (
	"math"
	"slices"
	"strings"
	"time"

	"github.com/ringraft/ringraft/internal/data/collection"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/redis/number"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
)

// This file has what the pops of lists and sorted sets share. Those that begin with b can wait, but not in transactions and scripts.

// butLast are the keys of a pop that can wait.
var butLast = KeyRange{1, -2, 1}

// ForEver is the time limit of those who have set none.
const ForEver time.Duration = 1 << 62

const errNumKeys = wire.Error("ERR numkeys should be greater than 0")

// Pop is a command that takes elements out of the first of its collections that has any.
type Pop struct {
	db      DB
	Verb    string // lpop, rpop, zpopmin or zpopmax
	Keys    [][]byte
	count   []byte
	grouped bool // the elements are a list in the answer
	Timeout time.Duration
}

// Blocks reports whether a command waits if it finds nothing.
func (q Request) Blocks() bool {
	if !q.Has(Blocking) || q.Keys != streamKeys {
		return q.Has(Blocking)
	}
	s, _ := q.Streams() // with wrong options it fails at once
	readsHistory := s.Group != nil && slices.ContainsFunc(s.IDs, func(id []byte) bool { return string(id) != ">" })
	return s.Waits && !readsHistory
}

// Pops reports whether a blocking command hands its elements to the client alone, unlike a move or a read of streams.
func (q Request) Pops() bool { return q.Has(Blocking) && q.Keys != streamKeys && q.Keys != twoKeys }

// DeliveryOf returns the key of the delivery that a pop has left, or nil if it has found nothing, or is no op.Pop.
func DeliveryOf(hash op.Hash, o op.Op, res op.Result) []byte {
	pop, delivers := o.(op.Pop)
	if !delivers {
		return nil
	}
	popped, err := res.ElementsHere()
	if err != nil || !popped.Found && len(popped.List) == 0 {
		return nil
	}
	return hash.DeliveryKey(pop.Key, pop.Delivery)
}

func ParsePop(q Request) (x Pop, err error) {
	if q.Counted == 0 { // BLPOP key … timeout
		last := len(q.Args) - 1
		x = Pop{db: q.DB, Verb: q.Name[1:], Keys: q.Args[:last], count: []byte("1")}
		x.Timeout, err = parseTimeout(q.Args[last])
		return x, err
	}
	args := q.Args[q.Counted-1:]
	n, ok := number.ParseInteger(args[0])
	if !ok || n < 1 {
		return x, errNumKeys
	}
	if n > int64(len(args)-2) {
		return x, wire.ErrSyntax
	}
	x = Pop{db: q.DB, Keys: args[1 : 1+n], count: []byte("1"), grouped: true}
	where := strings.ToLower(string(args[1+n]))
	if strings.HasSuffix(q.Name, "lmpop") {
		x.Verb = map[string]string{"left": "lpop", "right": "rpop"}[where]
	} else {
		x.Verb = map[string]string{"min": "zpopmin", "max": "zpopmax"}[where]
	}
	rest := args[2+n:]
	if x.Verb == "" || len(rest) != 0 && (len(rest) < 2 || !strings.EqualFold(string(rest[0]), "count")) {
		return x, wire.ErrSyntax
	}
	if len(rest) > 0 {
		if count, ok := number.ParseInteger(rest[1]); !ok || count < 1 {
			return x, wire.Error("ERR count should be greater than 0")
		}
		x.count = rest[1]
	}
	if len(rest) > 2 {
		return x, wire.ErrSyntax
	}
	if q.Counted == 2 {
		x.Timeout, err = parseTimeout(q.Args[0])
	}
	return x, err
}

// parseTimeout reads how long to wait. 0 is for ever.
func parseTimeout(arg []byte) (time.Duration, error) {
	seconds, ok := parseScore(arg)
	ms := math.Ceil(seconds * 1000)
	switch {
	case !ok:
		return 0, wire.Error("ERR timeout is not a float or out of range")
	case ms < 0:
		return 0, wire.Error("ERR timeout is negative")
	case ms >= math.MaxInt64:
		return 0, wire.Error("ERR timeout is out of range")
	}
	return time.Duration(min(ms, float64(ForEver/time.Millisecond))) * time.Millisecond, nil
}

// From takes elements out of the first of some keys that has any, and answers with them. do does a command on elements. A client that
// waits does not mind keys of other types.
func (x *Pop) From(keys [][]byte, do func(op.Element) op.Result, waits bool, r *wire.Reply) (found bool, err error) {
	for _, key := range keys {
		res := do(op.Element{Key: key, Name: []byte(x.Verb), Args: [][]byte{x.count}})
		a, bad := res.Elements()
		switch {
		case bad != nil && waits && bad.Field == op.FieldType:
		case bad != nil:
			return false, wire.ErrorOf(bad)
		case len(a.List) > 0:
			x.answer(r, key, a)
			return true, nil
		}
	}
	return false, nil
}

func (x *Pop) answer(r *wire.Reply, key []byte, a collection.Answer) {
	key, _ = x.db.Name(key)
	if !x.grouped {
		r.Array(1 + len(a.List))
		r.Bulk(key)
		r.Element(a.List)
		return
	}
	r.Array(2)
	r.Bulk(key)
	if a.Shape != collection.Scored {
		r.Bulks(a.List)
		return
	}
	r.Array(len(a.List) / 2)
	for pair := range slices.Chunk(a.List, 2) {
		r.Array(2)
		r.Element(pair)
	}
}

func runPop(t *Tx, q Request, r *wire.Reply) error {
	x, err := ParsePop(q)
	if err != nil {
		return err
	}
	found, err := x.From(x.Keys, t.Change, false, r)
	if err == nil && !found {
		r.NullArray()
	}
	return err
}

// ParseMilliseconds reads the timeout of XREAD, WAIT or CLIENT PAUSE. It is at most ForEver.
func ParseMilliseconds(arg []byte) (time.Duration, error) {
	ms, ok := number.ParseInteger(arg)
	switch {
	case !ok:
		return 0, wire.Error("ERR timeout is not an integer or out of range")
	case ms < 0:
		return 0, wire.Error("ERR timeout is negative")
	}
	return time.Duration(min(ms, ForEver.Milliseconds())) * time.Millisecond, nil
}
