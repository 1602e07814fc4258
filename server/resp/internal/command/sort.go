package command

import (
	"bytes"
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/redis/number"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
)

const (
	// maxSorted is how many values the GET options of a SORT may return.
	maxSorted = 1 << 21
	// sortedCost is the memory of an element while it is sorted, in bytes, without its text.
	sortedCost = 104
)

// sorting is SORT with its options.
type sorting struct {
	db    DB
	by    []byte   // pattern of the keys to sort by; nil: by the elements
	gets  [][]byte // patterns of what to answer with, instead of the elements
	store []byte
	skip  int64
	count int64 // -1: all

	descending, alphabetic, unsorted bool
}

func sortCommands() []Spec {
	return []Spec{
		{Name: "sort", Arity: -2, ACL: "set sortedset list dangerous", Summary: "Orders the elements of a list, set or sorted set, and may store them.",
			Flags: Write | DenyOOM | MovableKeys | HiddenKeys | MayBeLong | StoreOption, Keys: OneKey, KeyFlags: "RO access",
			optionKeys: []keySpec{{flags: readKey}, {flags: overwrittenKey}}, Sources: FirstSource, Claim: claimAnySize, Run: runSort},
		{Name: "sort_ro", Arity: -2, ACL: "set sortedset list dangerous", Summary: "Is SORT without the option STORE.",
			Flags: ReadOnly | MovableKeys | HiddenKeys | MayBeLong, Keys: OneKey, KeyFlags: "RO access", optionKeys: []keySpec{{flags: readKey}}, Run: runSort},
	}
}

func parseSort(q Request) (s sorting, err error) {
	s.count = -1
	for rest := q.Args[1:]; len(rest) > 0; rest = rest[1:] {
		switch option := strings.ToLower(string(rest[0])); {
		case option == "asc":
			s.descending = false
		case option == "desc":
			s.descending = true
		case option == "alpha":
			s.alphabetic = true
		case option == "limit" && len(rest) > 2:
			var ok1, ok2 bool
			s.skip, ok1 = number.ParseInteger(rest[1])
			s.count, ok2 = number.ParseInteger(rest[2])
			if !ok1 || !ok2 {
				return s, wire.ErrNotInteger
			}
			rest = rest[2:]
		case option == "store" && q.Name == "sort" && len(rest) > 1:
			s.store, rest = rest[1], rest[1:]
		case option == "by" && len(rest) > 1:
			s.by, rest = rest[1], rest[1:]
			s.unsorted = !bytes.Contains(s.by, []byte("*"))
		case option == "get" && len(rest) > 1:
			s.gets, rest = append(s.gets, rest[1]), rest[1:]
		default:
			return s, wire.ErrSyntax
		}
	}
	return s, nil
}

// sortable is an element with what it is sorted by.
type sortable struct {
	element []byte
	score   float64
	text    []byte // nil if there is none
}

func runSort(t *Tx, q Request, r *wire.Reply) error {
	s, err := parseSort(q)
	if err != nil {
		return err
	}
	s.db = q.DB
	if s.store != nil {
		s.store = q.DB.Key(s.store)
		if err := t.allows(s.store, true); err != nil {
			return err
		}
	}
	list, err := s.page(t, q.Args[0])
	if err != nil {
		return err
	}
	if int64(len(list))*int64(len(s.gets)) > maxSorted {
		return wire.LimitError(fmt.Sprintf("%s: the limit is %d strings", wire.ErrLongAnswer, maxSorted))
	}
	var found [][]byte
	for _, element := range list {
		if s.gets == nil {
			found = append(found, element)
		}
		for _, pattern := range s.gets {
			value, err := t.byPattern(s.db, pattern, element)
			if err != nil {
				return err
			}
			if value == nil && s.store != nil {
				value = []byte{}
			}
			found = append(found, value)
		}
	}
	if s.store != nil {
		return t.replace(s.store, "sortstore", "rpush", found, len(found), r)
	}
	r.Array(len(found))
	r.Each(found, func(v []byte) { r.Record(v, v != nil) })
	return nil
}

// page returns the elements of the collection at key that LIMIT selects, in the order of the reply.
func (s *sorting) page(t *Tx, key []byte) ([][]byte, error) {
	rec, found := t.Outline(key)
	if !found {
		return nil, nil
	}
	switch kind := op.TypeOf(rec); {
	case kind == "set":
		if s.unsorted { // so that the answer is the same each time
			s.alphabetic = true
			s.by = nil
		}
		return s.sortedPage(t, key, kind)
	case kind != "list" && kind != "zset":
		return nil, wire.ErrorOf(op.ErrWrongType)
	case !s.unsorted:
		return s.sortedPage(t, key, kind)
	case kind == "list":
		return s.storedPage(t, key, "llen", "lrange")
	}
	return s.storedPage(t, key, "zcard", "zrange")
}

