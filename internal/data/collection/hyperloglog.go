package collection

import (
	"encoding/binary"
	"math"
	"math/bits"
)

// A HyperLogLog is a string that estimates how many different elements it has seen. It has 16,384 registers. The hash of an element
// chooses a register, which keeps the longest run of zeros in the rest of the hash. The strings are those of Redis, so they can be
// copied between the two:
//
//	HYLL, the encoding, 3 unused bytes, 8 bytes with the last count; its highest bit says that the count is old
//	dense   6 bits per register, the lowest bits first
//	sparse  runs of equal registers: 00nnnnnn are n+1 zeros, 01nnnnnn nnnnnnnn as well, 1vvvvvnn are n+1 times v+1

const (
	registerBits = 14
	registers    = 1 << registerBits
	mostZeros    = 64 - registerBits // of the rest of a hash

	sketchMagic    = "HYLL"
	sketchHead     = 16
	denseSize      = sketchHead + registers*6/8
	sparseSize     = sketchHead + 3000 // the maximum
	mostSparse     = 32                // the greatest register in a run
	encodingDense  = 0
	encodingSparse = 1
)

const (
	errNoSketch      = refusal("-WRONGTYPE Key is not a valid HyperLogLog string value.")
	errDamagedSketch = refusal("-INVALIDOBJ Corrupted HLL object detected")
)

// Sketch is the registers of a HyperLogLog.
type Sketch struct {
	values [registers]byte
	dense  bool // once it is, it stays so
}

// checkSketch reports whether a string is dense, or why it is no HyperLogLog.
func checkSketch(text []byte) (dense bool, err error) {
	switch {
	case len(text) < sketchHead || string(text[:len(sketchMagic)]) != sketchMagic, text[4] > encodingSparse,
		text[4] == encodingDense && len(text) != denseSize:
		return false, errNoSketch
	}
	return text[4] == encodingDense, nil
}

// Merge adds all that the HyperLogLog in a string has seen.
func (s *Sketch) Merge(text []byte) error {
	dense, err := checkSketch(text)
	if err != nil {
		return err
	}
	if dense {
		s.dense = true
		for i := range s.values {
			s.values[i] = max(s.values[i], denseAt(text, i))
		}
		return nil
	}
	at := 0
	for runs := text[sketchHead:]; len(runs) > 0; runs = runs[1:] {
		n, value := int(runs[0]&0x3f)+1, byte(0)
		switch {
		case runs[0] >= 0x80:
			n, value = int(runs[0]&3)+1, runs[0]>>2&0x1f+1
		case runs[0] >= 0x40:
			if len(runs) < 2 {
				return errDamagedSketch
			}
			n = int(runs[0]&0x3f)<<8 + int(runs[1]) + 1
			runs = runs[1:]
		}
		if at+n > registers {
			return errDamagedSketch
		}
		if value > 0 {
			for i := range s.values[at : at+n] {
				s.values[at+i] = max(s.values[at+i], value)
			}
		}
		at += n
	}
	if at != registers {
		return errDamagedSketch
	}
	return nil
}

// Registers returns a byte for each register. They are the same in every encoding. The caller must not change them.
func (s *Sketch) Registers() []byte { return s.values[:] }

// Text returns the string. It is sparse if it can be.
func (s *Sketch) Text() []byte {
	text := make([]byte, sketchHead, 256)
	copy(text, sketchMagic)
	text[4] = encodingSparse
	for at := 0; at < registers && !s.dense; {
		value, end := s.values[at], at+1
		for end < registers && s.values[end] == value {
			end++
		}
		text = appendRun(text, value, end-at)
		s.dense = value > mostSparse || len(text) > sparseSize
		at = end
	}
	if s.dense {
		text = append(text[:sketchHead], make([]byte, denseSize-sketchHead)...)
		text[4] = encodingDense
		for i, value := range s.values {
			setDense(text, i, value)
		}
	}
	outdate(text)
	return text
}

func appendRun(text []byte, value byte, n int) []byte {
	if value > 0 {
		for ; n > 0; n -= 4 {
			text = append(text, 0x80|(value-1)<<2|byte(min(n, 4)-1))
		}
		return text
	}
	if n <= 64 {
		return append(text, byte(n-1))
	}
	return append(text, 0x40|byte((n-1)>>8), byte(n-1))
}

// outdate notes that the last count is old.
func outdate(text []byte) { text[sketchHead-1] |= 0x80 }

