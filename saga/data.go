package saga

import (
	"bytes"
	"encoding/json"
	"maps"
)

// encodeData returns the JSON of data, which a step has made of stored. It keeps what T cannot hold of stored: fields that another version
// of the program has written, and the digits of large numbers.
func encodeData[T any](stored json.RawMessage, data *T) (json.RawMessage, error) {
	next, err := json.Marshal(data)
	if err != nil {
		return nil, err
	}
	seen := recode[T](stored)
	if bytes.Equal(seen, stored) {
		return next, nil
	}
	merged := merge(stored, seen, next)
	if !bytes.Equal(recode[T](merged), recode[T](next)) { // T reads a field that it does not write, such as one of a former name
		return next, nil
	}
	return merged, nil
}

// recode returns what T holds of some JSON, or nil if it does not fit.
func recode[T any](text json.RawMessage) json.RawMessage {
	data := new(T)
	if json.Unmarshal(text, data) != nil {
		return nil
	}
	recoded, _ := json.Marshal(data) // nil if it fails
	return recoded
}

// merge applies the change from seen to next to stored. Only objects are merged, so a changed list replaces the stored one.
func merge(stored, seen, next json.RawMessage) json.RawMessage {
	if bytes.Equal(seen, next) && stored != nil {
		return stored
	}
	merged, seenFields, nextFields := fieldsOf(stored), fieldsOf(seen), fieldsOf(next)
	if merged == nil || seenFields == nil || nextFields == nil {
		return next
	}
	maps.DeleteFunc(merged, func(name string, _ json.RawMessage) bool { return seenFields[name] != nil && nextFields[name] == nil })
	for name, value := range nextFields {
		merged[name] = merge(merged[name], seenFields[name], value)
	}
	text, _ := json.Marshal(merged) // its values were parsed
	return text
}

// fieldsOf returns nil for anything but an object.
func fieldsOf(text json.RawMessage) (fields map[string]json.RawMessage) {
	if json.Unmarshal(text, &fields) != nil {
		return nil
	}
	return fields
}
