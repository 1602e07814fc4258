package collection

import (
	"bytes"
	"math"
)

var (
	errZeroID     = refusal("The ID specified in XADD must be greater than 0-0")
	errSmallID    = refusal("The ID specified in XADD is equal or smaller than the target stream top item")
	errNoMoreIDs  = refusal("The stream has exhausted the last possible ID, unable to add more items")
	errLargeEntry = refusal("Elements are too large to be stored")
)

// addition is what XADD adds.
type addition struct {
	trim
	id      entryID
	newID   bool // the time decides
	newSeq  bool // the last entry of id's time decides
	existed bool // only to a stream that there is
	fields  nested
}

func (refs references) parseAddEntry(args [][]byte) (do[stream], error) {
	a := addition{trim: trim{refs: refs}}
	for found := false; !found; {
		if len(args) == 0 {
			return nil, ErrArguments
		}
		rest, err := a.parse(args)
		switch {
		case err != nil:
			return nil, err
		case rest != nil:
			args = rest
			continue
		case lower(args[0]) == "nomkstream":
			a.existed = true
		default:
			found = true
			if err := a.parseID(args[0]); err != nil {
				return nil, err
			}
		}
		args = args[1:]
	}
	if err := a.check(false); err != nil {
		return nil, err
	}
	if len(args) == 0 || len(args)%2 != 0 {
		return nil, ErrArguments
	}
	if !a.newID && !a.newSeq && a.id.isZero() {
		return nil, errZeroID
	}
	if entryBound(args) > MaxLongEntry && len(entryOf(args)) > MaxLongEntry {
		return nil, errLargeEntry
	}
	return func(s stream) { // a check of the command copies no value
		whole := a
		whole.fields = entryOf(args)
		s.addEntry(whole)
	}, nil
}

func (a *addition) parseID(arg []byte) (err error) {
	if a.newID = string(arg) == "*"; a.newID {
		return nil
	}
	if rest, ok := bytes.CutSuffix(arg, []byte("-*")); ok {
		a.newSeq, arg = true, rest
	}
	a.id, err = parseID(arg, 0)
	return err
}

const (
	// MaxLongEntry is how many bytes an entry of a stream has at most: the longest element, with the names of its fields.
	MaxLongEntry = 65 << 20
	// maxEntry is that without [Call.LongRecords].
	maxEntry = 16 << 20
)

func (s stream) addEntry(a addition) {
	if len(a.fields) > maxEntry && !s.LongRecords {
		s.fail(errLargeEntry)
		return
	}
	if a.existed && s.Len() == 0 {
		s.value(nil, false)
		return
	}
	meta := s.about()
	id := a.id
	switch {
	case meta.last == lastID:
		s.fail(errNoMoreIDs)
		return
	case a.newID:
		id = entryID{ms: uint64(s.wallNow())}
		if id.compare(meta.last) <= 0 {
			id, _ = meta.last.next()
		}
	case a.newSeq && id.ms == meta.last.ms && meta.last.seq < math.MaxUint64:
		id.seq = meta.last.seq + 1
	}
	if id.compare(meta.last) <= 0 {
		s.fail(errSmallID)
		return
	}
	meta.last = id
	meta.added++
	s.setAbout(meta)
	s.put(entryKey(id), s.shareNames(a.fields))
	s.trim(a.trim)
	s.value(id.text(), true)
}
