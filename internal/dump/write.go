// Package dump converts between Ringraft's records and the parts of package rdb. It knows collections only through their commands, so it
// works in a transaction, on a backup, and through a client.
package dump

import (
	"slices"
	"strconv"

	"github.com/ringraft/ringraft/collection"
	"github.com/ringraft/ringraft/internal/number"
	"github.com/ringraft/ringraft/internal/rdb"
	"github.com/ringraft/ringraft/op"
)

// Commands returns the commands that add the elements of a part to the collection at key.
func Commands(key []byte, p *rdb.Part) (commands []op.Element) {
	add := func(name string, args ...[]byte) {
		for some := range slices.Chunk(args, op.MaxArguments) {
			commands = append(commands, op.Element{Key: key, Name: []byte(name), Args: some})
		}
	}
	args := make([][]byte, 0, 2*len(p.Elements))
	var scores []byte
	for _, e := range p.Elements {
		switch p.Type {
		case rdb.Hash:
			args = append(args, e.Name, e.Value)
		case rdb.Sorted:
			start := len(scores)
			scores = number.AppendScore(scores, e.Score)
			args = append(args, slices.Clip(scores[start:]), e.Name)
		default:
			args = append(args, e.Name)
		}
	}
	switch p.Type {
	case rdb.List:
		add("rpush", args...)
	case rdb.Set:
		add("sadd", args...)
	case rdb.Sorted:
		add("zadd", args...)
	case rdb.Stream:
		add("stream|copy", streamPairs(p)...)
	case rdb.Hash:
		add("hset", args...)
		for _, e := range p.Elements {
			if e.Deadline != 0 {
				add("hpexpireat", digits(e.Deadline), []byte("fields"), digits(1), e.Name)
			}
		}
	}
	return commands
}

func digits(n int64) []byte { return strconv.AppendInt(nil, n, 10) }

func streamPairs(p *rdb.Part) [][]byte {
	numbers := func(id rdb.ID) [2]uint64 { return [2]uint64{id.Ms, id.Seq} }
	s := collection.StreamPairs{Args: make([][]byte, 0, 2*len(p.Entries)+2)}
	for _, e := range p.Entries {
		s.Entry(numbers(e.ID), e.Fields)
	}
	if p.State == nil {
		return s.Args
	}
	for _, g := range p.State.Groups {
		s.Group(g.Name, numbers(g.Last), g.Read)
		for _, c := range g.Consumers {
			s.Consumer(c.Name, c.Seen)
			for _, e := range c.Pending {
				s.Pending(numbers(e.ID), e.Since, e.Times)
			}
		}
	}
	s.End(numbers(p.State.Last), numbers(p.State.MaxDeleted), p.State.Added)
	return s.Args
}
