package collection

import (
	"iter"

	"github.com/ringraft/ringraft/internal/sys/reuse"
)

// entriesBetween returns the entries from one id to another, both included.
func (s stream) entriesBetween(first, last entryID, count int64, reverse bool) (pairs iter.Seq2[[]byte, []byte], n int) {
	from, to := s.entriesFrom(first), s.Len()
	if next, ok := last.next(); ok {
		to = s.entriesFrom(next)
	}
	n = max(to-from, 0)
	if count >= 0 {
		n = int(min(int64(n), count))
	}
	if reverse {
		return s.Backward(to-n, to), n
	}
	return s.Range(from, from+n), n
}

// appendEntry appends an entry: its id and its fields.
func (s stream) appendEntry(out *nested, id entryID, fields storedFields) {
	out.list(2)
	out.id(id)
	*out = s.appendFields(*out, fields)
}

// usualEntry is how many bytes a small entry has in an answer.
const usualEntry = 64

func parseEntries(reverse bool) parser[stream] {
	return func(args [][]byte) (do[stream], error) {
		low, high := args[0], args[1]
		if reverse {
			low, high = high, low
		}
		first, last, err := parseIDRange(low, high)
		if err != nil {
			return nil, err
		}
		count := int64(-1)
		for args = args[2:]; len(args) > 0; args = args[2:] {
			if len(args) < 2 || lower(args[0]) != "count" {
				return nil, ErrSyntax
			}
			if count, err = parseInteger(args[1]); err != nil {
				return nil, err
			}
			count = max(count, 0)
		}
		return func(s stream) {
			if count == 0 && s.Len() > 0 {
				s.Answer = Answer{Shape: Nested}
				return
			}
			s.answerWithEntries(s.entriesBetween(first, last, count, reverse))
		}, nil
	}
}

// answerWithEntries answers with n entries. It only counts those that are too many for an answer, or for its reader.
func (s stream) answerWithEntries(pairs iter.Seq2[[]byte, []byte], n int) {
	out := make(nested, 0, usualEntry*min(n, 64))
	out.list(n)
	for key, fields := range pairs {
		s.appendEntry(&out, idAt(key[1:]), s.bounded(out, fields))
		if s.reserved.refused { // the ids are only counted too
			s.omitted += len(out)
			out = reuse.Empty(out)
		}
	}
	s.nested(out)
}

// answerSize is how many bytes a page has, but for its last element. Its reader asks again for what follows.
const answerSize = 1 << 20

// endsAnswer reports whether a consumer's answer takes no further entry. With WholeReplies, it is then too large, so nothing is consumed.
func (s stream) endsAnswer(out nested) bool {
	if s.WholeReplies {
		return len(out) > max(maxNested, s.MostBytes)
	}
	return len(out) > answerSize
}

var errNewOfNoGroup = refusal("The > ID can be specified only when calling XREADGROUP using the GROUP <group> <consumer> option.")

// parseReadStream is for XREAD on one stream: the last id that the client has, and how many entries it wants.
func parseReadStream(args [][]byte) (do[stream], error) {
	count, err := int64(0), error(nil)
	if len(args) == 2 {
		if count, err = parseInteger(args[1]); err != nil {
			return nil, err
		}
	}
	var after entryID
	newest := string(args[0]) == "$"
	switch {
	case newest:
	case string(args[0]) == ">":
		err = errNewOfNoGroup
	default:
		after, err = parseID(args[0], 0)
	}
	return func(s stream) {
		s.Answer = Answer{Shape: Nested}
		from, hasNext := after.next()
		if !hasNext || newest || s.Len() == 0 {
			return
		}
		pairs, n := s.entriesFromID(from, count)
		switch {
		case n == 0:
		case s.WholeReplies:
			s.answerWithEntries(pairs, n)
		default:
			out, _ := s.read(from, count, nil)
			s.nested(out)
		}
	}, err
}

// entriesFromID returns up to count entries. A count of 0 or less is for all.
func (s stream) entriesFromID(from entryID, count int64) (pairs iter.Seq2[[]byte, []byte], n int) {
	if count <= 0 {
		count = -1
	}
	return s.entriesBetween(from, lastID, count, false)
}

// read returns entries from an id on. It tells each of them. A count of 0 is for all.
func (s stream) read(from entryID, count int64, each func(id entryID)) (out nested, n int) {
	pairs, _ := s.entriesFromID(from, count)
	for key, fields := range pairs {
		if s.endsAnswer(out) {
			break
		}
		id := idAt(key[1:])
		s.appendEntry(&out, id, fields)
		if n++; each != nil {
			each(id)
		}
	}
	return listOf(n, out), n
}
