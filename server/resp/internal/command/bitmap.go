package command

import (
	"cmp"
	"encoding/binary"
	"strings"

	"github.com/ringraft/ringraft/internal/data/collection"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/redis/number"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
)

// Commands on the bits of strings, and HyperLogLogs.

func bitmapCommands() []Spec {
	return []Spec{
		{Name: "bitcount", Arity: -2, ACL: "bitmap", Summary: "Counts the ones in a string, or in a range of it.",
			Flags: ReadOnly | Searches, Keys: OneKey, KeyFlags: "RO access", Op: opElements, check: checkBitCount},
		{Name: "bitfield", Arity: -2, ACL: "bitmap", Summary: "Reads and changes integers that are packed into a string.",
			Flags: Write | DenyOOM, Keys: OneKey, KeyFlags: "RW access update variable_flags", keyFlagsByOption: unlessOption("RO access", 1, "set", "incrby"),
			Sources: NoSources, Claim: claimAnySize, Op: opElements, Event: "setbit"},
		{Name: "bitfield_ro", Arity: -2, ACL: "bitmap", Summary: "Reads integers that are packed into a string.",
			Flags: ReadOnly | Fast, Keys: OneKey, KeyFlags: "RO access", Op: opElements, Lookup: LookUpOperation},
		{Name: "bitop", Arity: -4, ACL: "bitmap", Summary: "Combines strings bit by bit, and stores the result.",
			Flags: Write | DenyOOM, Keys: KeyRange{2, -1, 1}, KeyFlags: "OW update, RO access", Sources: LaterSources, Claim: claimAnySize, Run: runBitOp},
		{Name: "bitpos", Arity: -3, ACL: "bitmap", Summary: "Finds the first one or zero in a string.",
			Flags: ReadOnly | Searches, Keys: OneKey, KeyFlags: "RO access", Op: opElements, check: checkBitPos},
		{Name: "getbit", Arity: 3, ACL: "bitmap", Summary: "Reads one bit of a string.",
			Flags: ReadOnly | Fast, Keys: OneKey, KeyFlags: "RO access", Op: opGetBit, Lookup: LookUpOperation},
		{Name: "pfadd", Arity: -2, ACL: "hyperloglog", Summary: "Counts elements in a HyperLogLog.",
			Flags: Write | DenyOOM | Fast, Keys: OneKey, KeyFlags: "RW insert", Claim: claimAnySize, Op: opElements},
		{Name: "pfcount", Arity: -2, ACL: "hyperloglog", Summary: "Estimates how many distinct elements some HyperLogLogs have seen.",
			Flags: ReadOnly, Keys: AllKeys, KeyFlags: "RW access", Op: opCountDistinct, Run: runCountDistinct},
		{Name: "pfmerge", Arity: -2, ACL: "hyperloglog", Summary: "Merges HyperLogLogs into the first one.",
			Flags: Write | DenyOOM, Keys: AllKeys, KeyFlags: "RW access insert, RO access", Sources: AllSources, Claim: claimAnySize, Run: runMergeSketches},
		{Name: "setbit", Arity: 4, ACL: "bitmap", Summary: "Writes one bit of a string.",
			Flags: Write | DenyOOM, Keys: OneKey, KeyFlags: "RW access update", Sources: NoSources, Claim: claimAnySize, Op: opSetBit},
	}
}

// checkBitCount and checkBitPos refuse a wrong range even if there is no key.
func checkBitCount(args [][]byte) error {
	if len(args) == 1 || len(args) > 3 {
		return wire.ErrSyntax
	}
	return cmp.Or(checkIntegers(args[:min(len(args), 2)]), checkBitUnit(args))
}

func checkBitPos(args [][]byte) error {
	bounds := args[1:]
	switch {
	case !is(args[0], "0", "1"), len(bounds) == 0: // the operation refuses a wrong bit
		return nil
	case len(bounds) > 3:
		return wire.ErrSyntax
	}
	return cmp.Or(checkIntegers(bounds[:1]), checkBitUnit(bounds), checkIntegers(bounds[:min(len(bounds), 2)]))
}

func checkBitUnit(bounds [][]byte) error {
	if len(bounds) == 3 && !is(bounds[2], "bit", "byte") {
		return wire.ErrSyntax
	}
	return nil
}

func checkIntegers(args [][]byte) error {
	for _, arg := range args {
		if _, ok := number.ParseInteger(arg); !ok {
			return wire.ErrNotInteger
		}
	}
	return nil
}

// bitTally is what BITOP needs to know of one word of its sources.
type bitTally struct {
	first, others uint64 // the bits of the first source, and those in any other one
	all, odd      uint64 // the bits in all sources, and in an odd number of them
	several       uint64 // the bits in more than one
}

func (b *bitTally) add(word uint64) {
	b.several |= (b.first | b.others) & word
	b.others, b.all, b.odd = b.others|word, b.all&word, b.odd^word
}

var bitOperations = map[string]func(b bitTally) uint64{
	"AND":   func(b bitTally) uint64 { return b.all },
	"OR":    func(b bitTally) uint64 { return b.first | b.others },
	"XOR":   func(b bitTally) uint64 { return b.odd },
	"NOT":   func(b bitTally) uint64 { return ^b.first },
	"DIFF":  func(b bitTally) uint64 { return b.first &^ b.others },
	"DIFF1": func(b bitTally) uint64 { return b.others &^ b.first },
	"ANDOR": func(b bitTally) uint64 { return b.first & b.others },
	"ONE":   func(b bitTally) uint64 { return b.odd &^ b.several },
}

