package op

import (
	"fmt"
	"slices"
)

// A write of several operations first runs them on an overlay, unless they cannot fail. So it changes all records or none.

// ApplyAll runs the operations in order, all of them or none: it rehearses them
// first. The error is that of the first one that would be refused; one whose
// condition does not hold counts as refused, since it is part of a whole.
func ApplyAll(s State, ops []Op, quiet bool) ([]Result, *Error) {
	if err := WithinQuotas(s, ops); err != nil {
		return nil, err
	}
	if !Succeed(s, ops, 0) {
		rehearsal := NewTrialOverlay(s)
		rehearsal.brief, rehearsal.quiet = true, true
		if _, err := Rehearse(rehearsal, ops); err != nil {
			return nil, err
		}
	}
	return RunTogether(s, ops, quiet), nil
}

// TryAll rehearses operations that must leave spare bytes. It returns the payload of their results.
func TryAll(s State, ops []Op, spare int64) (payload int, err *Error) {
	rehearsal := NewTrialOverlay(s)
	rehearsal.grown = spare
	rehearsal.quiet = true
	_, err = Rehearse(rehearsal, ops)
	return rehearsal.payload, err
}

// EffectsOf rehearses operations, and returns what they would do to each record. That is valid until the next change. If it is quiet, it
// returns no results. lean is as in [Part].
func EffectsOf(s State, ops []Op, quiet, lean bool) (effects []Effect, results []Result, err *Error) {
	if err := WithinQuotas(s, ops); err != nil {
		return nil, nil, err
	}
	rehearsal := &overlay{State: s, changed: make(map[string]*change, len(ops)), order: make([]string, 0, len(ops)), quiet: quiet}
	results, err = Rehearse(rehearsal, ops)
	if err != nil {
		return nil, nil, err
	}
	effects = slices.Grow(effects, len(rehearsal.order))
	for _, key := range rehearsal.order { // more than the operations name: also pages of collections
		e := rehearsal.effectOn([]byte(key), lean)
		effects = append(effects, e)
		slot := s.SlotHash().SlotOf(e.Key)
		s.Raise(slot, rehearsal.raised[slot]) // no later collection gets the id of a new one here
	}
	return effects, results, nil
}

// ReserveOnly keeps room for records, if s is a rehearsal that need not keep them.
func ReserveOnly(s State, grow int64) (reserved bool, err *Error) {
	rehearsal, rehearsed := s.(*overlay)
	if !rehearsed || !rehearsal.brief {
		return false, nil
	}
	rehearsal.grown += grow
	return true, rehearsal.fits()
}

// RunTogether runs operations that are known to succeed. If it is quiet, it returns no results.
func RunTogether(s State, ops []Op, quiet bool) (results []Result) {
	if !quiet {
		results = make([]Result, len(ops))
	}
	Together(s, func() {
		for i, o := range ops {
			if res := Run(s, o); !quiet {
				results[i] = res
			}
		}
	})
	return results
}

// sure is an operation that can only fail if there is no room.
type sure interface {
	// Grows returns how many bytes must stay that are new, at most. It returns false if the operation can fail for other reasons.
	Grows(s State) (int64, bool)
}

// Succeed reports whether the operations cannot fail, as far as that can be seen at once. They must leave spare bytes.
func Succeed(s State, ops []Op, spare int64) bool {
	all := spare
	for _, o := range ops {
		x, ok := o.(sure)
		if !ok {
			return false
		}
		grow, ok := x.Grows(s)
		if !ok {
			return false
		}
		all += grow
	}
	return s.Fits(all)
}

// Rehearse returns the results that the operations would have, or why they, or an
// answer that holds all their results, would fail.
func Rehearse(s *overlay, ops []Op) (results []Result, err *Error) {
	if !s.quiet {
		results = make([]Result, len(ops))
	}
	size := 0
	s.ops = ops
	uses := lastUses{ops: ops, hash: s.SlotHash()}
	for i, o := range ops {
		known := len(s.order)
		res := Run(s, o)
		if s.trial && s.grown > keptInRehearsal && uses.isLast(i) {
			s.dropValues(s.order[known:])
		}
		if !s.quiet {
			results[i] = res
		}
		s.payload += res.Payload()
		if size += res.Payload(); i >= MaxTxnCommands && i < MaxTxnKeys {
			size += PartCost
		}
		switch {
		case res.Err != nil:
			return nil, res.Err
		case s.full != nil:
			return nil, s.full
		case res.Unmet:
			return nil, &Error{Kind: KindConflict, Field: "cond", Message: fmt.Sprintf("of operation %d (%s) does not hold", i, o.Code())}
		case size > MaxPayload:
			return nil, ErrAnswerTooLarge()
		}
	}
	return results, nil
}

// keptInRehearsal is how many bytes a trial stores before it drops the values that no later operation reads.
const keptInRehearsal = 1 << 20

// dropValues keeps only the lengths of some changed records, as far as they belong to one key.
func (o *overlay) dropValues(keys []string) {
	for _, key := range keys {
		kind := KindOf([]byte(key))
		if c := o.changed[key]; c != nil && (kind == ValueKind || kind == PageKind) {
			c.Value = nil
		}
	}
}

// lastUses finds the last operation on each key.
type lastUses struct {
	ops   []Op
	hash  Hash
	byKey map[string]int // nil until the first question
}

func (u *lastUses) isLast(i int) bool {
	if u.byKey == nil {
		u.byKey = make(map[string]int, len(u.ops)-i)
		for later := i; later < len(u.ops); later++ {
			u.byKey[string(u.keyAt(later))] = later
		}
	}
	return u.byKey[string(u.keyAt(i))] == i
}

func (u *lastUses) keyAt(i int) []byte { return u.ops[i].(Keyful).KeyAt(u.hash, 0) }

func ErrAnswerTooLarge() *Error {
	return Invalid("txn", "its answer would exceed %d bytes; read fewer values", MaxPayload)
}

func Run(s State, o Op) Result {
	if write, ok := o.(Write); ok {
		return write.Apply(s)
	}
	return o.(Read).Read(s) // what can be part of a transaction is one of the two
}
