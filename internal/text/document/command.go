package document

import (
	"encoding/json"
	"math/rand/v2"
	"unicode/utf8"

	"github.com/ringraft/ringraft/internal/data/collection"
	"github.com/ringraft/ringraft/internal/op"
)

// Command is a command of Redis on a collection, such as {"name": "hset", "args": ["city", "Oslo"]}.
type Command struct {
	Name       string   `json:"name"`
	Args       []string `json:"args"`
	ArgsBase64 [][]byte `json:"args_base64"` // instead of args, if one of them is not UTF-8
}

// NamedCommand is a [Command] with its key.
type NamedCommand struct {
	KeyField
	Command
}

// Op returns the operation for key.
func (d Command) Op(key []byte) (op.Op, *op.Error) {
	args, err := d.arguments()
	if err != nil {
		return nil, err
	}
	return op.OnElements(key, d.Name, args, rand.Uint64())
}

func (d Command) arguments() ([][]byte, *op.Error) {
	if d.Args != nil && d.ArgsBase64 != nil {
		return nil, op.Invalid("args_base64", "is given together with args")
	}
	args := d.ArgsBase64
	for _, arg := range d.Args {
		args = append(args, []byte(arg))
	}
	return args, nil
}

// ListField is a list of texts and numbers, which can have lists in it: "list" if all texts are valid UTF-8, else "list_base64".
type ListField struct {
	List       any `json:"list,omitempty"`
	ListBase64 any `json:"list_base64,omitempty"`
}

// NewList returns the field for a list whose texts are of the type []byte.
func NewList(list []any) ListField {
	if !isText(list) {
		return ListField{ListBase64: list}
	}
	return ListField{List: asText(list)}
}

func isText(part any) bool {
	switch part := part.(type) {
	case []byte:
		return utf8.Valid(part)
	case []any:
		for _, inner := range part {
			if !isText(inner) {
				return false
			}
		}
	}
	return true
}

// asText changes the texts in a list to strings.
func asText(part any) any {
	switch part := part.(type) {
	case []byte:
		return string(part)
	case []any:
		for i, inner := range part {
			part[i] = asText(inner)
		}
	}
	return part
}

// Answer is what a command answers.
type Answer struct {
	Found   bool   `json:"found"` // false where Redis answers nil
	Version uint64 `json:"version,omitempty"`
	ValueField
	Number *int64 `json:"number,omitempty"`
	ListField
}

// NewAnswer returns the answer of a command that has left the collection with this version. Names come in pairs with what they have.
func NewAnswer(a collection.Answer, version uint64) Answer {
	doc := Answer{Found: true, Version: version}
	switch a.Shape {
	case collection.Done:
		return doc
	case collection.Place, collection.Value, collection.Score, collection.Popped, collection.Nested, collection.Ranked:
		if doc.Found = a.Found; !a.Found {
			return doc
		}
	}
	switch a.Shape {
	case collection.Number, collection.Place:
		doc.Number = &a.Number
		return doc
	case collection.Value, collection.Score:
		doc.ValueField = NewValue(a.Value)
		return doc
	case collection.Nested:
		list, _ := collection.Lists(a.Value).([]any)
		doc.ListField = NewList(list)
		return doc
	case collection.Ranked, collection.Page: // a rank, or where to go on
		doc.Number = &a.Number
	}
	doc.ListField = NewList(listOf(a))
	return doc
}

func listOf(a collection.Answer) []any {
	list := make([]any, 0, len(a.List))
	for _, e := range a.List {
		switch {
		case a.Shape == collection.Flags:
			list = append(list, e != nil)
		case e == nil:
			list = append(list, nil)
		case a.Shape == collection.Numbers:
			list = append(list, json.Number(e))
		default:
			list = append(list, e)
		}
	}
	switch a.Shape {
	case collection.Dict, collection.Pairs, collection.Scored:
		pairs := make([]any, 0, len(list)/2)
		for i := 0; i+1 < len(list); i += 2 {
			pairs = append(pairs, list[i:i+2:i+2])
		}
		return pairs
	}
	return list
}
