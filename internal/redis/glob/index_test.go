package glob

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

func TestAnIndexFindsWhatEachPatternMatches(t *testing.T) {
	t.Parallel()
	dice := rand.New(rand.NewPCG(1, 2))
	draw := func(letters string) string {
		text := strings.Repeat("a", dice.IntN(8)/7*(indexedPrefix-1))
		for range dice.IntN(6) {
			text += string(letters[dice.IntN(len(letters))])
		}
		return text
	}
	var index Index
	model := map[string]*Pattern{}
	for step := range 5000 {
		pattern := draw(`aab**?[]^-\`)
		index.Add(pattern)
		model[pattern] = Compile([]byte(pattern))
		if all := slices.Sorted(maps.Keys(model)); step%500 > 200 {
			pattern = all[dice.IntN(len(all))]
			index.Remove(pattern)
			delete(model, pattern)
		}
		name := []byte(draw(`aaabb*]\`))
		var want []string
		for pattern, compiled := range model {
			if compiled.Match(name) {
				want = append(want, pattern)
			}
		}
		slices.Sort(want)
		if got := slices.Sorted(index.Matching(name)); !slices.Equal(got, want) || index.Len() != len(model) {
			t.Fatalf("%q matches %q, want %q", name, got, want)
		}
	}
}

func TestAnIndexRunsOnlyThePatternsWhoseLiteralsANameHas(t *testing.T) {
	t.Parallel()
	var index Index
	for i := range 1000 {
		index.Add(fmt.Sprintf("user:%d:*", i))
		index.Add(fmt.Sprintf("*:%d:[a-z]*", i))
	}
	run := 0
	for range index.candidates([]byte("user:77:inbox")) {
		run++
	}
	if run != 2 {
		t.Errorf("%d patterns are run, want 2", run)
	}
}
