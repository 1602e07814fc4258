package collection

import "cmp"

const (
	errMaxLength  = refusal("The MAXLEN argument must be >= 0.")
	errTrimLimit  = refusal("The LIMIT argument must be >= 0.")
	errTwoTrims   = refusal("syntax error, MAXLEN and MINID options at the same time are not compatible")
	errLimitAlone = refusal("syntax error, LIMIT cannot be used without specifying a trimming strategy")
	errLimitExact = refusal("syntax error, LIMIT cannot be used without the special ~ option")
	errNoTrim     = refusal("syntax error, XTRIM must be called with a trimming strategy")
)

// trim says which entries go. The zero value is for none.
type trim struct {
	by      string // "maxlen" or "minid"
	length  int64
	from    entryID
	roughly bool  // only whole blocks
	limit   int64 // of entries; 0: none
	limited bool  // LIMIT was among the options
	refs    references
}

// Redis keeps entries in blocks, which end at blockSize entries or at blockBytes. With ~ it removes only whole blocks.
const (
	blockSize  = 100
	blockBytes = 4096
	// entryOverhead is about how many bytes an entry takes there, besides those that it has here.
	entryOverhead = 11
)

// parse reads one of the options at the beginning of args. rest is nil if there is none.
func (t *trim) parse(args [][]byte) (rest [][]byte, err error) {
	option := lower(args[0])
	if len(args) < 2 || option != "maxlen" && option != "minid" && option != "limit" {
		return nil, nil
	}
	args = args[1:]
	if option == "limit" {
		t.limited = true
		t.limit, err = parseAtLeast(args[0], 0, errTrimLimit)
		return args[1:], err
	}
	if t.by != "" {
		return nil, errTwoTrims
	}
	t.by, t.roughly = option, false
	if sign := string(args[0]); len(args) > 1 && (sign == "~" || sign == "=") {
		t.roughly = sign == "~"
		args = args[1:]
	}
	if option == "minid" {
		t.from, err = parseID(args[0], 0)
	} else {
		t.length, err = parseAtLeast(args[0], 0, errMaxLength)
	}
	return args[1:], err
}

// check is for the end of the options. must says that there has to be a way to trim.
func (t *trim) check(must bool) error {
	switch {
	case t.limit > 0 && t.by == "":
		return errLimitAlone
	case must && t.by == "":
		return errNoTrim
	case t.limited && !t.roughly:
		return errLimitExact
	case !t.limited:
		t.limit = 100 * blockSize
	}
	return nil
}

// trim removes entries, and returns how many.
func (s stream) trim(t trim) int {
	if t.by == "" {
		return 0
	}
	from := s.entriesFrom(entryID{})
	n := 0
	switch t.by {
	case "maxlen":
		n = int(max(int64(s.Len()-from)-t.length, 0))
	case "minid":
		n = s.entriesFrom(t.from) - from
	}
	if t.roughly {
		if t.limit > 0 {
			n = int(min(int64(n), t.limit))
		}
		if n < s.Len()-from {
			n = s.wholeBlocks(from, n)
		}
	}
	switch {
	case n == 0:
	case t.refs == onlyAcknowledged && t.by == "maxlen" && !t.roughly: // later entries go instead of those that must stay
		return s.cutAcknowledged(from, s.Len(), n)
	case t.refs == onlyAcknowledged:
		return s.cutAcknowledged(from, from+n, n)
	case t.refs == deleteReferences:
		s.removePendingUpTo(s.idOf(from + n - 1))
		from = s.entriesFrom(entryID{})
	}
	s.cut(from, from+n)
	return n
}

// wholeBlocks returns how many of the n entries from a rank on are in whole blocks. Another entry must follow them.
func (s stream) wholeBlocks(from, n int) (whole int) {
	if !s.Routine || n == 0 {
		return n - n%blockSize
	}
	var entries, bytes int // of the open block
	for entry := range s.Values(from, from+n+1, false) {
		if entries == blockSize || bytes+len(entry) >= blockBytes {
			whole += entries
			entries, bytes = 0, 0
		}
		entries++
		bytes += len(entry) + entryOverhead
	}
	return whole
}

func (refs references) parseTrimStream(args [][]byte) (do[stream], error) {
	t := trim{refs: refs}
	for len(args) > 0 {
		rest, err := t.parse(args)
		if err != nil || rest == nil {
			return nil, cmp.Or(err, ErrSyntax)
		}
		args = rest
	}
	return func(s stream) { s.number(s.trim(t)) }, t.check(true)
}
