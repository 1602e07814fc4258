package strictjson

import (
	"reflect"
	"strings"
	"sync"
)

// field is one of a structure, or of a structure that is embedded in it.
type field struct {
	name        string // in JSON
	index       []int
	form        string
	refusesNull bool
}

// knownFields has the fields by type. Reading their tags takes longer than decoding a short object.
var knownFields sync.Map

func fieldsOf(t reflect.Type) (fields []field) {
	known, found := knownFields.Load(t)
	if found {
		return known.([]field)
	}
	for _, f := range reflect.VisibleFields(t) {
		if !f.Anonymous {
			name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
			fields = append(fields, field{name: name, index: f.Index, form: f.Tag.Get("form"), refusesNull: f.Tag.Get("null") == "refused"})
		}
	}
	knownFields.Store(t, fields)
	return fields
}

// named returns the field with a name, or nil. Letter case does not count.
func named(fields []field, name string) *field {
	for i := range fields {
		if strings.EqualFold(fields[i].name, name) {
			return &fields[i]
		}
	}
	return nil
}

func names(fields []field) (all []string) {
	for _, f := range fields {
		all = append(all, f.name)
	}
	return all
}
