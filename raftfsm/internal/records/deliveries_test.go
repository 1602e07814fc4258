package records_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/raftfsm"
	. "github.com/ringraft/ringraft/raftfsm/internal/fsmtest"
)

// popOf returns the n-th pop of a node.
func popOf(n int, o op.Element) op.Pop {
	return op.Pop{Element: o, Delivery: fmt.Appendf(nil, "%0*d", op.DeliverySize, n)}
}

// elementsOf returns the elements of a list, or the members and scores of a sorted set.
func elementsOf(t Failer, f *raftfsm.FSM, key, read string) string {
	t.Helper()
	res := Read(f, op.Elements(Element(key, read)), 0, nil)
	a, err := res.Elements()
	if err != nil {
		t.Fatalf("%s of %s: %v", read, key, err)
	}
	var all []string
	for _, e := range a.List {
		all = append(all, string(e))
	}
	return strings.Join(all, " ")
}

func alive(op.DeliverySource) bool { return false }

// putBack does what the leader of the group does at a time.
func putBack(t Failer, f *raftfsm.FSM, now int64) (results []op.Result) {
	t.Helper()
	for _, o := range f.Txns().Undelivered(now, 100, alive) {
		results = append(results, Do(t, f, now, o)...)
	}
	return results
}

func TestElementsComeBackToTheirPlace(t *testing.T) {
	t.Parallel()
	const late = op.DeliveryTime + 100
	list, set := Element("k", "rpush a b c d"), Element("k", "zadd 1 a 2.5 b inf c")
	for name, test := range map[string]struct {
		first op.Element
		pops  []op.Element
		then  op.Write // before they come back
		want  string
	}{
		"one from the left":           {list, []op.Element{Element("k", "lpop")}, nil, "a b c d"},
		"several, one after another":  {list, []op.Element{Element("k", "lpop"), Element("k", "rpop"), Element("k", "lpop"), Element("k", "rpop")}, nil, "a b c d"},
		"several at once":             {list, []op.Element{Element("k", "lpop 2"), Element("k", "rpop 5")}, nil, "a b c d"},
		"an element was added":        {list, []op.Element{Element("k", "rpop")}, Element("k", "rpush e"), "a b c e d"},
		"the list was removed":        {list, []op.Element{Element("k", "rpop")}, op.Delete{Key: []byte("k")}, "d"},
		"members":                     {set, []op.Element{Element("k", "zpopmin 2"), Element("k", "zpopmax")}, nil, "a 1 b 2.5 c inf"},
		"a member got another score":  {set, []op.Element{Element("k", "zpopmin")}, Element("k", "zadd 9 a"), "b 2.5 a 9 c inf"},
		"nothing was there":           {list, []op.Element{Element("other", "lpop")}, nil, "a b c d"},
		"the list has another type":   {list, []op.Element{Element("k", "lpop 4")}, Element("k", "zadd inf x"), "x inf"},
		"the client has the elements": {list, []op.Element{Element("k", "lpop")}, op.MDelete{Keys: [][]byte{op.XXHash.DeliveryKey([]byte("k"), popOf(0, list).Delivery)}}, "b c d"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := Limited(1 << 30)
			Do(t, f, 1, test.first)
			for i, o := range test.pops {
				if res := Do(t, f, 2, popOf(i, o))[0]; res.Err != nil {
					t.Fatal(res.Err)
				}
			}
			if test.then != nil {
				Do(t, f, 3, test.then)
			}
			if early := f.Txns().Undelivered(op.DeliveryTime, 100, alive); len(early) > 0 {
				t.Errorf("%d are put back too early", len(early))
			}
			f = Restored(t, Persist(t, TakeSnapshot(t, f)))
			putBack(t, f, late)
			read := "lrange 0 -1"
			if strings.HasSuffix(test.want, " inf") {
				read = "zrange 0 -1 withscores"
			}
			if got := elementsOf(t, f, "k", read); got != test.want {
				t.Errorf("there is %q, want %q", got, test.want)
			}
			if left := f.Txns().Undelivered(2*late, 100, alive); len(left) > 0 || f.Stats().Keys != 1 {
				t.Errorf("%d deliveries and %d keys are left, want 0 and 1", len(left), f.Stats().Keys)
			}
		})
	}
}

// TestListEndsWhenItWouldHave: it was empty in between.
func TestListEndsWhenItWouldHave(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct{ ttl, want int64 }{
		"later":     {op.DeliveryTime + 1000, 900},
		"meanwhile": {1000, 0},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := Limited(1 << 30)
			Do(t, f, 0, Element("k", "rpush a"), op.Expire{Key: []byte("k"), TTL: test.ttl}, popOf(0, Element("k", "rpop")))
			putBack(t, f, op.DeliveryTime+100)
			if got := Read(f, op.Stat{Key: []byte("k")}, 0, nil); got.TTL != test.want || got.Found != (test.want > 0) {
				t.Errorf("the list is there: %v, for %d ms more, want %d", got.Found, got.TTL, test.want)
			}
		})
	}
}

// TestEveryElementIsSomewhere: in the list, on its way, or with a client.
func TestEveryElementIsSomewhere(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		f, now := Limited(1<<30), int64(1)
		pushed, pops := 0, 0
		onTheirWay, arrived := map[int][]string{}, map[string]bool{}
		t.Repeat(map[string]func(*rapid.T){
			"push": func(t *rapid.T) {
				Do(t, f, now, Element("k", fmt.Sprint(rapid.SampledFrom([]string{"lpush ", "rpush "}).Draw(t, "end"), pushed)))
				pushed++
			},
			"pop": func(t *rapid.T) {
				o := popOf(pops, Element("k", fmt.Sprint(rapid.SampledFrom([]string{"lpop ", "rpop "}).Draw(t, "end"), rapid.IntRange(1, 3).Draw(t, "count"))))
				a, err := Do(t, f, now, o)[0].Elements()
				if err != nil {
					t.Fatal(err)
				}
				for _, e := range a.List {
					onTheirWay[pops] = append(onTheirWay[pops], string(e))
				}
				pops++
			},
			"arrive": func(t *rapid.T) {
				n := rapid.IntRange(0, pops).Draw(t, "pop")
				if res := Do(t, f, now, op.Delete{Key: op.XXHash.DeliveryKey([]byte("k"), popOf(n, op.Element{}).Delivery)})[0]; res.Found {
					for _, e := range onTheirWay[n] {
						arrived[e] = true
					}
				}
			},
			"time": func(t *rapid.T) {
				now += rapid.Int64Range(0, op.DeliveryTime).Draw(t, "ms")
				putBack(t, f, now)
			},
			"restore": func(t *rapid.T) { f = Restored(t, Persist(t, TakeSnapshot(t, f))) },
		})
		putBack(t, f, now+op.DeliveryTime)
		there := strings.Fields(elementsOf(t, f, "k", "lrange 0 -1"))
		if len(there)+len(arrived) != pushed {
			t.Fatalf("%d elements are in the list and %d with clients, of %d", len(there), len(arrived), pushed)
		}
		slices.Sort(there)
		if len(slices.Compact(there)) != len(there) || slices.ContainsFunc(there, func(e string) bool { return arrived[e] }) {
			t.Fatalf("an element is there twice: %v, and with clients: %v", there, arrived)
		}
	})
}