func denseAt(text []byte, register int) byte {
	at, skip := sketchHead+register*6/8, register*6%8
	pair := uint16(text[at])
	if skip > 2 {
		pair |= uint16(text[at+1]) << 8
	}
	return byte(pair>>skip) & 0x3f
}

func setDense(text []byte, register int, value byte) {
	at, skip := sketchHead+register*6/8, register*6%8
	text[at] = text[at]&^byte(0x3f<<skip) | value<<skip
	if skip > 2 {
		text[at+1] = text[at+1]&^(0x3f>>(8-skip)) | value>>(8-skip)
	}
}

// Count estimates how many different elements there were, as in "New cardinality estimation algorithms for HyperLogLog sketches" by
// Otmar Ertl.
func (s *Sketch) Count() int64 {
	if n := s.estimate(); n < math.MaxInt64 {
		return int64(n)
	}
	return math.MaxInt64 // a forged sketch. Processors differ in how they convert such a number
}

func (s *Sketch) estimate() float64 {
	var number [64]int // of the registers with each value
	for _, value := range s.values {
		number[value]++
	}
	const m = float64(registers)
	z := m * tau(1-float64(number[mostZeros+1])/m)
	for value := mostZeros; value > 0; value-- {
		z = (z + float64(number[value])) * 0.5
	}
	z += m * sigma(float64(number[0])/m)
	return math.Round(0.5 / math.Ln2 * m * m / z)
}

// sigma and tau correct the estimate for registers that are empty, and for those that are full. The conversions keep processors from
// merging a product and a sum, which would round in another way.
func sigma(x float64) float64 {
	if x == 1 {
		return math.Inf(1)
	}
	z, y := x, 1.0
	for before := -1.0; z != before; y += y {
		x *= x
		before, z = z, z+float64(x*y)
	}
	return z
}

func tau(x float64) float64 {
	if x == 0 || x == 1 {
		return 0
	}
	z, y := 1-x, 1.0
	for before := -1.0; z != before; {
		x = math.Sqrt(x)
		y *= 0.5
		before, z = z, z-float64(float64((1-x)*(1-x))*y)
	}
	return z / 3
}

// hashed returns the register of an element, and the value that it should have at least.
func hashed(element []byte) (register int, value byte) {
	h := murmur(element)
	return int(h % registers), byte(bits.TrailingZeros64(h>>registerBits|1<<mostZeros)) + 1
}

// murmur is MurmurHash64A by Austin Appleby, with the seed that Redis uses.
func murmur(b []byte) uint64 {
	const m, r = 0xc6a4a7935bd1e995, 47
	h := 0xadc83b19 ^ uint64(len(b))*m
	for ; len(b) >= 8; b = b[8:] {
		k := binary.LittleEndian.Uint64(b) * m
		h = (h ^ (k^k>>r)*m) * m
	}
	if len(b) > 0 {
		var rest [8]byte
		copy(rest[:], b)
		h = (h ^ binary.LittleEndian.Uint64(rest[:])) * m
	}
	h = (h ^ h>>r) * m
	return h ^ h>>r
}

// observe is PFADD.
func observe(b bitString, elements [][]byte) {
	b.flag(!b.Exists)
	if dense, _ := checkSketch(b.Text); b.Exists && dense { // Merge returns the error
		b.observeDense(elements)
		return
	}
	var s Sketch
	if b.Exists {
		if err := s.Merge(b.Text); err != nil {
			b.fail(err)
			return
		}
	}
	for _, element := range elements {
		if register, value := hashed(element); s.values[register] < value {
			s.values[register] = value
			b.flag(true)
		}
	}
	if b.Number == 0 {
		return
	}
	b.Text, b.changed = s.Text(), true
}

// observeDense changes only the registers that must grow. Most elements change nothing.
func (b bitString) observeDense(elements [][]byte) {
	for _, element := range elements {
		register, value := hashed(element)
		if denseAt(b.Text, register) >= value {
			continue
		}
		if b.Number == 0 && !b.write(sketchHead-1, denseSize) {
			return
		}
		setDense(b.Text, register, value)
		outdate(b.Text)
		b.flag(true)
	}
}

func countDistinct(b bitString, _ [][]byte) {
	b.number(0)
	if !b.Exists {
		return
	}
	var s Sketch
	if err := s.Merge(b.Text); err != nil {
		b.fail(err)
		return
	}
	if b.Uncorrected {
		b.Number = int64(s.estimate())
		return
	}
	b.Number = s.Count()
}
