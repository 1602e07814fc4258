package collection

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"math"
	"strconv"
)

// entryID is the id of an entry of a stream: a time in ms, and a number among the entries of that time.
type entryID struct{ ms, seq uint64 }

var lastID = entryID{math.MaxUint64, math.MaxUint64}

var (
	errEntryID  = refusal("Invalid stream ID specified as stream command argument")
	errStartID  = refusal("invalid start ID for the interval")
	errEndID    = refusal("invalid end ID for the interval")
	idSeparator = []byte("-")
)

func (id entryID) compare(to entryID) int {
	return cmp.Or(cmp.Compare(id.ms, to.ms), cmp.Compare(id.seq, to.seq))
}

func (id entryID) isZero() bool { return id == entryID{} }

// next returns the id after id. ok is false if id is the last one.
func (id entryID) next() (next entryID, ok bool) {
	if id.seq++; id.seq == 0 {
		id.ms++
	}
	return id, !id.isZero()
}

func (id entryID) before() (before entryID, ok bool) {
	ok = !id.isZero()
	if id.seq == 0 {
		id.ms--
	}
	id.seq--
	return id, ok
}

func (id entryID) appendTo(b []byte) []byte {
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(b, id.ms), id.seq)
}

func (id entryID) text() []byte { return id.appendText(make([]byte, 0, maxIDText)) }

// maxIDText is the length of the longest id.
const maxIDText = 20 + 1 + 20

func (id entryID) appendText(b []byte) []byte {
	return strconv.AppendUint(append(strconv.AppendUint(b, id.ms, 10), '-'), id.seq, 10)
}

// parseHalf reads one of the two numbers of an id. Redis allows zeros in front, and a plus sign.
func parseHalf(b []byte) (uint64, bool) {
	if len(b) > 127 {
		return 0, false
	}
	n, err := strconv.ParseUint(string(bytes.TrimPrefix(b, []byte("+"))), 10, 64)
	return n, err == nil
}

// parseID reads an id. Without its second half, that is seq.
func parseID(b []byte, seq uint64) (id entryID, err error) {
	first, second, both := bytes.Cut(b, idSeparator)
	ms, ok := parseHalf(first)
	if ok && both {
		seq, ok = parseHalf(second)
	}
	if !ok {
		return id, errEntryID
	}
	return entryID{ms, seq}, nil
}

// parseEnd is parseID for the ends of ranges, which can also be the least and the greatest id.
func parseEnd(b []byte, seq uint64) (entryID, error) {
	switch string(b) {
	case "-":
		return entryID{}, nil
	case "+":
		return lastID, nil
	}
	return parseID(b, seq)
}

// parseStart reads the first end of a range, and parseIDRange both ends. A bracket in front excludes the end itself.
func parseStart(b []byte) (entryID, error) { return parseRangeEnd(b, 0, entryID.next, errStartID) }

func parseIDRange(start, stop []byte) (first, last entryID, err error) {
	first, badStart := parseStart(start)
	last, badStop := parseRangeEnd(stop, math.MaxUint64, entryID.before, errEndID)
	return first, last, cmp.Or(badStart, badStop)
}

// parseRangeEnd replaces an excluded id by its neighbour. It returns errNone if there is none.
func parseRangeEnd(b []byte, seq uint64, neighbour func(entryID) (entryID, bool), errNone error) (entryID, error) {
	if len(b) < 2 || b[0] != '(' {
		return parseEnd(b, seq)
	}
	id, err := parseID(b[1:], seq)
	if err != nil {
		return id, err
	}
	id, ok := neighbour(id)
	if !ok {
		return id, errNone
	}
	return id, nil
}

func parseIDs(args [][]byte) ([]entryID, error) {
	ids := make([]entryID, len(args))
	for i, arg := range args {
		var err error
		if ids[i], err = parseID(arg, 0); err != nil {
			return nil, err
		}
	}
	return ids, nil
}
