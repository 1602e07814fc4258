package lockop

import (
	"testing"

	"github.com/ringraft/ringraft/integration/testkit/search"
)

// A model of the protocol of [Fenced] for a lock in another group than the data. The test searches all states in
// which it can be, with requests that arrive as late as they like.

// fenceRules are the rules of the protocol. Each fault breaks one of them.
type fenceRules struct {
	admission, guard int  // admissionTime and guardTime
	looks            bool // a token is only admitted after the holder has seen that it holds the lock
	limited          bool // it is admitted only for a while after the group's time was noted
	exact            bool // there are transactions that compare the lock itself
	raises           bool // and they write the guard

	holders int // of the lock, one after the other
	time    int // of the data's group, at which the model ends
	writes  int // of each holder after its admission
}

const fenceHolders = 3 // at most

// fenceState is a state of the model. Holder i has the token i+1.
type fenceState struct {
	time   int
	passed int  // the lock: holder i holds it at 2i, and nobody at 2i+1
	newest int  // the token in the guard
	ends   int  // the guard
	last   int  // the token of the last write
	late   bool // it came after one with a newer token
	holder [fenceHolders]struct {
		step  int // 0: has not begun, 1: has noted the time, 2: has seen that it holds the lock, 3: was admitted
		until int // when it can no longer be admitted
		left  int // writes
	}
}

func (r fenceRules) Start() (s fenceState) {
	for i := range s.holder {
		s.holder[i].left = r.writes
	}
	return s
}

func (r fenceRules) Wrong(s fenceState) string {
	if s.late {
		return "an older holder has written after a newer one"
	}
	return ""
}

func (r fenceRules) Steps(s fenceState, step func(to fenceState, what string)) {
	if s.time < r.time {
		to := s
		to.time++
		step(to, "time goes on")
	}
	if s.passed < 2*r.holders-1 {
		to := s
		to.passed++
		step(to, "the lock passes on")
	}
	guard := s.newest
	if s.ends <= s.time {
		guard = 0
	}
	for i := range r.holders {
		name, token, holds := string(rune('A'+i)), i+1, s.passed == 2*i
		write := func(what string, to fenceState) {
			to.last, to.late = token, token < s.last
			step(to, name+what)
		}
		to, h := s, s.holder[i]
		switch {
		case h.step == 0 && s.passed >= 2*i: // it was granted, and may begin as late as it likes
			to.holder[i].step, to.holder[i].until = 1, s.time+r.admission
			if !r.limited {
				to.holder[i].until = r.time + 1
			}
			step(to, name+" notes the time")
		case h.step == 1 && (holds || !r.looks):
			to.holder[i].step = 2
			step(to, name+" sees that it holds the lock")
		case h.step == 2 && s.time < h.until && guard <= token:
			to.newest, to.ends, to.holder[i].step = token, s.time+r.guard, 3
			write(" is admitted and writes", to)
		case h.step == 3 && h.left > 0 && guard == token:
			if s.ends-s.time <= r.guard/2 {
				to.ends = s.time + r.guard
			}
			to.holder[i].left--
			write(" writes", to)
		}
		if r.exact && holds && h.left > 0 && guard <= token {
			to := s
			to.holder[i].left--
			if r.raises {
				to.newest, to.ends = token, s.time+r.guard
			}
			write(" writes in a transaction with the lock", to)
		}
	}
}

func TestNoOlderHolderWritesAfterANewerOne(t *testing.T) {
	t.Parallel()
	if guardTime < AdmissionTime {
		t.Errorf("a guard lasts %d ms, less than the %d in which a token can be admitted", guardTime, AdmissionTime)
	}
	// With three holders, time 9 and two writes, the protocol was searched once, too: 11 million states.
	good := fenceRules{admission: 2, guard: 4, looks: true, limited: true, exact: true, raises: true, holders: 2, time: 8, writes: 2}
	for name, test := range map[string]struct {
		change func(*fenceRules)
		broken bool
	}{
		"the protocol":  {func(*fenceRules) {}, false},
		"three holders": {func(r *fenceRules) { r.holders, r.time, r.writes = 3, 6, 1 }, false},
		"a guard that lasts as long as the admission": {func(r *fenceRules) { r.guard = r.admission }, false},
		"a guard that ends before":                    {func(r *fenceRules) { r.admission, r.guard = 4, 2 }, true},
		"nobody looks at the lock":                    {func(r *fenceRules) { r.looks = false }, true},
		"an admission at any time":                    {func(r *fenceRules) { r.limited = false }, true},
		"transactions that leave the guard":           {func(r *fenceRules) { r.raises = false }, true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			rules := good
			test.change(&rules)
			r := search.Run(rules, 20_000_000)
			if (r.Wrong != "") != test.broken || !test.broken && !r.All {
				t.Error(r)
			}
			t.Log(r)
		})
	}
}
