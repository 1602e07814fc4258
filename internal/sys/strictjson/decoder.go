package strictjson

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
)

// decoder reads the text of a document from the byte at on.
type decoder struct {
	text  []byte
	at    int
	depth int // lists and objects that have begun

	inFile   bool                 // see [DecodeFile]
	room     func(bytes int) bool // see [DecodeWithin]; nil: there is enough
	elements int                  // of all lists
}

// value reads the next value into v. form says what belongs there, "" if v's type does. A
// null leaves v as it is.
func (d *decoder) value(v reflect.Value, form string) error {
	is := kindOf(d.peek())
	if v.Kind() == reflect.Pointer && is != null {
		v.Set(reflect.New(v.Type().Elem()))
		v = v.Elem()
	}
	switch wanted := kindFor(v); {
	case is == none:
		return d.syntaxError()
	case is == null:
		_, err := d.word()
		return err
	case is != wanted:
		return d.misplaced(is, v, form)
	case is == object:
		return d.object(v)
	case is == list:
		return d.list(v)
	}
	return d.scalar(is, v, form)
}

// exactDigits is how many digits of a floating-point number are certain.
const exactDigits = 15

// scalar reads a string, a number or a boolean into v.
func (d *decoder) scalar(is kind, v reflect.Value, form string) error {
	if is == text {
		s, err := d.string()
		if err != nil {
			return err
		}
		if v.Kind() == reflect.String {
			v.SetString(string(s))
			return nil
		}
		if u, ok := textOf(v); ok {
			if err := u.UnmarshalText(s); err != nil {
				return &FieldError{Reason: "is wrong: " + err.Error()}
			}
			return nil
		}
		b := make([]byte, base64.StdEncoding.DecodedLen(len(s)))
		n, err := base64.StdEncoding.Decode(b, s)
		if err != nil {
			return &FieldError{Reason: fmt.Sprintf("is %.32q; it must be %s", s, formOf(v, form))}
		}
		v.SetBytes(b[:n])
		return nil
	}
	word, err := d.word()
	if err != nil {
		return err
	}
	if whole, part, ok := strings.Cut(word, "."); ok && d.inFile && strings.Trim(part, "0") == "" && len(whole) <= exactDigits {
		word = whole
	}
	if json.Unmarshal([]byte(word), v.Addr().Interface()) != nil {
		return &FieldError{Reason: fmt.Sprintf("is %.32s; it must be %s", word, formOf(v, form))}
	}
	return nil
}

// object reads the fields of an object into those of a structure.
func (d *decoder) object(v reflect.Value) error {
	fields := fieldsOf(v.Type())
	var few [8]*field
	seen := few[:0]
	return d.each('}', func() error {
		if kindOf(d.peek()) != text {
			return d.syntaxError()
		}
		b, err := d.string()
		if err != nil {
			return err
		}
		f := named(fields, string(b))
		switch {
		case f == nil:
			return &FieldError{fmt.Sprintf("%.64s", b), "is unknown; the fields are " + strings.Join(names(fields), ", ")}
		case slices.Contains(seen, f):
			return &FieldError{f.name, "is given twice"}
		case d.peek() != ':':
			return d.syntaxError()
		}
		seen = append(seen, f)
		d.at++
		if d.inFile && f.refusesNull && kindOf(d.peek()) == null {
			return within(f.name, d.refuseNull("is null; give it a value, or leave it out"))
		}
		return within(f.name, d.value(v.FieldByIndex(f.index), f.form))
	})
}

func (d *decoder) list(v reflect.Value) error {
	return d.each(']', func() error {
		i := v.Len()
		if i == MaxList && !d.inFile {
			return &FieldError{Reason: fmt.Sprintf("has more than %d elements", MaxList)}
		}
		if d.elements++; d.elements%roomStep == 0 && d.room != nil && !d.room(roomStep*elementCost) {
			return ErrNoRoom
		}
		v.Grow(1)
		v.SetLen(i + 1)
		if err := d.element(v.Index(i)); err != nil {
			return within("["+strconv.Itoa(i)+"]", err)
		}
		return nil
	})
}

func (d *decoder) element(v reflect.Value) error {
	if kindOf(d.peek()) == null {
		return d.refuseNull("is null; it must be " + formOf(v, ""))
	}
	return d.value(v, "")
}

// refuseNull reports the null that follows.
func (d *decoder) refuseNull(reason string) error {
	if _, err := d.word(); err != nil {
		return err
	}
	return &FieldError{Reason: reason}
}

// each reads what stands between an opening bracket and its end, with commas between.
func (d *decoder) each(end byte, read func() error) error {
	if d.depth++; d.depth > maxDepth {
		return &SyntaxError{fmt.Sprintf("more than %d lists and objects lie within each other", maxDepth)}
	}
	defer func() { d.depth-- }()
	d.at++
	if d.peek() == end {
		d.at++
		return nil
	}
	for {
		if err := read(); err != nil {
			return err
		}
		next := d.peek()
		if next != end && next != ',' {
			return d.syntaxError()
		}
		if d.at++; next == end {
			return nil
		}
	}
}

// within adds the part of the document where an error is to its path.
func within(part string, err error) error {
	if e, ok := err.(*FieldError); ok { //nolint:errorlint // it is not wrapped yet
		if e.Field != "" && e.Field[0] != '[' {
			part += "."
		}
		e.Field = part + e.Field
	}
	return err
}