func runBitOp(t *Tx, q Request, r *wire.Reply) error {
	name, sources := strings.ToUpper(string(q.Args[0])), q.Args[2:]
	combine := bitOperations[name]
	switch {
	case combine == nil:
		return wire.ErrSyntax
	case name == "NOT" && len(sources) > 1:
		return wire.Error("ERR BITOP NOT must be called with a single source key.")
	case is(q.Args[0], "diff", "diff1", "andor") && len(sources) < 2:
		return wire.Error("ERR BITOP " + name + " must be called with at least two source keys.")
	}
	texts, size := make([]collection.Parts, len(sources)), 0
	for i, key := range sources {
		text, isString := t.Strings().Parts(key)
		if !isString {
			return wire.ErrorOf(op.ErrWrongType)
		}
		texts[i], size = text, max(size, text.Len())
	}
	r.Integer(int64(size))
	if size == 0 {
		t.delete(q.Args[1])
		return nil
	}
	if !t.Memory().HoldLong(size) {
		return wire.ErrorOf(t.Err())
	}
	result, err := t.combineBits(texts, size, combine)
	if err != nil {
		return err
	}
	return t.put(q.Args[1], op.Record{Value: result}, "set")
}

// bitOpWindow is how many bytes of each source BITOP reads at a time. So it holds no copy of a source.
const bitOpWindow = 256 << 10

// combineBits returns what an operation makes of the first size bytes of strings.
func (t *Tx) combineBits(texts []collection.Parts, size int, combine func(bitTally) uint64) ([]byte, error) {
	result := make([]byte, (size+7)&^7)
	tallies := make([]bitTally, min(len(result), bitOpWindow)/8)
	for at := 0; at < size; at += bitOpWindow {
		window := result[at:min(at+bitOpWindow, len(result))]
		words := tallies[:len(window)/8]
		for i, text := range texts {
			if t.Context().Err() != nil {
				return nil, wire.ErrLate
			}
			text.Read(at, window)
			for w := range words {
				word := binary.NativeEndian.Uint64(window[8*w:])
				if i == 0 {
					words[w] = bitTally{first: word, all: word, odd: word}
				} else {
					words[w].add(word)
				}
			}
		}
		for w, tally := range words {
			binary.NativeEndian.PutUint64(window[8*w:], combine(tally))
		}
	}
	return result[:size], nil
}

// merged returns what HyperLogLogs have seen together.
func (t *Tx) merged(keys [][]byte) (s *collection.Sketch, err error) {
	s = new(collection.Sketch)
	for _, key := range keys {
		if t.Context().Err() != nil {
			return nil, wire.ErrLate
		}
		rec, found, err := t.text(key)
		if err == nil && found {
			if bad := s.Merge(rec.Value); bad != nil {
				err = wire.Error(bad.Error()[1:])
			}
		}
		if err != nil {
			return nil, err
		}
	}
	return s, nil
}

func runMergeSketches(t *Tx, q Request, r *wire.Reply) error {
	s, err := t.merged(q.Args)
	if err != nil {
		return err
	}
	rec, _ := t.Lookup(q.Args[0])
	rec.Value = s.Text()
	r.OK()
	return t.put(q.Args[0], rec, "pfadd")
}

// opCountDistinct is PFCOUNT of one key, and runCountDistinct of several.
func opCountDistinct(q Request) (op.Op, Render, error) {
	if len(q.Args) > 1 {
		return nil, nil, nil
	}
	return opElements(q)
}

func runCountDistinct(t *Tx, q Request, r *wire.Reply) error {
	s, err := t.merged(q.Args)
	if err == nil {
		r.Integer(s.Count())
	}
	return err
}

const (
	errBitOffset = wire.Error("ERR bit offset is not an integer or out of range")
	errBit       = wire.Error("ERR bit is not an integer or out of range")
	// maxBits is the number of bits that Redis addresses.
	maxBits = 1 << 32
)

// bitAt returns the position of a bit: the byte, and the mask within it.
func (q Request) bitAt() (at int64, mask byte, err error) {
	offset, ok := number.ParseInteger(q.Args[1])
	if !ok || offset < 0 || offset >= maxBits {
		return 0, 0, errBitOffset
	}
	return offset / 8, 0x80 >> (offset % 8), nil
}

func opSetBit(q Request) (op.Op, Render, error) {
	at, mask, err := q.bitAt()
	if err != nil {
		return nil, nil, err
	}
	bit, ok := number.ParseInteger(q.Args[2])
	if !ok || bit < 0 || bit > 1 {
		return nil, nil, errBit
	}
	o, err := q.splice(at, []byte{mask * byte(bit)}, []byte{mask})
	return o, func(r *wire.Reply, res op.Result) {
		if wire.Check(r, res) {
			r.Flag(res.Value[0]&mask != 0)
		}
	}, err
}

func opGetBit(q Request) (op.Op, Render, error) {
	at, mask, err := q.bitAt()
	if err != nil {
		return nil, nil, err
	}
	return q.getRange(at, at, func(r *wire.Reply, part []byte) { r.Flag(len(part) > 0 && part[0]&mask != 0) })
}
