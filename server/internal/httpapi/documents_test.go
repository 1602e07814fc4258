package httpapi

import (
	"encoding/json"
	"strings"
	"testing"
)

// misfit is a document that has a value of a wrong kind in one field.
type misfit struct {
	field string // its path
	text  string
}

// misfits returns one for each field that a schema has, at any depth.
func misfits(schema object) (all []misfit) {
	if name, ok := schema["$ref"].(string); ok {
		schema = schemas()[name[strings.LastIndexByte(name, '/')+1:]].(object)
	}
	switch schema["type"] {
	case "string":
		return []misfit{{"", "30"}}
	case "array":
		for _, m := range misfits(schema["items"].(object)) {
			all = append(all, misfit{"[0]." + m.field, "[" + m.text + "]"})
		}
	case "object":
		for name, property := range schema["properties"].(object) {
			for _, m := range misfits(property.(object)) {
				all = append(all, misfit{name + "." + m.field, `{"` + name + `":` + m.text + "}"})
			}
		}
		all = append(all, misfit{"nothing", `{"nothing":1}`})
	}
	return append(all, misfit{"", `"x"`})
}

// TestErrorsNameTheFieldAndWhatBelongsThere: of each field of each document that is taken.
func TestErrorsNameTheFieldAndWhatBelongsThere(t *testing.T) {
	t.Parallel()
	f := startFront(t, Config{})
	c, tried := f.dial(), 0
	for _, r := range f.server.resources {
		for _, a := range r.actions {
			if a.takes == "" || a.takes == bytesType {
				continue
			}
			for _, m := range misfits(reference(a.takes)) {
				field := strings.TrimRight(strings.ReplaceAll(m.field, ".[", "["), ".")
				if field == "" {
					field = "body"
				}
				reply := c.send(a.method, strings.Replace(r.path, "{key}", "k", 1), m.text).wantProblem(t, 422, "invalid")
				var p struct{ Field, Detail string }
				if err := json.Unmarshal([]byte(reply.body), &p); err != nil {
					t.Fatal(err)
				}
				if p.Field != field || !strings.Contains(p.Detail, "must be") && !strings.Contains(p.Detail, "the fields are") || strings.Contains(p.Detail, "Field") {
					t.Errorf("%s %s: %s: %+v; want the field %s, and what belongs there", a.method, r.path, m.text, p, field)
				}
				tried++
			}
		}
	}
	if tried < 100 {
		t.Errorf("only %d fields were tried", tried)
	}
	r := c.send("POST", "/k", `{"value":"v","ttl":30}`).wantProblem(t, 422, "invalid")
	if !strings.Contains(r.body, `"ttl: is 30; it must be a time such as \"30s\"`) {
		t.Errorf("a bare number as a ttl: %s", r.body)
	}
}

// TestErrorsNameThePlaceInTheDocument, also of what only the operations check.
func TestErrorsNameThePlaceInTheDocument(t *testing.T) {
	t.Parallel()
	f := startFront(t, Config{})
	c := f.dial()
	for _, test := range []struct{ target, body, field string }{
		{"/k", `{"ttl":"30s"}`, "value"},
		{"/k", `{"value":"v","ttl":"30s","keep_ttl":true}`, "keep_ttl"},
		{"/k", `{"value":"v","ttl":"soon"}`, "ttl"},
		{"/-/set", `{"items":[{"key":"a","value":"v"},{"key":"b","value":"v","ttl":"0s"}]}`, "items[1].ttl"},
		{"/-/set", `{"items":[{"key":"a","value":"v"},{"key":"","value":"v"}]}`, "items[1].key"},
		{"/-/delete", `{"keys":["a",""]}`, "keys[1].key"},
		{"/-/counters/k", `{"clamp":true}`, "clamp"},
		{"/-/counters/k", `{"at_least":2,"at_most":1}`, "at_least"},
		{"/-/transactions", `{"if":[{"key":"a","absent":true},{"key":"a","present":true}]}`, "if"},
		{"/-/transactions", `{"if":[{"key":"a","version":0}]}`, "if[0].cond"},
		{"/-/transactions", `{"then":[{"set":{"key":"a","value":"v","ttl":"x"}}]}`, "then[0].ttl"},
	} {
		if r := c.send("POST", test.target, test.body).wantProblem(t, 422, "invalid"); !strings.Contains(r.body, `"field":"`+test.field+`"`) {
			t.Errorf("%s %s: %s; want the field %s", test.target, test.body, r.body, test.field)
		}
	}
}
