package client

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/ringraft/ringraft/internal/op"
)

// ErrConditionNotMet matches every [ConditionError].
var ErrConditionNotMet = errors.New("condition not met")

// ConditionError means that the condition of a write did not hold. Nothing changed. The fields show
// what the key held at that moment.
type ConditionError struct {
	Key     string // "" for a condition on several keys
	Found   bool   // the key existed; if not, the rest is zero
	Version uint64
	TTL     time.Duration // time left to live, in whole ms; 0: it does not expire
	Value   []byte        // with ShowValue
	Number  int64         // of an Add beyond its bounds: the integer that the key or the [Counter] has
	Bound   *int64        // of such an Add: the bound
}

func (e *ConditionError) Error() string {
	switch {
	case e.Bound != nil:
		return fmt.Sprintf("%v: the value is %d, and the sum would be beyond %d", ErrConditionNotMet, e.Number, *e.Bound)
	case !e.Found:
		return fmt.Sprintf("%v: the key does not exist", ErrConditionNotMet)
	}
	return fmt.Sprintf("%v: the key has version %d", ErrConditionNotMet, e.Version)
}

// Is reports whether target is ErrConditionNotMet.
func (e *ConditionError) Is(target error) bool { return target == ErrConditionNotMet }

// unmet returns the error that tells what res says of the key.
func unmet(key string, res op.Result) *ConditionError {
	return &ConditionError{
		Key: key, Found: res.Found, Version: res.Version, TTL: duration(res.TTL),
		Value: res.Value, Number: res.Number,
	}
}

// unmetBy is unmet for what o does to one key. It also tells the bound that was in the way.
func unmetBy(o op.Op, key string, res op.Result) error {
	err := unmet(key, res)
	if o, ok := o.(op.Add); ok {
		if bound, passed := o.Passed(res); passed {
			err.Bound = &bound
		}
	}
	return err
}

// IfAbsent makes a write happen only if the key does not exist. Otherwise nothing changes, and the
// call fails with a [ConditionError]. A write takes at most one If option. In SetMany and
// DeleteMany, the condition must hold for all keys of a batch.
func IfAbsent() WriteOption { return require(ifAbsent, op.Cond{Kind: op.CondAbsent}) }

// IfPresent makes a write happen only if the key exists, see [IfAbsent].
func IfPresent() WriteOption { return require(ifPresent, op.Cond{Kind: op.CondPresent}) }

// IfVersion makes a write happen only if the key has this version, see [IfAbsent]. Versions never
// repeat, so nobody has changed the key since it had this version.
func IfVersion(version uint64) WriteOption {
	return require(ifVersion, op.Cond{Kind: op.CondVersion, Version: version})
}

// IfValue makes a write happen only if the key has this value, see [IfAbsent]. The key may have had
// other values meanwhile.
func IfValue(value []byte) WriteOption {
	return require(ifValue, op.Cond{Kind: op.CondValue, Value: value})
}

// IfAnswer makes a write happen only if the collection at the key answers want to a Redis command, as in
// IfAnswer("Oslo", "hget", "city"). The command must read a single element, or count them. See [IfAbsent].
func IfAnswer(want, command string, args ...string) WriteOption {
	return require(ifAnswer, op.Cond{Kind: op.CondAnswer, Value: []byte(want), Question: question(command, args)})
}

// IfWithin is [IfAnswer] for an integer from least to most. With IfWithin(0, 99, "llen"), a [List.Push] happens only if the list has
// at most 99 elements. A collection that does not exist has the length 0.
func IfWithin(least, most int64, command string, args ...string) WriteOption {
	q := question(command, args)
	q.Min, q.Max = &least, &most
	return require(ifAnswer, op.Cond{Kind: op.CondAnswer, Question: q})
}

func question(command string, args []string) *op.Question {
	return &op.Question{Name: []byte(strings.ToLower(command)), Args: bytesOf(args)}
}

// ShowValue puts the value that the key holds into the [ConditionError]. It goes with any condition.
func ShowValue() WriteOption {
	return func(o *writeOptions) {
		o.give(showValue, 0)
		o.cond.Show = true
	}
}

func require(opt option, cond op.Cond) WriteOption {
	return func(o *writeOptions) {
		o.give(opt, conditions)
		show := o.cond.Show
		o.cond = cond
		o.cond.Show = show
	}
}
