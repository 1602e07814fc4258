package compressed

import (
	"bytes"
	"fmt"
	"slices"
	"testing"

	"github.com/ringraft/ringraft/integration/testkit/cachevalue"
)

func learn(t testing.TB, scope string, model cachevalue.Model) *Dictionary {
	t.Helper()
	d, _ := Learn(scope, model.Values(64, 600), nil)
	if d == nil {
		t.Fatalf("model %d gives no dictionary", model)
	}
	return d
}

func TestValuesComeBackThroughAnyEncoder(t *testing.T) {
	t.Parallel()
	dictionaries := []*Dictionary{nil, learn(t, "a", 1), learn(t, "b", 2), learn(t, "c", 3)}
	encoders := NewEncoders(2)
	for i, length := range []int{1500, 2000, 16 << 10, windowBytes + 1, Longest, 5000} {
		for model, d := range dictionaries {
			plain := cachevalue.Model(model).Value(uint64(1000+i), length)
			stored := encoders.Append([]byte("head"), plain, d)[4:]
			got, err := AppendPlain([]byte("head"), stored, d)
			if err != nil || !bytes.Equal(got, slices.Concat([]byte("head"), plain)) || Length(stored) != length || DictionaryOf(stored) != d.ID() {
				t.Fatalf("%d bytes of model %d: %d stored, %d came back, error %v", length, model, len(stored), len(got)-4, err)
			}
		}
	}
	if len(encoders.idle) != 2 {
		t.Errorf("%d encoders are kept, want 2", len(encoders.idle))
	}
	encoders.Trim()
	encoders.Trim()
	if len(encoders.idle) != 0 {
		t.Errorf("%d idle encoders outlive two trims", len(encoders.idle))
	}
}

func TestADictionaryShrinksShortValues(t *testing.T) {
	t.Parallel()
	encoders, d := NewEncoders(2), learn(t, "", 1)
	plain := cachevalue.Model(1).Value(1000, 500)
	with, without := encoders.Append(nil, plain, d), encoders.Append(nil, plain, nil)
	if len(with) == 0 || len(with) > len(plain)/3 || len(without) > 0 && len(without) < len(plain)*2/3 {
		t.Errorf("%d bytes take %d with the dictionary, and %d without", len(plain), len(with), len(without))
	}
	if stored := encoders.Append(nil, cachevalue.Noise(1, 500), d); len(stored) > 0 {
		t.Errorf("noise is stored in %d bytes, want it plain", len(stored))
	}
}

func TestADictionaryHasNoTextOfAFewKeys(t *testing.T) {
	t.Parallel()
	samples := cachevalue.Model(1).Values(400, 400)
	secrets := map[string]bool{}
	for i := range samples {
		secret := fmt.Sprintf("%x", cachevalue.Noise(uint64(i/(leastValues-1)), 12))
		secrets[secret] = true
		samples[i] = slices.Concat(samples[i][:200], bytes.Repeat([]byte(secret), 20), samples[i][200:]) // repeats in a value count once
	}
	d, _ := Learn("", samples, nil)
	if d == nil {
		t.Fatal("there is no dictionary")
	}
	for secret := range secrets {
		for at := range len(secret) - gramBytes + 1 {
			if part := secret[at : at+gramBytes]; bytes.Contains(d.Encoded(), []byte(part)) {
				t.Fatalf("the dictionary has %q, which only %d keys had", part, leastValues-1)
			}
		}
	}
}

func TestOnlyABetterDictionaryIsLearned(t *testing.T) {
	t.Parallel()
	current := learn(t, "", 1)
	var noise [][]byte
	for i := range uint64(64) {
		noise = append(noise, cachevalue.Noise(i, 600))
	}
	for name, c := range map[string]struct {
		samples [][]byte
		want    bool
	}{
		"the same model": {cachevalue.Model(1).Values(200, 600), false},
		"another model":  {cachevalue.Model(2).Values(200, 600), true},
		"noise":          {noise, false},
		"a few values":   {cachevalue.Model(2).Values(leastValues, 600), false},
		"no values":      {nil, false},
	} {
		d, _ := Learn("", c.samples, current)
		if got := d != nil; got != c.want {
			t.Errorf("%s: learned %t, want %t", name, got, c.want)
		}
	}
}

func TestScopesShareNoDictionary(t *testing.T) {
	t.Parallel()
	a, b := learn(t, "a:", 1), learn(t, "b:", 1)
	opened, err := Open(a.Encoded())
	if err != nil || opened.ID() != a.ID() || opened.Scope() != "a:" || a.ID() == b.ID() {
		t.Fatalf("ids %x and %x; opened: %v", a.ID(), b.ID(), err)
	}
	stored := NewEncoders(1).Append(nil, cachevalue.Model(1).Value(1000, 500), a)
	for _, wrong := range []*Dictionary{b, nil} {
		if _, err := AppendPlain(nil, stored, wrong); err == nil {
			t.Errorf("a value is decoded with the dictionary %x", wrong.ID())
		}
	}
}

func TestAnEstimateIsCloseToWhatIsStored(t *testing.T) {
	t.Parallel()
	var values [][]byte
	for i := range uint64(1200) {
		values = append(values, [][]byte{cachevalue.Model(1).Value(i, 700), cachevalue.Noise(i, 200), []byte("17")}[i%3])
	}
	plain, estimated := Estimate(values[:600])
	real := storedBytes(values[600:], learn(t, "", 1))
	if plain != 200*902 || estimated < real*9/10 || estimated > real*11/10 {
		t.Errorf("%d bytes are estimated at %d, and others like them take %d", plain, estimated, real)
	}
}

// FuzzAppendPlain checks that no stored bytes cause a panic, or a value of another length than they announce.
func FuzzAppendPlain(f *testing.F) {
	d, encoders := learn(f, "", 1), NewEncoders(2)
	f.Add(encoders.Append(nil, cachevalue.Model(1).Value(1000, 300), d))
	f.Add(encoders.Append(nil, cachevalue.Model(1).Value(1000, 3000), nil))
	f.Add(encoders.Append(nil, make([]byte, Longest), nil))
	f.Fuzz(func(t *testing.T, stored []byte) {
		dictionary := d
		if DictionaryOf(stored) != d.ID() {
			dictionary = nil
		}
		buffer := Buffer(stored)
		plain, err := AppendPlain(buffer, stored, dictionary)
		if err == nil && (len(plain) != Length(stored) || !Suits(plain) || &plain[0] != &buffer[:1][0]) {
			t.Errorf("%d bytes are announced, and %d came, or in other memory", Length(stored), len(plain))
		}
	})
}

// FuzzOpen checks that each dictionary that a group accepts gives its values back.
func FuzzOpen(f *testing.F) {
	f.Add(learn(f, "cache:", 1).Encoded())
	plain := cachevalue.Model(1).Value(1000, 2000)
	encoders := NewEncoders(1)
	f.Fuzz(func(t *testing.T, encoded []byte) {
		d, err := Open(encoded)
		if err != nil {
			return
		}
		stored := encoders.Append(nil, plain, d)
		got, err := AppendPlain(nil, stored, d)
		if len(stored) > 0 && !bytes.Equal(got, plain) {
			t.Errorf("the value does not come back: %v", err)
		}
	})
}
