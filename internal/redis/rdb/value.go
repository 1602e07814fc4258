package rdb

import (
	"math"
	"slices"
	"strconv"
)

// This file reads the value of a key, in each of its encodings.

// A part is full with partElements or partBytes.
const (
	partElements = 8192
	partBytes    = 512 << 10
)

func (d *decoder) value(code byte, head *Part) {
	d.part, d.size = head, 0
	switch code {
	case typeString:
		head.Type, head.Value = String, d.string()
	case typeList:
		d.counted(List, func() Element { return Element{Name: d.string()} })
	case typeSet:
		d.counted(Set, func() Element { return Element{Name: d.string()} })
	case typeSortedText:
		d.counted(Sorted, func() Element { return Element{Name: d.string(), Score: d.textScore()} })
	case typeSorted:
		d.counted(Sorted, func() Element { return Element{Name: d.string(), Score: math.Float64frombits(uint64(d.signed(8)))} })
	case typeHash:
		d.counted(Hash, func() Element { return Element{Name: d.string(), Value: d.string()} })
	case typeZipmap:
		d.unpack(Hash, newZipmap(d.string()))
	case typeListZiplist:
		d.unpack(List, newZiplist(d.string()))
	case typeSortedZiplist:
		d.unpack(Sorted, newZiplist(d.string()))
	case typeHashZiplist:
		d.unpack(Hash, newZiplist(d.string()))
	case typeHashListpack:
		d.unpack(Hash, newListpack(d.string()))
	case typeSortedListpack:
		d.unpack(Sorted, newListpack(d.string()))
	case typeSetListpack:
		d.unpack(Set, newListpack(d.string()))
	case typeIntset:
		d.intset()
	case typeQuicklist, typeQuicklist2:
		d.quicklist(code)
	case typeStream, typeStreamCounted, typeStreamActive, typeStreamProducers, typeStreamNacks:
		d.stream(code)
	case typeHashEarly, typeHashEarlyLP, typeHashExpiring, typeHashExpiringLP:
		d.expiringHash(code)
	case typeModule, typeModuleEarly:
		fail("its type %s is a module's, and Ringraft has no modules; convert or delete such keys at the source", moduleName(d.length()))
	case typeArray:
		fail("it is an array, which Ringraft lacks; convert or delete such keys at the source")
	default:
		unknownType(code)
	}
	d.emit(d.part)
	d.part = nil
}

func unknownType(code byte) {
	fail("type %d is unknown: the dump is damaged, or from a server after Redis 8.8 or Valkey 9.1", code)
}

// makeRoom begins another part if this one is full, and counts size bytes.
func (d *decoder) makeRoom(size int) {
	if p := d.part; p.Len() >= partElements || p.Len() > 0 && d.size+size > partBytes {
		d.part, d.size = &Part{DB: p.DB, Key: p.Key, Type: p.Type, Deadline: p.Deadline, From: p.From + p.Len()}, 0
		p.More = true
		d.emit(p)
	}
	d.size += size
}

func (d *decoder) add(e Element) {
	if math.IsNaN(e.Score) {
		damaged("a score is not a number")
	}
	d.makeRoom(len(e.Name) + len(e.Value))
	d.part.Elements = append(d.part.Elements, e)
}

func (d *decoder) counted(t Type, element func() Element) {
	n := d.length()
	d.part.Type, d.part.Elements = t, slices.Grow(d.part.Elements, int(min(n, partElements)))
	for range n {
		d.add(element())
	}
}

func (d *decoder) textScore() float64 {
	n := int(d.byte())
	if n >= 253 {
		return []float64{math.NaN(), math.Inf(1), math.Inf(-1)}[n-253]
	}
	return parseScore(d.bytes(n))
}

func parseScore(text []byte) float64 {
	score, err := strconv.ParseFloat(string(text), 64)
	if err != nil {
		return math.NaN()
	}
	return score
}

func (d *decoder) unpack(t Type, p *packed) {
	for d.part.Type = t; p.more(); {
		e := Element{Name: p.text()}
		switch t {
		case Hash:
			e.Value = p.text()
		case Sorted:
			e.Score = parseScore(p.text())
		}
		d.add(e)
	}
}

func (d *decoder) intset() {
	set := input{window: d.string()}
	width, n := set.uint32(), set.uint32()
	if width != 2 && width != 4 && width != 8 || len(set.window) != 8+n*width {
		damaged("a set of %d integers with %d bytes each has %d bytes", n, width, len(set.window))
	}
	d.part.Type = Set
	for range n {
		d.add(Element{Name: d.digits(set.signed(width))})
	}
}

func (d *decoder) quicklist(code byte) {
	const plain = 1
	d.part.Type = List
	for range d.length() {
		switch {
		case code == typeQuicklist:
			d.unpack(List, newZiplist(d.string()))
		case d.length() == plain:
			d.add(Element{Name: d.string()})
		default:
			d.unpack(List, newListpack(d.string()))
		}
	}
}

func (d *decoder) expiringHash(code byte) {
	switch {
	case d.version >= valkeyVersion && code == typeHashValkey:
		d.counted(Hash, func() Element { return Element{Name: d.string(), Value: d.string(), Deadline: max(d.signed(8), 0)} })
	case d.version >= valkeyVersion, d.version < fieldExpiryVersion && code < typeHashExpiring:
		unknownType(code)
	case code == typeHashEarly:
		d.expiringFields(0)
	case code == typeHashExpiring:
		least := d.signed(8)
		d.expiringFields(least - 1)
	case code == typeHashEarlyLP:
		d.expiringListpack()
	default:
		d.next(8) // the least deadline
		d.expiringListpack()
	}
}

// expiringFields reads fields whose deadlines count from base.
func (d *decoder) expiringFields(base int64) {
	d.counted(Hash, func() Element {
		deadline := int64(d.length())
		if deadline != 0 {
			deadline = max(base+deadline, 1)
		}
		return Element{Name: d.string(), Value: d.string(), Deadline: deadline}
	})
}

func (d *decoder) expiringListpack() {
	d.part.Type = Hash
	for p := newListpack(d.string()); p.more(); {
		d.add(Element{Name: p.text(), Value: p.text(), Deadline: max(p.integer(), 0)})
	}
}
