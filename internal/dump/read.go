package dump

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/collection"
	"github.com/ringraft/ringraft/internal/number"
	"github.com/ringraft/ringraft/internal/rdb"
	"github.com/ringraft/ringraft/op"
)

// pageElements is how many elements are read at a time.
const pageElements = 1000

// ErrChanged means that a collection was deleted or replaced while it was read.
var ErrChanged = errors.New("it was deleted or replaced while it was read")

// Collection reads one.
type Collection struct {
	Do  func(name string, args ...[]byte) (collection.Answer, error) // runs a command on it
	Now func() int64                                                 // the time of the last command, in ms
}

// Remote returns the collection at key. Its parts are read at different instants.
func Remote(ctx context.Context, c *client.Client, key string) Collection {
	return Collection{Now: func() int64 { return time.Now().UnixMilli() }, Do: func(name string, args ...[]byte) (collection.Answer, error) {
		a, err := c.Do(ctx, ClientOp(op.Element{Key: []byte(key), Name: []byte(name), Args: args}))
		if errors.Is(err, op.ErrConflict) { // another type, or no such consumer group
			err = fmt.Errorf("%w: %v", ErrChanged, err)
		}
		return a.Elements(), err
	}}
}

// ClientOp returns a command for the Go client.
func ClientOp(o op.Element) client.Op {
	args := make([]string, len(o.Args))
	for i, arg := range o.Args {
		args[i] = string(arg)
	}
	return client.CommandOp(string(o.Name), string(o.Key), args...)
}

// Read visits the parts, which get the key and the deadline of head. There is none if the collection is missing, or if all its fields
// have expired.
func (c Collection) Read(head rdb.Part, visit rdb.Visitor) error {
	for cursor := []byte{}; cursor != nil; {
		page, err := c.Do("any|page", cursor, digits(pageElements))
		if err != nil {
			return err
		}
		kind, next, elements := collection.Contents(page.Value)
		if head.Type != "" && string(head.Type) != kind {
			return ErrChanged
		}
		head.Type, head.More, cursor = rdb.Type(kind), next != nil, next
		p := head
		for _, e := range elements {
			addElement(&p, e)
		}
		if err := c.complete(&p); err != nil {
			return err
		}
		if head.From += p.Len(); head.From > 0 || p.State != nil {
			if err := visit(&p); err != nil {
				return err
			}
		}
	}
	return nil
}

// as returns a part of a nested answer, or the zero value.
func as[T any](v any) T {
	t, _ := v.(T)
	return t
}

func idOf(v any) (id rdb.ID) {
	_ = id.UnmarshalText(as[[]byte](v)) // a node has written it
	return id
}

func addElement(p *rdb.Part, element any) {
	switch pair := as[[]any](element); p.Type {
	case rdb.Hash:
		p.Elements = append(p.Elements, rdb.Element{Name: as[[]byte](pair[0]), Value: as[[]byte](pair[1])})
	case rdb.Sorted:
		score, _ := strconv.ParseFloat(string(as[[]byte](pair[1])), 64) // a node has written it
		p.Elements = append(p.Elements, rdb.Element{Name: as[[]byte](pair[0]), Score: score})
	case rdb.Stream:
		e := rdb.Entry{ID: idOf(pair[0])}
		for _, field := range as[[]any](pair[1]) {
			e.Fields = append(e.Fields, as[[]byte](field))
		}
		p.Entries = append(p.Entries, e)
	default:
		p.Elements = append(p.Elements, rdb.Element{Name: as[[]byte](element)})
	}
}

// complete adds what a page of elements lacks.
func (c Collection) complete(p *rdb.Part) (err error) {
	switch {
	case p.Type == rdb.Stream && !p.More:
		p.State, err = c.streamState()
	case p.Type == rdb.Hash && p.Len() > 0:
		err = cmp.Or(c.addDeadlines(p), c.reorder(p, "hkeys"))
	case p.Type == rdb.Set:
		err = c.reorder(p, "smembers")
	}
	return err
}

// reorder gives a small collection the order in which Redis clients see it.
func (c Collection) reorder(p *rdb.Part, command string) error {
	if p.From > 0 || p.More || p.Len() < 2 {
		return nil
	}
	names, err := c.Do(command)
	places := make(map[string]int, len(names.List))
	for i, name := range names.List {
		places[string(name)] = i
	}
	slices.SortFunc(p.Elements, func(a, b rdb.Element) int { return places[string(a.Name)] - places[string(b.Name)] })
	return err
}

func (c Collection) addDeadlines(p *rdb.Part) error {
	args := [][]byte{[]byte("fields"), digits(int64(p.Len()))}
	for _, e := range p.Elements {
		args = append(args, e.Name)
	}
	deadlines, err := c.Do("hpexpiretime", args...)
	for i, text := range deadlines.List {
		if deadline, _ := number.ParseInteger(text); deadline != -1 {
			p.Elements[i].Deadline = max(deadline, 1) // -2: it has gone meanwhile
		}
	}
	return err
}

func (c Collection) list(name string, args ...[]byte) ([]any, error) {
	a, err := c.Do(name, args...)
	return as[[]any](collection.Lists(a.Value)), err
}

// field returns a value from a list of names and values.
func field(dict any, name string) any {
	for pair := range slices.Chunk(as[[]any](dict), 2) {
		if string(as[[]byte](pair[0])) == name {
			return pair[len(pair)-1]
		}
	}
	return nil
}

func (c Collection) streamState() (*rdb.StreamState, error) {
	info, err := c.list("xinfo|stream")
	if err != nil {
		return nil, err
	}
	s := &rdb.StreamState{
		Last: idOf(field(info, "last-generated-id")), MaxDeleted: idOf(field(info, "max-deleted-entry-id")), Added: as[int64](field(info, "entries-added")),
	}
	groups, err := c.list("xinfo|groups")
	for _, info := range groups {
		g := rdb.Group{Name: as[[]byte](field(info, "name")), Last: idOf(field(info, "last-delivered-id")), Read: -1}
		if read, known := field(info, "entries-read").(int64); known {
			g.Read = read
		}
		if g.Consumers, err = c.consumers(g.Name); err != nil {
			return nil, err
		}
		s.Groups = append(s.Groups, g)
	}
	return s, err
}

// consumers reads the pending entries of the whole group, so each is found once even if it changes hands.
func (c Collection) consumers(group []byte) (all []rdb.Consumer, err error) {
	pending := map[string][]rdb.Pending{}
	for from := []byte("-"); from != nil; {
		page, err := c.list("xpending", group, from, []byte("+"), digits(pageElements))
		if from = nil; err != nil {
			return nil, err
		}
		for _, entry := range page {
			e := as[[]any](entry)
			id, owner := idOf(e[0]), string(as[[]byte](e[1]))
			pending[owner] = append(pending[owner], rdb.Pending{ID: id, Since: c.Now() - as[int64](e[2]), Times: as[int64](e[3])})
			if from = nil; id.Ms&id.Seq != math.MaxUint64 {
				from = append([]byte("("), as[[]byte](e[0])...)
			}
		}
	}
	consumers, err := c.list("xinfo|consumers", group)
	for _, info := range consumers {
		name := as[[]byte](field(info, "name"))
		all = append(all, rdb.Consumer{Name: name, Seen: c.Now() - as[int64](field(info, "idle")), Pending: pending[string(name)]})
	}
	return all, err
}
