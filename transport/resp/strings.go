package resp

import (
	"math"
	"slices"

	"github.com/ringraft/ringraft/internal/number"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/transport/resp/internal/wire"
)

func stringCommands() []command {
	return []command{
		{name: "get", arity: 2, flags: "readonly fast", keys: oneKey, plan: planGet, summary: "Returns the string value of a key."},
		{name: "set", arity: -3, flags: "write denyoom", keys: oneKey, timed: true, plan: planSet, steps: stepsSet, summary: "Sets the string value of a key."},
		{name: "setnx", arity: 3, flags: "write denyoom fast", keys: oneKey, plan: planSetNX, summary: "Sets the value of a key only when there is none."},
		{name: "setex", arity: 4, flags: "write denyoom", keys: oneKey, timed: true, plan: planSetEX, summary: "Sets the value and expiration time of a key."},
		{name: "psetex", arity: 4, flags: "write denyoom", keys: oneKey, timed: true, plan: planSetEX, summary: "Sets the value and expiration time in milliseconds of a key."},
		{name: "getset", arity: 3, flags: "write denyoom fast", keys: oneKey, steps: stepsGetSet, summary: "Returns the previous value of a key after setting a new one."},
		{name: "getdel", arity: 2, flags: "write fast", keys: oneKey, steps: stepsGetDel, summary: "Returns the value of a key after deleting it."},
		{name: "getex", arity: -2, flags: "write fast", keys: oneKey, timed: true, steps: stepsGetEX, summary: "Returns the value of a key after setting its expiration time."},
		{name: "incr", arity: 2, flags: "write denyoom fast", keys: oneKey, plan: planAdd, summary: "Increments the integer value of a key by one."},
		{name: "decr", arity: 2, flags: "write denyoom fast", keys: oneKey, plan: planAdd, summary: "Decrements the integer value of a key by one."},
		{name: "incrby", arity: 3, flags: "write denyoom fast", keys: oneKey, plan: planAdd, summary: "Increments the integer value of a key by a number."},
		{name: "decrby", arity: 3, flags: "write denyoom fast", keys: oneKey, plan: planAdd, summary: "Decrements the integer value of a key by a number."},
		{name: "incrbyfloat", arity: 3, flags: "write denyoom fast", keys: oneKey, steps: stepsIncrByFloat, summary: "Increments the number at a key by a floating point number."},
		{name: "append", arity: 3, flags: "write denyoom fast", keys: oneKey, plan: planAppend, summary: "Appends a string to the value of a key."},
		{name: "strlen", arity: 2, flags: "readonly fast", keys: oneKey, plan: planStrlen, summary: "Returns the length of a string value."},
		{name: "getrange", arity: 4, flags: "readonly", keys: oneKey, plan: planGetRange, summary: "Returns a part of the string at a key."},
		{name: "substr", arity: 4, flags: "readonly", keys: oneKey, plan: planGetRange, summary: "Returns a part of the string at a key."},
		{name: "lcs", arity: -3, flags: "readonly", keys: twoKeys, steps: stepsLCS, summary: "Finds the longest common text of two strings."},
		{name: "setrange", arity: 4, flags: "write denyoom", keys: oneKey, plan: planSetRange, summary: "Overwrites a part of a string value."},
		{name: "setbit", arity: 4, flags: "write denyoom", keys: oneKey, plan: planSetBit, summary: "Sets or clears the bit at an offset of the string value."},
		{name: "getbit", arity: 3, flags: "readonly fast", keys: oneKey, plan: planGetBit, summary: "Returns a bit at an offset of the string value."},
	}
}

func planGet(q query) (op.Op, render, error) { return op.Get{Key: q.args[0]}, renderValue, nil }

func renderValue(r *wire.Reply, res op.Result) {
	if wire.Check(r, res) {
		r.Record(res.Value, res.Found)
	}
}

func renderFound(r *wire.Reply, res op.Result) {
	if wire.Check(r, res) {
		r.Flag(res.Found)
	}
}

func renderNumber(r *wire.Reply, res op.Result) {
	if wire.Check(r, res) {
		r.Integer(res.Number)
	}
}

func planAdd(q query) (op.Op, render, error) {
	delta := int64(1)
	if len(q.args) == 2 {
		n, ok := number.ParseInteger(q.args[1])
		if !ok {
			return nil, nil, wire.ErrNotInteger
		}
		delta = n
	}
	if q.name == "decr" || q.name == "decrby" {
		if delta == math.MinInt64 {
			return nil, nil, wire.Error("ERR decrement would overflow")
		}
		delta = -delta
	}
	return op.Add{Key: q.args[0], Delta: delta}, renderNumber, nil
}

func planStrlen(q query) (op.Op, render, error) {
	return op.Stat{Key: q.args[0]}, func(r *wire.Reply, res op.Result) {
		if len(res.Value) > 0 {
			r.Fail(string(wire.ErrorOf(op.ErrWrongType)))
			return
		}
		renderNumber(r, res)
	}, nil
}

func planGetRange(q query) (op.Op, render, error) {
	start, ok1 := number.ParseInteger(q.args[1])
	end, ok2 := number.ParseInteger(q.args[2])
	if !ok1 || !ok2 {
		return nil, nil, wire.ErrNotInteger
	}
	return op.Get{Key: q.args[0]}, func(r *wire.Reply, res op.Result) {
		if wire.Check(r, res) {
			r.Bulk(slice(res.Value, start, end))
		}
	}, nil
}

// slice returns the bytes from start to end, both included. Negative positions count from the end
// of v.
func slice(v []byte, start, end int64) []byte {
	n := int64(len(v))
	if start < 0 && end < 0 && start > end {
		return nil
	}
	if start < 0 {
		start = max(start+n, 0)
	}
	if end < 0 {
		end = max(end+n, 0)
	}
	if end = min(end, n-1); start > end {
		return nil
	}
	return v[start : end+1]
}

func stepsGetSet(t *attempt, q query, r *wire.Reply) error {
	q.args = append(slices.Clone(q.args), []byte("GET"))
	return stepsSet(t, q, r)
}

func stepsGetDel(t *attempt, q query, r *wire.Reply) error {
	rec, found, err := t.text(q.args[0])
	if err != nil {
		return err
	}
	r.Record(rec.Value, found)
	t.Remove(q.args[0])
	return nil
}

func stepsIncrByFloat(t *attempt, q query, r *wire.Reply) error {
	rec, found, err := t.text(q.args[0])
	if err != nil {
		return err
	}
	if !found {
		rec.Value = []byte("0")
	}
	n, ok1 := number.ParseSum(rec.Value)
	delta, ok2 := number.ParseFloat(q.args[1])
	if !ok1 || !ok2 {
		return wire.ErrNotFloat
	}
	sum, finite := number.AddFloats(n, delta)
	if !finite {
		return wire.Error("ERR increment would produce NaN or Infinity")
	}
	r.Text(sum)
	rec.Value = []byte(sum)
	return t.put(q.args[0], rec)
}
