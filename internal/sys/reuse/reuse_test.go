package reuse

import (
	"bytes"
	"testing"
)

func TestOnlyTheBuildTagOverwrites(t *testing.T) {
	for name, test := range map[string]struct {
		use             func(b []byte) []byte // gets the first five bytes of abcdef
		result          string
		plain, poisoned string // all six bytes afterwards, with # for the pattern
	}{
		"Poison":             {func(b []byte) []byte { Poison(b); return nil }, "", "abcdef", "#####f"},
		"Empty":              {func(b []byte) []byte { return append(Empty(b), 'x') }, "x", "xbcdef", "x####f"},
		"Replace by a part":  {func(b []byte) []byte { return Replace(b, b[1:4]) }, "bcd", "bcddef", "bcd##f"},
		"Replace in place":   {func(b []byte) []byte { return Replace(b, []byte("123456")) }, "123456", "123456", "123456"},
		"Replace, and leave": {func(b []byte) []byte { return Replace(b, []byte("1234567")) }, "1234567", "abcdef", "#####f"},
	} {
		memory := []byte("abcdef")
		result := test.use(memory[:5:6])
		want := test.plain
		if Poisoning {
			want = test.poisoned
		}
		got := bytes.ReplaceAll(memory, []byte{pattern}, []byte("#"))
		if string(result) != test.result || string(got) != want {
			t.Errorf("%s returns %q and leaves %q, want %q and %q", name, result, got, test.result, want)
		}
	}
}

func TestEmptyZeroesOtherElements(t *testing.T) {
	numbers := []int{7}
	emptied := Empty(numbers)
	if len(emptied) != 0 || (numbers[0] == 0) != Poisoning {
		t.Errorf("got %v, and left %v; the build tag poison is %v", emptied, numbers, Poisoning)
	}
}

func TestRecallOverwritesOnlyTheNewestCopies(t *testing.T) {
	var loans Loans
	if loans.Lend(nil) != nil || loans.Lend([]byte{}) == nil {
		t.Error("a copy confuses nil and empty")
	}
	original := []byte{1}
	oldest := loans.Lend(original)
	var newest []byte
	for range maxLoans {
		newest = loans.Lend(original)
	}
	loans.Recall()
	if original[0] != 1 || oldest[0] != 1 || newest[0] != pattern {
		t.Errorf("the original is %x, the oldest copy %x, and the newest %x; want 01, 01 and %x", original, oldest, newest, pattern)
	}
}
