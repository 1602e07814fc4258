package archive

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/internal/data/collection"
	"github.com/ringraft/ringraft/internal/op"
)

func command(line string) op.Element {
	words := bytes.Fields([]byte(line))
	return op.Element{Key: []byte("k"), Name: words[0], Args: words[1:]}
}

func historyOfK(t *testing.T, r *recorder, since int) (changes []Change) {
	r.segment()
	must(0, readerOf(t, r.store.Objects()).History(t.Context(), []byte("k"), When{Time: second(since)}, func(c Change) error {
		changes = append(changes, c)
		return nil
	}))
	return changes
}

func TestHistoryNamesWhatHasChangedInACollection(t *testing.T) {
	for commands, want := range map[string]string{
		"hset a 1 b 2; hset a 3":                              "element 0 [a 1]>[a 3]",
		"hset a 1 b 2; hset a 1":                              "",
		"hset a 1 b 2; hpexpire 5000 fields 1 a":              fmt.Sprintf("deadline 0 []>[a %d]", second(7)),
		"hset a 1 b 2; hpexpire 5000 fields 1 a; hdel a":      "element 0 [a 1]>[]",
		"sadd a b; srem a":                                    "element 0 [a]>[]",
		"zadd 1 a 2 b; zincrby 0.5 a":                         "element 0 [a 1]>[a 1.5]",
		"rpush a b c; lpop":                                   "element 0 [a]>[]",
		"rpush a b c; lset 1 x":                               "element 1 [b]>[x]",
		"rpush a b c; linsert before c x":                     "element 2 []>[x]",
		"xadd 1-1 f v; xadd 2-1 g w":                          "element 0 []>[2-1 g w]",
		"xadd 1-1 f v; xgroup|create g 0":                     "group 0 []>[g 0-0]",
		"xadd 1-1 f v; xgroup|create g 0; xreadgroup g ann >": "group 0 [g 0-0]>[g 1-1], pending 0 []>[g 1-1 1]",
	} {
		r := newRecorder(t, true, Keys{})
		for i, line := range strings.Split(commands, ";") {
			r.apply(1+i, command(line))
		}
		changes := historyOfK(t, r, 0)
		var got []string
		if d := changes[len(changes)-1].Difference; d != nil {
			for _, c := range d.Changes {
				got = append(got, fmt.Sprintf("%s %d %s>%s", c.Of, c.Index, c.Old, c.New))
			}
		}
		if strings.Join(got, ", ") != want {
			t.Errorf("%s: got %q, want %q", commands, got, want)
		}
	}
}

// In these commands, N is a number and V a value. The words after * are repeated.
var randomChanges = map[string][]string{
	"hgetall":                {"hset * N V", "hset * N V", "hdel * N"},
	"smembers":               {"sadd * N", "sadd * N", "srem * N"},
	"zrange 0 -1 withscores": {"zadd * N N", "zadd * N N", "zrem * N", "zremrangebyrank 5 90"},
	"lrange 0 -1":            {"rpush * V", "lpush * V", "lpop 3", "rpop 70", "lset 2 V", "ltrim 1 -2"},
}

func randomChange(random *rand.Rand, patterns []string) op.Element {
	head, repeated, _ := strings.Cut(patterns[random.IntN(len(patterns))], "*")
	words := strings.Fields(head + strings.Repeat(repeated, []int{1, 1, 4, 150}[random.IntN(4)]))
	for i, word := range words {
		switch word {
		case "N":
			words[i] = fmt.Sprint(random.IntN(3000))
		case "V":
			words[i] = fmt.Sprint("value", random.Uint64())
		}
	}
	return command(strings.Join(words, " "))
}

// rowsOf returns the sorted elements of k.
func rowsOf(r *recorder, read string) (rows []string) {
	res, _ := r.state.Reads().ReadInto(nil, op.Elements(command(read)), 0, nil)
	answer, _ := res.Elements()
	width := 1
	if answer.Shape == collection.Dict || answer.Shape == collection.Scored {
		width = 2
	}
	for row := range slices.Chunk(answer.List, width) {
		rows = append(rows, fmt.Sprintf("%s", row))
	}
	return slices.Sorted(slices.Values(rows))
}

// TestDifferencesLeadFromEachStateToTheNext while a collection grows from one record to many pages.
func TestDifferencesLeadFromEachStateToTheNext(t *testing.T) {
	t.Parallel()
	for read, patterns := range randomChanges {
		r := newRecorder(t, true, Keys{})
		random := rand.New(rand.NewPCG(3, 4))
		states := map[int64][]string{}
		for step := 1; step <= 80; step++ {
			r.apply(step, randomChange(random, patterns), set("other", step), randomChange(random, patterns))
			states[second(step)] = rowsOf(r, read)
		}
		compared := 0
		for _, c := range historyOfK(t, r, 0) {
			if c.Difference == nil {
				continue
			}
			compared++
			rows := slices.Clone(states[c.Time-1000])
			for _, change := range c.Difference.Changes {
				if change.Old != nil {
					i := slices.Index(rows, fmt.Sprintf("%s", change.Old))
					if i < 0 {
						t.Fatalf("%s at %d: %s was not there", read, c.Time-epoch, change.Old)
					}
					rows = slices.Delete(rows, i, i+1)
				}
				if change.New != nil {
					rows = append(rows, fmt.Sprintf("%s", change.New))
				}
			}
			slices.Sort(rows)
			if want := states[c.Time]; !slices.Equal(rows, want) || c.Difference.Len != len(want) {
				t.Fatalf("%s at %d: the changes give %d of %d elements, want %d", read, c.Time-epoch, len(rows), c.Difference.Len, len(want))
			}
		}
		if compared < 50 {
			t.Errorf("%s: only %d of 80 steps have a difference", read, compared)
		}
	}
}

func TestALargeChangeIsCountedWhole(t *testing.T) {
	r := newRecorder(t, true, Keys{})
	r.apply(1, command("rpush"+strings.Repeat(" element", 5000)))
	r.apply(3, command("ltrim 0 9"))
	changes := historyOfK(t, r, 2)
	if d := changes[1].Difference; d == nil || d.Total != 4990 || len(d.Changes) != 1000 || d.Len != 10 || d.Changes[0].Index != 10 {
		t.Errorf("got %.200v, want 1000 of 4990 changes from index 10 on", d)
	}
}
