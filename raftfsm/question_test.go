package raftfsm_test

import (
	"testing"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/txnop"
	. "github.com/ringraft/ringraft/raftfsm/internal/fsmtest"
)

// TestConditionsAskForElements of collections, several of the same one.
func TestConditionsAskForElements(t *testing.T) {
	t.Parallel()
	f := Limited(1 << 20)
	Do(t, f, 1, Element("h", "hset city Oslo n 5"), Element("l", "rpush a b c"), Set("text", "5"))
	two, four := int64(2), int64(4)
	ask := func(key, command, want string, low, high *int64) op.Compare {
		o := Element(key, command)
		return op.Compare{Key: o.Key, Cond: op.Cond{Kind: op.CondAnswer, Value: []byte(want), Question: &op.Question{Name: o.Name, Args: o.Args, Min: low, Max: high}}}
	}
	for name, test := range map[string]struct {
		compares []op.Compare
		met      bool
	}{
		"a field":                   {[]op.Compare{ask("h", "hget city", "Oslo", nil, nil)}, true},
		"another value":             {[]op.Compare{ask("h", "hget city", "Rome", nil, nil)}, false},
		"a field that is not there": {[]op.Compare{ask("h", "hget x", "", nil, nil)}, false},
		"two fields":                {[]op.Compare{ask("h", "hget city", "Oslo", nil, nil), ask("h", "hget n", "6", nil, nil)}, false},
		"a field with a number":     {[]op.Compare{ask("h", "hget n", "", &four, nil)}, true},
		"a field without one":       {[]op.Compare{ask("h", "hget city", "", nil, &four)}, false},
		"a length":                  {[]op.Compare{ask("l", "llen", "3", nil, nil)}, true},
		"room":                      {[]op.Compare{ask("l", "llen", "", &two, &four)}, true},
		"no room":                   {[]op.Compare{ask("l", "llen", "", nil, &two)}, false},
		"too few":                   {[]op.Compare{ask("l", "llen", "", &four, nil)}, false},
		"room where nothing is":     {[]op.Compare{ask("x", "llen", "", nil, &two)}, true},
		"another type":              {[]op.Compare{ask("h", "llen", "", nil, &four)}, false},
		"a string":                  {[]op.Compare{ask("text", "llen", "", nil, &four)}, false},
	} {
		txn := txnop.Txn{Compares: test.compares, Then: []op.Op{op.Get{Key: []byte("x")}}}
		if res := Do(t, f, 1, txn)[0]; res.Err != nil || res.Unmet == test.met {
			t.Errorf("%s: unmet %v, error %v", name, res.Unmet, res.Err)
		}
	}
}
