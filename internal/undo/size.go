package undo

import (
	"fmt"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/collection"
	"github.com/ringraft/ringraft/internal/dump"
	"github.com/ringraft/ringraft/internal/rdb"
	"github.com/ringraft/ringraft/op"
)

// checkSize refuses a key of the past that is too large, however much room its group has.
func checkSize(past *pastSlot, o op.Replace, limits op.Limits) error {
	uploaded := op.Replace{Key: o.Key, Pieces: piecesOf(o.Image)}
	if err := uploaded.Check(limits); err != nil {
		return fmt.Errorf("%w: %s has %d bytes, too many for an undo (%v); use ringraft snapshot restore",
			client.ErrConditionNotMet, describe(o.Key), len(o.Image), err)
	}
	if limits.MaxValue == op.MaxValueLimit { // the past cannot have had a higher limit
		return nil
	}
	rec, _ := past.Lookup(o.Key)
	longest := 0
	var err error
	switch {
	case !rec.Tree || rec.IsPagedString():
		longest = rec.Length()
	case len(o.Image) > limits.MaxValue:
		longest, err = longestElement(past, o.Key)
	}
	if err != nil {
		return fmt.Errorf("reading %s: %w", describe(o.Key), err)
	}
	if longest > limits.MaxValue {
		return fmt.Errorf("%w: %s had a value of %d bytes, and the limit is %d; run ringraft cluster config set max-value-bytes 16MiB",
			client.ErrConditionNotMet, describe(o.Key), longest, limits.MaxValue)
	}
	return nil
}

func longestElement(past *pastSlot, key []byte) (longest int, err error) {
	source := dump.Collection{Now: past.Now, Do: func(name string, args ...[]byte) (collection.Answer, error) {
		res := op.Elements{Key: key, Name: []byte(name), Args: args}.Read(past)
		answer, err := res.Elements()
		if err != nil { // a nil *op.Error is no nil error
			return answer, err
		}
		return answer, nil
	}}
	err = source.Read(rdb.Part{}, func(p *rdb.Part) error {
		for _, e := range p.Elements {
			longest = max(longest, len(e.Name), len(e.Value))
		}
		for _, e := range p.Entries {
			for _, field := range e.Fields {
				longest = max(longest, len(field))
			}
		}
		return nil
	})
	return longest, err
}
