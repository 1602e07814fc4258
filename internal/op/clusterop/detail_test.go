package clusterop

import (
	"testing"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/txnop"
)

// TestASlowCountIsACount has the answer of a command on elements that took long. Only its number counts, so there is room for its Stages.
func TestASlowCountIsACount(t *testing.T) {
	t.Parallel()
	res := op.Result{Number: 7, Detail: Stages{Queue: 1, Log: 2, Apply: 3}.Encode()}
	if a, err := res.Elements(); err != nil || a.Number != 7 {
		t.Errorf("%+v, %v; want 7", a, err)
	}
}

// TestArgumentsOnElementsAreBounded, also those of a transaction together, since each takes time at every replica.
func TestArgumentsOnElementsAreBounded(t *testing.T) {
	t.Parallel()
	push := func(count int) op.Element {
		return op.Element{Key: []byte("k"), Name: []byte("rpush"), Args: make([][]byte, count)}
	}
	full := push(op.MaxArguments)
	for name, test := range map[string]struct {
		o       op.Op
		refused bool
	}{
		"as many as there can be":       {full, false},
		"one more":                      {push(op.MaxArguments + 1), true},
		"a transaction of a few":        {txnop.Txn{Then: []op.Op{full, full, full}}, false},
		"a transaction of too many":     {txnop.Txn{Then: []op.Op{full, full, full, full, full}}, true},
		"reads with too many arguments": {op.Elements{Key: []byte("k"), Name: []byte("hmget"), Args: make([][]byte, op.MaxArguments+1)}, true},
	} {
		if err := op.Check(test.o, op.Limits{MaxValue: op.DefaultMaxValue}); (err != nil) != test.refused {
			t.Errorf("%s: %v; want a refusal: %v", name, err, test.refused)
		}
	}
}
