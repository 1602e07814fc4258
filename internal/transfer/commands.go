package transfer

import (
	"slices"
	"strconv"

	"github.com/ringraft/ringraft/collection"
	"github.com/ringraft/ringraft/internal/redis/datatype"
	"github.com/ringraft/ringraft/internal/redis/number"
	"github.com/ringraft/ringraft/internal/transfer/rdb"
	"github.com/ringraft/ringraft/op"
)

// Commands returns the commands that add the elements of a part to the collection at key. They refer to the memory of the part.
func Commands(key []byte, p *rdb.Part) (commands []op.Element) {
	kind := datatype.ByName(p.Type)
	for args := range slices.Chunk(arguments(kind.Element, p), op.MaxArguments) {
		commands = append(commands, op.Element{Key: key, Name: []byte(kind.Add), Args: args})
	}
	for _, e := range p.Elements {
		if e.Deadline != 0 {
			args := [][]byte{digits(e.Deadline), []byte("fields"), digits(1), e.Name}
			commands = append(commands, op.Element{Key: key, Name: []byte("hpexpireat"), Args: args})
		}
	}
	return commands
}

func arguments(shape datatype.Shape, p *rdb.Part) [][]byte {
	if shape == datatype.Entry {
		return streamPairs(p)
	}
	args := make([][]byte, 0, 2*len(p.Elements))
	var scores []byte
	for _, e := range p.Elements {
		switch shape {
		case datatype.Field:
			args = append(args, e.Name, e.Value)
		case datatype.Scored:
			start := len(scores)
			scores = number.AppendScore(scores, e.Score)
			args = append(args, slices.Clip(scores[start:]), e.Name)
		default:
			args = append(args, e.Name)
		}
	}
	return args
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
