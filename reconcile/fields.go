package reconcile

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/text/textfile"
)

// Value returns what the list should have as the value of a record: the fields to compare. It is for [Comparison].
func (f Format) Value(value []byte) []byte {
	if len(f.Fields) == 0 {
		return value
	}
	fields, err := fieldsOf(value)
	if err != nil {
		return value // it differs from every line, and shows why
	}
	return f.picture(func(i int) string { return amount(cellOf(fields[f.Fields[i].Here]).text) })
}

// picture returns the fields to compare as a JSON object. Empty ones are left out, since CSV cannot tell them from missing ones.
func (f Format) picture(text func(field int) string) []byte {
	fields := map[string]string{}
	for i, field := range f.Fields {
		if t := text(i); t != "" {
			fields[field.Here] = t
		}
	}
	b, _ := json.Marshal(fields) // texts can always be written; the names are sorted
	return b
}

// amount writes 12.50 and 12.5 alike, and 12.00 and 12. Other texts stay as they are.
func amount(text string) string {
	whole, part, point := strings.Cut(text, ".")
	if !point || !digits(strings.TrimPrefix(whole, "-")) || !digits(part) {
		return text
	}
	return strings.TrimSuffix(whole+"."+strings.TrimRight(part, "0"), ".")
}

func digits(s string) bool { return s != "" && strings.Trim(s, "0123456789") == "" }

// object is a JSON object: a line of a list, or the value of a record.
type object map[string]any

func fieldsOf(text []byte) (object, error) {
	var fields object
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber() // so that no digit is lost
	err := d.Decode(&fields)
	if syntax, ok := errors.AsType[*json.SyntaxError](err); ok {
		return nil, op.Invalid("line", "%.64q is not a JSON object: %v", bytes.TrimSpace(text), syntax)
	}
	if err != nil || fields == nil || d.More() {
		return nil, op.Invalid("line", "%.64q is not a JSON object", bytes.TrimSpace(text))
	}
	return fields, nil
}

// find returns the field that has one of the names, in any letter case, and that name. The name is "" if there is none.
func (o object) find(names []string) (value cell, found string) {
	for _, name := range names {
		if v, ok := o[name]; v != nil {
			return cellOf(v), name
		} else if ok {
			found = name
		}
	}
	for _, name := range names {
		for has, v := range o {
			if _, exact := o[name]; !exact && textfile.SameName(has, name) {
				if found = name; v != nil {
					return cellOf(v), name
				}
			}
		}
	}
	return cell{}, found
}

// names returns the names of the fields, for a message.
func (o object) names() string {
	names := slices.Sorted(maps.Keys(o))
	return fmt.Sprintf("%.64q", names[:min(len(names), 40)])
}

// cellOf returns a value of JSON as text.
func cellOf(value any) cell {
	switch value := value.(type) {
	case nil:
		return cell{}
	case string:
		return cell{value, textCell}
	case json.Number:
		return cell{string(value), typedCell}
	}
	b, _ := json.Marshal(value) // it has come from JSON
	return cell{string(b), typedCell}
}
