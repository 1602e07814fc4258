package compressed

import (
	"cmp"
	"encoding/binary"
	"slices"

	"github.com/klauspost/compress/zstd"

	"github.com/ringraft/ringraft/internal/sys/reuse"
)

const (
	// SampleBytes is how many bytes of samples [Learn] uses at most, and SamplePart how many of one value.
	SampleBytes = 512 << 10
	SamplePart  = 16 << 10
	// heldOutShare: one in so many samples only measures the dictionary.
	heldOutShare = 4

	// A dictionary has only text of which each gramBytes in a row are in leastValues samples.
	gramBytes   = 8
	leastValues = 8
	// textBytes bounds the text of a dictionary.
	textBytes = 48 << 10
	// noveltyShare: a run of common text is taken if more than one in so many of its grams is not in the dictionary yet.
	noveltyShare = 8
	// leastImprovement: a new dictionary must save one in so many of the bytes that it leaves.
	leastImprovement = 10
)

// Learn returns a dictionary for values like the samples, or nil unless it is a tenth better than the current one. That may be nil. Each
// sample must be the value of another key. ratio is how well such values shrink with the dictionary to use, as plain ÷ stored bytes.
func Learn(scope string, samples [][]byte, current *Dictionary) (learned *Dictionary, ratio float64) {
	training, heldOut := divide(samples)
	plain := float64(plainBytes(heldOut))
	before := max(storedBytes(heldOut, current), 1)
	learned = build(scope, training)
	after := max(storedBytes(heldOut, learned), 1)
	if learned == nil || after+after/leastImprovement > before {
		return nil, plain / float64(before)
	}
	return learned, plain / float64(after)
}

func plainBytes(values [][]byte) (sum int64) {
	for _, value := range values {
		sum += int64(len(value))
	}
	return sum
}

// Estimate returns the bytes of some values, and about how many they would take with compression. Each must be the value of another key.
func Estimate(samples [][]byte) (plain, stored int64) {
	plain = plainBytes(samples)
	suitable := slices.DeleteFunc(slices.Clone(samples), func(value []byte) bool { return !Suits(value) })
	if len(suitable) == 0 {
		return plain, plain
	}
	training, _ := divide(suitable)
	var measured [][]byte // whole values, which no dictionary has seen
	for i, value := range suitable {
		if isHeldOut(i) {
			measured = append(measured, value)
		}
	}
	best := min(storedBytes(measured, nil), storedBytes(measured, build("", training)))
	saved := float64(plainBytes(suitable)) * (1 - float64(best)/float64(plainBytes(measured)))
	return plain, plain - int64(saved)
}

// isHeldOut is true of the first sample. It follows the golden ratio, because a program may write its kinds of values in turn.
func isHeldOut(sample int) bool { return uint32(sample)*0x9e3779b9 < 1<<32/heldOutShare }

// divide cuts the samples to SampleBytes and SamplePart.
func divide(samples [][]byte) (training, heldOut [][]byte) {
	total := 0
	for i, value := range samples {
		if total >= SampleBytes {
			break
		}
		value = value[:min(len(value), SamplePart)]
		total += len(value)
		if isHeldOut(i) {
			heldOut = append(heldOut, value)
		} else {
			training = append(training, value)
		}
	}
	return training, heldOut
}

func storedBytes(values [][]byte, d *Dictionary) (sum int64) {
	encoders := NewEncoders(1)
	var b []byte
	for _, value := range values {
		b = reuse.Empty(b)
		if Suits(value) {
			b = encoders.Append(b, value, d)
		}
		sum += int64(cmp.Or(len(b), len(value)))
	}
	return sum
}

// build returns nil if the samples have no text in common. The library only computes the entropy tables: its own trainer would copy text
// that a single value has.
func build(scope string, samples [][]byte) *Dictionary {
	text := commonText(samples)
	if len(text) == 0 {
		return nil
	}
	content, err := zstd.BuildDict(zstd.BuildDictOptions{ID: 1, Contents: samples, History: text, Offsets: [3]int{1, 4, 8}, Level: zstd.SpeedFastest})
	if err != nil {
		return nil // the samples have too few literals or matches for a table
	}
	d, _ := Open(encodeDictionary(scope, content)) // nil if a decoder would refuse it
	return d
}

// commonText returns runs of common grams, with few repetitions.
func commonText(samples [][]byte) (text []byte) {
	numbers, common := numberCommonGrams(samples)
	taken := make([]bool, common+1)
	for i, value := range samples {
		grams := numbers[i]
		for start := 0; start < len(grams) && len(text) < textBytes; {
			end, novel := start, 0
			for ; end < len(grams) && grams[end] != 0; end++ {
				if !taken[grams[end]] {
					novel++
				}
			}
			if novel*noveltyShare > end-start {
				text = append(text, value[start:end+gramBytes-1]...)
				for _, number := range grams[start:end] {
					taken[number] = true
				}
			}
			start = end + 1
		}
	}
	return text[:min(len(text), textBytes)]
}

// occurrence is a gram at a position of a sample.
type occurrence struct {
	gram             uint64
	sample, position int32
}

// numberCommonGrams returns a number for each position of each sample. It is 0 if fewer than leastValues samples have the gram there.
// Otherwise it is between 1 and common, and the same for equal grams.
func numberCommonGrams(samples [][]byte) (numbers [][]int32, common int32) {
	total := 0
	for _, value := range samples {
		numbers = append(numbers, make([]int32, max(len(value)-gramBytes+1, 0)))
		total += len(value)
	}
	all := make([]occurrence, 0, total)
	for i, value := range samples {
		for position := range numbers[i] {
			all = append(all, occurrence{binary.LittleEndian.Uint64(value[position:]), int32(i), int32(position)})
		}
	}
	slices.SortFunc(all, func(a, b occurrence) int {
		if a.gram != b.gram {
			return cmp.Compare(a.gram, b.gram)
		}
		return int(a.sample - b.sample)
	})
	for len(all) > 0 {
		length, values := measureFirstGram(all)
		if values >= leastValues {
			common++
			for _, o := range all[:length] {
				numbers[o.sample][o.position] = common
			}
		}
		all = all[length:]
	}
	return numbers, common
}

// measureFirstGram returns how often the first gram of a sorted list occurs, and in how many samples.
func measureFirstGram(sorted []occurrence) (occurrences, values int) {
	for i, o := range sorted {
		if o.gram != sorted[0].gram {
			return i, values
		}
		if i == 0 || o.sample != sorted[i-1].sample {
			values++
		}
	}
	return len(sorted), values
}
