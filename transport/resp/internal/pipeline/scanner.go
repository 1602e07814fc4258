package pipeline

import (
	"slices"

	"github.com/ringraft/ringraft/internal/sys/reuse"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/transport/resp/internal/command"
	"github.com/ringraft/ringraft/transport/resp/internal/wire"
)

// maxWords is how many words a read of elements has at most in a burst.
const maxWords = 5

// scanner finds simple reads in unparsed input. It recognizes only complete commands in the form that programs send, and leaves all else
// to wire.Reader. Its memory is reused.
type scanner struct {
	catalog *command.Catalog
	get     *command.Spec

	ends   []int // of each read in the input
	reads  []op.Elements
	words  [][]byte // of reads
	db     command.DB
	prefix []byte // of db
	keys   []byte // with that prefix
}

// scan passes the first reads to ask, as long as they are the same admitted command, and returns that command.
func (s *scanner) scan(input []byte, db command.DB, admits func(*command.Spec) bool, ask func(key []byte, elements *op.Elements) bool) (first *command.Spec) {
	s.ends = reuse.Empty(s.ends)
	s.reads = reuse.Empty(s.reads)
	s.words = reuse.Empty(s.words)
	s.keys = reuse.Empty(s.keys)
	for at := 0; len(s.ends) < maxLookups; {
		cmd, name, elements, size := s.next(input[at:])
		if cmd == nil || first != nil && cmd != first {
			break
		}
		if first == nil {
			admitted := admits(cmd)
			if !admitted {
				return nil
			}
		}
		first = cmd
		key := s.keyOf(db, name)
		if elements != nil {
			elements.Key = key
		}
		added := ask(key, elements)
		if !added {
			break
		}
		at += size
		s.ends = append(s.ends, at)
	}
	return first
}

func (s *scanner) next(b []byte) (cmd *command.Spec, name []byte, elements *op.Elements, size int) {
	name, size = parseGet(b)
	if size > 0 {
		return s.get, name, nil, size
	}
	cmd, size = s.parseRead(b)
	if cmd == nil {
		return nil, nil, nil, 0
	}
	elements = &s.reads[len(s.reads)-1]
	return cmd, elements.Key, elements, size
}

func (s *scanner) keyOf(db command.DB, name []byte) []byte {
	if db == 0 {
		return name
	}
	if db != s.db {
		s.db = db
		s.prefix = db.Prefix()
	}
	start := len(s.keys)
	s.keys = append(s.keys, s.prefix...)
	s.keys = append(s.keys, name...)
	return slices.Clip(s.keys[start:])
}

// parseGet returns the key and the size of the GET at the beginning of b. The size is 0 if there is none, or if clients may not use its key.
func parseGet(b []byte) (key []byte, size int) {
	const head, name, tail = "*2\r\n$3\r\n", "get", "\r\n"
	const keyAt = len(head) + len(name) + len(tail)
	if len(b) < keyAt || string(b[:len(head)]) != head || string(b[keyAt-len(tail):keyAt]) != tail {
		return nil, 0
	}
	for i := range len(name) {
		if b[len(head)+i]|0x20 != name[i] {
			return nil, 0
		}
	}
	key, size = wire.ParseBulk(b[keyAt:])
	if len(key) == 0 || op.KindOf(key) != op.ValueKind {
		return nil, 0
	}
	return key, keyAt + size
}

// parseRead appends the read of elements at the beginning of b to s.reads, and returns its command and size, or nil.
func (s *scanner) parseRead(b []byte) (cmd *command.Spec, size int) {
	const head = len("*3\r\n")
	if len(b) < head || b[0] != '*' || b[1] < '2' || b[1] > '0'+maxWords || b[2] != '\r' || b[3] != '\n' {
		return nil, 0
	}
	count := int(b[1] - '0')
	name, size := wire.ParseBulk(b[head:])
	size += head
	cmd = s.catalog.Find(name)
	if cmd == nil || cmd.Lookup == nil || !command.Fits(cmd.Arity, count) {
		return nil, 0
	}
	first := len(s.words)
	for i := 1; i < count; i++ {
		word, n := wire.ParseBulk(b[size:])
		if n == 0 || i > 1 && len(word) > command.LongNumber {
			return nil, 0
		}
		s.words = append(s.words, word)
		size += n
	}
	words := slices.Clip(s.words[first:])
	if len(words[0]) == 0 || op.CheckClientKey(words[0]) != nil {
		return nil, 0
	}
	s.reads = append(s.reads, op.Elements{Key: words[0], Name: cmd.Lookup, Args: words[1:]})
	return cmd, size
}
