package reconcile

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/base64"
	"encoding/csv"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"slices"
	"strings"

	"github.com/ringraft/ringraft/op"
)

// Format says what the lines of a list mean. The zero value reads the column key, which has whole keys, and the column value.
type Format struct {
	Key    string  // the column with the key. "" means "key"
	Prefix string  // what the list leaves out of the keys
	Fields []Field // what to compare. Empty: the column "value", with the whole value of a record
	// KeysOnly reads no values.
	KeysOnly bool
	Comma    rune // between the columns of CSV. 0 means ','
}

// Field is a column of the list, and the field of the record's value, a JSON object, that should equal it.
type Field struct{ Here, There string }

// maxLine bounds a line, in bytes. The largest value fits, also as base64.
const maxLine = 2 * op.MaxPayload

var errLongLine = fmt.Errorf("the line is longer than %d bytes", maxLine)

// CSV ranges over the records of a CSV file. Its first line has the names of the columns. An error is the last element.
func CSV(in io.Reader, f Format) iter.Seq2[Record, error] {
	return func(yield func(Record, error) bool) {
		limited := &lineLimit{in: in, left: maxLine}
		r := csv.NewReader(limited)
		r.ReuseRecord = true
		r.Comma = cmp.Or(f.Comma, ',')
		head, err := r.Read()
		if err != nil {
			yield(Record{}, fmt.Errorf("line 1, the names of the columns: %w", err))
			return
		}
		head = slices.Clone(head)
		head[0] = strings.TrimPrefix(head[0], "\ufeff") // as some programs begin a file
		if err := f.missing(head); err != nil {
			yield(Record{}, err)
			return
		}
		number := 1 // of the last line that was read
		for {
			limited.left = maxLine
			line, err := r.Read()
			if errors.Is(err, io.EOF) {
				return
			}
			if err != nil {
				yield(Record{}, fmt.Errorf("after line %d: %w", number, err))
				return
			}
			number, _ = r.FieldPos(0)
			record, err := f.record(func(column string) (string, bool) {
				i := slices.Index(head, column)
				if i < 0 {
					return "", false
				}
				return line[i], true
			})
			if err != nil {
				err = fmt.Errorf("line %d: %w", number, err)
			}
			if !yield(record, err) || err != nil {
				return
			}
		}
	}
}

// missing returns an error if a column is not there.
func (f Format) missing(head []string) error {
	need := []string{f.keyColumn()}
	for _, field := range f.Fields {
		need = append(need, field.There)
	}
	if len(f.Fields) == 0 && !f.KeysOnly {
		need = append(need, "value")
	}
	for _, column := range need {
		if !slices.Contains(head, column) && !slices.Contains(head, column+"_base64") {
			return op.Invalid("list", "has no column %q, only %.200q", column, head)
		}
	}
	return nil
}

// JSONLines ranges over the records of a file with a JSON object per line, such as ringraft export prints it. An error is the last element.
func JSONLines(in io.Reader, f Format) iter.Seq2[Record, error] {
	return func(yield func(Record, error) bool) {
		lines := bufio.NewScanner(in)
		lines.Buffer(nil, maxLine)
		for n := 1; lines.Scan(); n++ {
			if len(bytes.TrimSpace(lines.Bytes())) == 0 {
				continue
			}
			object, err := fieldsOf(lines.Bytes())
			var record Record
			if err == nil {
				record, err = f.record(func(field string) (string, bool) { return textOf(object[field]) })
			}
			if err != nil {
				err = fmt.Errorf("line %d: %w", n, err)
			}
			if !yield(record, err) || err != nil {
				return
			}
		}
		err := lines.Err()
		if errors.Is(err, bufio.ErrTooLong) {
			err = errLongLine
		}
		if err != nil {
			yield(Record{}, err)
		}
	}
}

func (f Format) keyColumn() string { return cmp.Or(f.Key, "key") }

// record makes a record of a line. column returns the text of a column.
func (f Format) record(column func(name string) (string, bool)) (r Record, err error) {
	key, err := plain(column, f.keyColumn())
	if err != nil {
		return r, err
	}
	if key == "" {
		return r, op.Invalid(f.keyColumn(), "is empty")
	}
	r.Key = f.Prefix + key
	switch {
	case f.KeysOnly:
	case len(f.Fields) > 0:
		r.Value = f.picture(func(field Field) (string, bool) { return column(field.There) })
	default:
		var value string
		value, err = plain(column, "value")
		r.Value = []byte(value)
	}
	return r, err
}

// plain returns the text of a column, or what the column with _base64 behind its name stands for.
func plain(column func(name string) (string, bool), name string) (string, error) {
	if text, ok := column(name); ok {
		return text, nil
	}
	encoded, ok := column(name + "_base64")
	if !ok {
		return "", op.Invalid(name, "is missing")
	}
	b, err := base64.StdEncoding.DecodeString(encoded)
	if err != nil {
		return "", op.Invalid(name+"_base64", "is %.64q, which is not standard base64", encoded)
	}
	return string(b), nil
}

// Value returns what the list should have as the value of a record: the fields to compare. It is for [Comparison].
func (f Format) Value(value []byte) []byte {
	if len(f.Fields) == 0 {
		return value
	}
	object, err := fieldsOf(value)
	if err != nil {
		return value // it differs from every line, and shows why
	}
	return f.picture(func(field Field) (string, bool) { return textOf(object[field.Here]) })
}

// picture returns the fields to compare as a JSON object. Empty ones are left out, since CSV cannot tell them from missing ones.
func (f Format) picture(text func(Field) (string, bool)) []byte {
	object := map[string]string{}
	for _, field := range f.Fields {
		if t, ok := text(field); ok && t != "" {
			object[field.Here] = amount(t)
		}
	}
	b, _ := json.Marshal(object) // texts can always be written; the names are sorted
	return b
}

// amount writes 12.50 and 12.5 alike, and 12.00 and 12. Other texts stay as they are.
func amount(text string) string {
	whole, part, point := strings.Cut(text, ".")
	digits := func(s string) bool { return s != "" && strings.Trim(s, "0123456789") == "" }
	if !point || !digits(strings.TrimPrefix(whole, "-")) || !digits(part) {
		return text
	}
	return strings.TrimSuffix(whole+"."+strings.TrimRight(part, "0"), ".")
}

func fieldsOf(text []byte) (map[string]any, error) {
	var object map[string]any
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber() // so that no digit is lost
	if err := d.Decode(&object); err != nil || object == nil || d.More() {
		return nil, op.Invalid("line", "%.64q is no JSON object", text)
	}
	return object, nil
}

// textOf returns a value of JSON as text. null counts as missing.
func textOf(value any) (text string, ok bool) {
	switch value := value.(type) {
	case nil:
		return "", false
	case string:
		return value, true
	}
	b, err := json.Marshal(value)
	return string(b), err == nil
}

// lineLimit ends a file in which a line does not end, for example because of a quote that is not closed.
type lineLimit struct {
	in   io.Reader
	left int // bytes until the line is too long
}

func (l *lineLimit) Read(b []byte) (int, error) {
	if l.left <= 0 {
		return 0, errLongLine
	}
	n, err := l.in.Read(b)
	l.left -= n
	return n, err
}
