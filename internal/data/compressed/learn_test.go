package compressed

import (
	"bytes"
	"math/rand/v2"
	"testing"

	"pgregory.net/rapid"
)

// Dictionary builders tend to fail on few samples, and on samples that are all alike or have a tiny alphabet.
func TestDegenerateSamplesComeBackWhole(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		random := rand.New(rand.NewPCG(rapid.Uint64().Draw(t, "seed"), 0))
		alphabet := rapid.SampledFrom([]int{1, 2, 3, 16, 256}).Draw(t, "alphabet")
		text := func(length int) []byte {
			b := make([]byte, length)
			for i := range b {
				b[i] = byte(random.IntN(alphabet))
			}
			return b
		}
		common := bytes.Repeat(text(rapid.IntRange(1, 300).Draw(t, "period")), rapid.IntRange(1, 8).Draw(t, "repetitions"))
		ownBytes := rapid.SampledFrom([]int{0, 1, 4, 200}).Draw(t, "own bytes")
		samples := make([][]byte, rapid.IntRange(0, 70).Draw(t, "samples"))
		for i := range samples {
			samples[i] = append(text(random.IntN(2)*ownBytes), common...)
			for !Suits(samples[i]) {
				samples[i] = append(samples[i], common...)
			}
			samples[i] = append(samples[i], text(ownBytes)...)
		}
		Learn("", samples, nil)
		d := build("", samples) // also one that gains too little
		encoders := NewEncoders(1)
		for _, plain := range samples {
			stored := encoders.Append(nil, plain, d)
			if len(stored) == 0 {
				continue
			}
			got, err := AppendPlain(nil, stored, d)
			if err != nil || !bytes.Equal(got, plain) {
				t.Fatalf("%x comes back as %x, %v", plain, got, err)
			}
		}
	})
}
