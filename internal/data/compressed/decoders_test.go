package compressed

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/ringraft/ringraft/integration/testkit/cachevalue"
)

// learnedValue is a value with a dictionary of its own.
type learnedValue struct {
	dictionary    *Dictionary
	plain, stored []byte
}

func learnValues(n int) (all []learnedValue) {
	encoders := NewEncoders(1)
	for i := range n {
		values := cachevalue.Model(1+i).Values(32, 600)
		d, _ := Learn(fmt.Sprint(i), values, nil)
		all = append(all, learnedValue{d, values[0], encoders.Append(nil, values[0], d)})
	}
	return all
}

func TestDictionariesKeepNoMoreDecodersThanTheirNodeAllows(t *testing.T) {
	t.Parallel()
	const most = 2
	decoders := NewDecoders(most)
	all := learnValues(3 * most)
	read := func(values []learnedValue) {
		for _, v := range values {
			decoders.Serve(v.dictionary)
			got, err := AppendPlain(nil, v.stored, v.dictionary)
			if err != nil || !bytes.Equal(got, v.plain) {
				t.Fatalf("dictionary %s: %.50q, %v", v.dictionary.Scope(), got, err)
			}
		}
	}
	wantKept := func(want string) {
		t.Helper()
		got := ""
		for _, v := range all {
			got += fmt.Sprint(len(v.dictionary.kept))
		}
		if got != want {
			t.Errorf("the dictionaries keep %s decoders, want %s", got, want)
		}
	}
	read(all)
	read(all)
	wantKept("110000")
	decoders.Trim()
	read(all[3:])
	wantKept("000110")
}

func BenchmarkDecodingWithAChangeOfTheDictionary(b *testing.B) {
	all := learnValues(2)
	plain := Buffer(all[0].stored)
	for i := 0; b.Loop(); i++ {
		plain, _ = AppendPlain(plain[:0], all[i%2].stored, all[i%2].dictionary)
	}
}
