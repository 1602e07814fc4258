package collection

// pairSizes are the lengths of keys, or the least one, and of values.
var pairSizes = map[byte]struct {
	key   int
	named bool // the key also has a name
	value int
}{
	'a': {1, false, aboutSize}, 'c': {1 + 8, true, consumerSize}, 'g': {1, true, groupSize}, 'o': {1 + 8 + 16, false, 0}, 'p': {1 + 8 + 16, false, pendingSize},
}

// allPairs answers with the arguments of parsePairs. Each entry has its own field names there.
func allPairs(s stream, _ [][]byte) {
	s.values(Values, nil)
	expanded := 0
	for key, value := range s.Range(0, s.Len()) {
		if isEntryKey(key) && storedFields(value).sharesNames() {
			value = s.appendFields(nil, value)
			expanded += len(value)
			if expanded > max(maxNested, s.MostBytes) {
				s.fail(tooLarge(expanded))
				return
			}
		}
		s.add(key, shiftStreamPair(key, value, s.WallOffset))
	}
}

// parsePairs is for copies of streams. Clients can send it, too, so it takes only what a stream can have.
func parsePairs(args [][]byte) (do[stream], error) {
	if len(args)%2 != 0 {
		return nil, ErrArguments
	}
	for i := 0; i < len(args); i += 2 {
		if !isPair(args[i], args[i+1]) {
			return nil, ErrSyntax
		}
	}
	return func(s stream) {
		s.inBulk(len(args), func() {
			for i := 0; i < len(args); i += 2 {
				key, value := args[i], args[i+1]
				if isEntryKey(key) {
					value = s.shareNames(value)
				}
				s.put(key, shiftStreamPair(key, value, -s.WallOffset))
			}
		})
		s.done()
	}, nil
}

func isEntryKey(key []byte) bool { return len(key) == entryHead && key[0] == 's' }

func isPair(key, value []byte) bool {
	if len(key) == 0 {
		return false
	}
	if isEntryKey(key) {
		return isEntry(value)
	}
	size, ok := pairSizes[key[0]]
	return ok && (len(key) == size.key || size.named && len(key) > size.key) && len(value) == size.value
}

// isEntry reports whether a value is a list of texts.
func isEntry(value []byte) bool {
	list, rest, ok := NextPart(value)
	if !ok || list.Kind != PartList {
		return false
	}
	for range list.Number {
		if list, rest, ok = NextPart(rest); !ok || list.Kind != PartText {
			return false
		}
	}
	return len(rest) == 0
}
