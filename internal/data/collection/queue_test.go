package collection

import (
	"bytes"
	"reflect"
	"testing"

	"github.com/ringraft/ringraft/internal/data/tree"
)

// FuzzJobs gives any bytes to the commands on queues, as jobs and as outcomes. Those that are taken are encoded again as they were.
func FuzzJobs(f *testing.F) {
	j := Job{Body: []byte("b"), ID: []byte("i"), Order: []byte("o"), Priority: -3, Delay: 5, Most: 2, Keep: 9}
	o := Outcome{Number: 1_000_000, Token: 7, Step: StepAgain, After: 3, Note: []byte("no"), Next: []byte("n")}
	f.Add(j.Append(nil), o.Append(nil), ClaimArgs(3, 50))
	f.Fuzz(func(t *testing.T, job, outcome, first []byte) {
		if j, err := ReadJob(job); err == nil {
			if again, err := ReadJob(j.Append(nil)); err != nil || !reflect.DeepEqual(again, j) {
				t.Fatalf("%+v is read again as %+v, %v", j, again, err)
			}
		}
		c := Call{Tree: tree.New(memory{}), Now: 1000, Token: 7}
		for _, command := range []struct {
			name string
			args [][]byte
		}{
			{"queue|push", [][]byte{first, job}}, {"queue|push", [][]byte{PushArgs(0), job, job}}, {"queue|schedule", [][]byte{[]byte("s"), []byte("c"), job}},
			{"queue|claim", [][]byte{first, []byte("w"), outcome}}, {"queue|claim", [][]byte{ClaimArgs(9, 5), []byte("w")}},
			{"queue|save", [][]byte{SettleArgs(false), outcome}}, {"queue|next", [][]byte{[]byte("s"), first}}, {"queue|jobs", [][]byte{[]byte("r"), first, []byte("9")}},
			{"queue|job", [][]byte{job}}, {"queue|status", nil},
		} {
			c.Now += 10
			Find([]byte(command.name)).Do(&c, command.args)
			c.Answer = Answer{}
		}
	})
}

// TestAClaimEndsWithItsAnswer: what is claimed fits into one.
func TestAClaimEndsWithItsAnswer(t *testing.T) {
	t.Parallel()
	c := tree.New(memory{})
	large := Job{Body: bytes.Repeat([]byte("b"), answerSize/2)}
	for range 4 {
		if a, _ := Find([]byte("queue|push")).Do(&Call{Tree: c, Now: 1}, [][]byte{PushArgs(0), large.Append(nil)}); a.Err != nil {
			t.Fatal(a.Err)
		}
	}
	for _, want := range []int{2, 2, 0} {
		if a, _ := Find([]byte("queue|claim")).Do(&Call{Tree: c, Now: 1}, [][]byte{ClaimArgs(10, 1000), nil}); len(a.List) != want {
			t.Errorf("claimed %d jobs, want %d", len(a.List), want)
		}
	}
}

// TestACommandSeesWhatItHasDone with the jobs before: two with the same id, and two outcomes of the same job.
func TestACommandSeesWhatItHasDone(t *testing.T) {
	t.Parallel()
	c := tree.New(memory{})
	do := func(name string, args ...[]byte) Answer {
		t.Helper()
		a, _ := Find([]byte(name)).Do(&Call{Tree: c, Now: 1, Token: 7}, args)
		if a.Err != nil {
			t.Fatal(a.Err)
		}
		return a
	}
	j := Job{ID: []byte("i")}
	if pushed := do("queue|push", PushArgs(0), j.Append(nil), j.Append(nil)).List; string(pushed[1]) != "-"+string(pushed[0]) {
		t.Errorf("pushed %q; want the same job twice", pushed)
	}
	claimed, err := ReadJob(do("queue|claim", ClaimArgs(2, 1000), nil).List[0])
	if err != nil {
		t.Fatal(err)
	}
	o := Outcome{Number: claimed.Number, Token: claimed.Token, Step: StepDone}
	if counts := do("queue|settle", SettleArgs(false), o.Append(nil), o.Append(nil)).Value; !bytes.Equal(counts, []byte{1, 0}) {
		t.Errorf("the outcomes count %v; want the first one alone", counts)
	}
}

// TestOnlySaveLetsJobsGrow: queue|settle is done even if the memory is full.
func TestOnlySaveLetsJobsGrow(t *testing.T) {
	t.Parallel()
	o := Outcome{Step: StepExtend, Result: make([]byte, MaxJobNote+1)}
	for name, want := range map[string]error{"queue|save": nil, "queue|settle": errOutcome} {
		if err := Find([]byte(name)).Check([][]byte{SettleArgs(false), o.Append(nil)}); err != want {
			t.Errorf("%s: %v, want %v", name, err, want)
		}
	}
}