// bounds returns the positions that LIMIT selects among size elements, without to.
func (s *sorting) bounds(size int) (from, to int) {
	from = int(min(max(s.skip, 0), int64(size)))
	if s.count < 0 {
		return from, size
	}
	return from, from + int(min(s.count, int64(size-from)))
}

// inputOfSort returns all elements of a collection. It reads a large one in parts, so that it takes no memory before it has got that.
func (t *Tx) inputOfSort(key []byte, kind string) (all [][]byte, err error) {
	read := "lrange"
	if kind == "zset" {
		read = "zrange"
	}
	switch paged := t.Collections().HasPages(key); {
	case !paged && kind == "set":
		return t.list(key, "smembers")
	case !paged:
		return t.list(key, read, words("0", "-1")...)
	}
	parts := t.rangeParts(key, read)
	if kind == "set" {
		parts = t.scanParts(key, "sscan")
	}
	input := 0
	for part, err := range parts {
		if err != nil {
			return nil, err
		}
		size := 0
		for _, element := range part {
			size += len(element)
		}
		input += size
		if input > op.MaxTxnBytes {
			return nil, wire.LimitError(fmt.Sprintf("ERR the input of SORT is too long: the limit is %d bytes", op.MaxTxnBytes))
		}
		if !t.Memory().HoldBriefly(size + sortedCost*len(part)) {
			return nil, wire.ErrorOf(t.Err())
		}
		all = append(all, part...)
	}
	return all, nil
}

// sortedPage sorts all elements of a collection of some type.
func (s *sorting) sortedPage(t *Tx, key []byte, kind string) ([][]byte, error) {
	list, err := t.inputOfSort(key, kind)
	if err != nil {
		return nil, err
	}
	list, err = s.sorted(t, list)
	from, to := s.bounds(len(list))
	return list[from:to], err
}

// storedPage reads only the selected elements, in the order of the collection. count and read are the commands for its type.
func (s *sorting) storedPage(t *Tx, key []byte, count, read string) ([][]byte, error) {
	a, err := t.answer(op.Elements{Key: key, Name: []byte(count)})
	size := int(a.Number)
	from, to := s.bounds(size)
	if err != nil || from == to {
		return nil, err
	}
	if !s.descending {
		return t.list(key, read, digits(from), digits(to-1))
	}
	list, err := t.list(key, read, digits(size-to), digits(size-from-1))
	slices.Reverse(list)
	return list, err
}

func (s *sorting) sorted(t *Tx, list [][]byte) ([][]byte, error) {
	all := make([]sortable, len(list))
	for i, element := range list {
		text := element
		if s.by != nil {
			var err error
			if text, err = t.byPattern(s.db, s.by, element); err != nil {
				return nil, err
			}
		}
		all[i] = sortable{element: element, text: text}
		if !s.alphabetic && len(text) > 0 {
			var err error
			if all[i].score, err = strconv.ParseFloat(string(text), 64); err != nil || math.IsNaN(all[i].score) {
				return nil, wire.Error("ERR One or more scores can't be converted into double")
			}
		}
	}
	slices.SortStableFunc(all, func(a, b sortable) int {
		order := bytes.Compare(a.text, b.text) // no text comes first
		if !s.alphabetic {
			order = cmp.Or(cmp.Compare(a.score, b.score), bytes.Compare(a.element, b.element))
		}
		if s.descending {
			return -order
		}
		return order
	})
	for i := range all {
		list[i] = all[i].element
	}
	return list, nil
}

// byPattern returns the value at the key that a pattern makes of an element, or in a field of the hash there. It is nil if there is
// none. The pattern # means the element itself.
func (t *Tx) byPattern(db DB, pattern, element []byte) ([]byte, error) {
	if string(pattern) == "#" {
		return element, nil
	}
	if t.Context().Err() != nil {
		return nil, wire.ErrLate
	}
	before, after, found := bytes.Cut(pattern, []byte("*"))
	if !found {
		return nil, nil
	}
	after, field, inHash := bytes.Cut(after, []byte("->"))
	if inHash && len(field) == 0 {
		after, inHash = append(slices.Clone(after), "->"...), false
	}
	key := db.Key(slices.Concat(before, element, after))
	if err := t.allows(key, false); err != nil {
		return nil, err
	}
	if inHash {
		res := t.run(op.Elements{Key: key, Name: []byte("hget"), Args: [][]byte{field}})
		switch {
		case res.Err != nil && res.Err.Field != op.FieldType:
			return nil, wire.ErrorOf(res.Err)
		case res.Err != nil || !res.Found:
			return nil, nil
		}
		return append([]byte{}, res.Value...), nil
	}
	rec, found := t.Lookup(key)
	if !t.Memory().HoldBriefly(len(rec.Value)) { // each element gets a copy
		return nil, wire.ErrorOf(t.Err())
	}
	if !found || rec.Tree {
		return nil, nil
	}
	return append([]byte{}, rec.Value...), nil
}
