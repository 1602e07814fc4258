package transfer

import (
	"slices"
	"strconv"

	"github.com/ringraft/ringraft/internal/data/collection"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/redis/datatype"
	"github.com/ringraft/ringraft/internal/redis/number"
	"github.com/ringraft/ringraft/internal/redis/rdb"
)

// Commands returns the commands that add the elements of a part to the collection at key. They refer to the memory of the part. They
// remove the fields that have expired at wallNow, which is in ms.
func Commands(key []byte, p *rdb.Part, wallNow int64) (commands []op.Element) {
	kind := datatype.ByName(p.Type)
	add := func(name string, all [][]byte) {
		for args := range slices.Chunk(all, op.MaxArguments) {
			commands = append(commands, op.Element{Key: key, Name: []byte(name), Args: args})
		}
	}
	deadlines, expired := fieldDeadlines(p, wallNow)
	add(kind.Add, arguments(kind.Element, p))
	add("hash|end", deadlines)
	add("hdel", expired)
	return commands
}

// fieldDeadlines returns the deadlines and names of the fields that will expire, in turn, and the names of those that have expired.
func fieldDeadlines(p *rdb.Part, wallNow int64) (deadlines, expired [][]byte) {
	for _, e := range p.Elements {
		switch {
		case e.Deadline == 0:
		case e.Deadline <= wallNow:
			expired = append(expired, e.Name)
		default:
			deadlines = append(deadlines, digits(min(e.Deadline, collection.MaxFieldEnd)), e.Name)
		}
	}
	return deadlines, expired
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
