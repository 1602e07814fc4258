package collection

import "iter"

// entriesBetween returns the entries from one id to another, both included.
func (c *Call) entriesBetween(first, last entryID, count int64, reverse bool) (pairs iter.Seq2[[]byte, []byte], n int) {
	from, to := c.entriesFrom(first), c.Len()
	if next, ok := last.next(); ok {
		to = c.entriesFrom(next)
	}
	n = max(to-from, 0)
	if count >= 0 {
		n = int(min(int64(n), count))
	}
	if reverse {
		return c.Backward(to-n, to), n
	}
	return c.Range(from, from+n), n
}

// appendEntry appends an entry: its id and its fields.
func (c *Call) appendEntry(out *nested, id entryID, fields storedFields) {
	out.list(2)
	out.id(id)
	*out = c.appendFields(*out, fields)
}

// usualEntry is how many bytes a small entry has in an answer.
const usualEntry = 64

func parseEntries(reverse bool) parser {
	return func(args [][]byte) (do, error) {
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
		return func(c *Call) {
			if count == 0 && c.Len() > 0 {
				c.Answer = Answer{Shape: Nested}
				return
			}
			pairs, n := c.entriesBetween(first, last, count, reverse)
			out := make(nested, 0, usualEntry*min(n, 64))
			out.list(n)
			for key, fields := range pairs {
				c.appendEntry(&out, idAt(key[1:]), c.bounded(out, fields))
			}
			c.nested(out)
		}, nil
	}
}

// answerSize is how many bytes of entries a reader gets at once, but for the last entry. Readers ask again for what follows.
const answerSize = 1 << 20

var errNewOfNoGroup = refusal("The > ID can be specified only when calling XREADGROUP using the GROUP <group> <consumer> option.")

// parseReadStream is for XREAD on one stream: the last id that the client has, and how many entries it wants.
func parseReadStream(args [][]byte) (do, error) {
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
	return func(c *Call) {
		c.Answer = Answer{Shape: Nested}
		if from, ok := after.next(); ok && !newest && c.Len() > 0 {
			if out, n := c.read(from, count, nil); n > 0 {
				c.nested(out)
			}
		}
	}, err
}

// read returns entries from an id on. It tells each of them. A count of 0 is for all.
func (c *Call) read(from entryID, count int64, each func(id entryID)) (out nested, n int) {
	if count <= 0 {
		count = -1
	}
	pairs, _ := c.entriesBetween(from, lastID, count, false)
	for key, fields := range pairs {
		if len(out) > answerSize {
			break
		}
		id := idAt(key[1:])
		c.appendEntry(&out, id, fields)
		if n++; each != nil {
			each(id)
		}
	}
	return listOf(n, out), n
}
