package pipeline

import (
	"bytes"
	"slices"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/sys/reuse"
	"github.com/ringraft/ringraft/server/resp/internal/command"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
)

// maxWords is how many arguments the commands of one scan have at most.
const maxWords = 4 * maxLookups

// scanner finds the reads for a burst in unparsed input. It recognizes only complete commands in the form that programs send, and leaves
// all else to wire.Reader. Its memory is reused.
type scanner struct {
	catalog *command.Catalog

	words  [][]byte // the arguments of all reads
	db     command.DB
	prefix []byte // of db
	keys   []byte // with that prefix

	// A pipeline often repeats its command.
	head  []byte // of the last one: the number of its words, and its name
	cmd   *command.Spec
	count int // of its arguments
}

// reset ends the life of all arguments.
func (s *scanner) reset(db command.DB) {
	clear(s.words)
	s.words = reuse.Empty(s.words)
	s.keys = reuse.Empty(s.keys)
	if db != s.db {
		s.db = db
		s.prefix = db.Prefix()
	}
}

// next returns the read at the beginning of b, its arguments and its size, or nil.
func (s *scanner) next(b []byte) (cmd *command.Spec, args [][]byte, size int) {
	if s.cmd == nil || !bytes.HasPrefix(b, s.head) {
		s.parseHead(b)
	}
	first := len(s.words)
	if s.cmd == nil || s.cmd.Lookup == command.NoLookup || first+s.count > maxWords {
		return nil, nil, 0
	}
	size = len(s.head)
	for range s.count {
		word, n := wire.ParseBulk(b[size:])
		if n == 0 {
			return nil, nil, 0
		}
		s.words = append(s.words, word)
		size += n
	}
	args = slices.Clip(s.words[first:])
	for i, name := range s.cmd.Lookup.Keys(args) {
		if len(name) > op.MaxKey || op.KindOf(name) != op.ValueKind {
			return nil, nil, 0
		}
		if s.db != 0 {
			args[i] = s.withPrefix(name)
		} else if command.HasDBPrefix(name) {
			return nil, nil, 0
		}
	}
	return s.cmd, args, size
}

// hasOnlyReads reports whether next recognizes all of b. It ends the life of all arguments.
func (s *scanner) hasOnlyReads(b []byte) bool {
	for len(b) > 0 {
		s.reset(s.db)
		cmd, _, size := s.next(b)
		if cmd == nil {
			return false
		}
		b = b[size:]
	}
	return true
}

func (s *scanner) parseHead(b []byte) {
	words, start := wire.ParseCount(b)
	name, size := wire.ParseBulk(b[start:])
	s.cmd = s.catalog.Find(name)
	if s.cmd == nil || !command.Fits(s.cmd.Arity, words) {
		s.cmd = nil
		return
	}
	s.head = append(reuse.Empty(s.head), b[:start+size]...)
	s.count = words - 1
}

func (s *scanner) withPrefix(name []byte) []byte {
	start := len(s.keys)
	s.keys = append(s.keys, s.prefix...)
	s.keys = append(s.keys, name...)
	return slices.Clip(s.keys[start:])
}
