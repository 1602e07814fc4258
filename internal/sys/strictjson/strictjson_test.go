package strictjson_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"reflect"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/internal/sys/strictjson"
)

type document struct {
	Text string     `json:"text"`
	List []document `json:"list"`
	life
	Data    []byte  `json:"data,omitempty"`
	Delta   *int64  `json:"delta,omitempty"`
	Version *uint64 `json:"version,omitempty"`
	On      bool    `json:"on"`
}

type life struct {
	TTL *string `json:"ttl,omitempty" form:"a time such as \"30s\""`
}

func TestWhatIsTaken(t *testing.T) {
	t.Parallel()
	for _, good := range []string{
		`{}`, ` {"text":"a"} `, `{"list":[{"text":"\ud83d\ude00"},{"text":"\\ud800"}]}`, `{"text":"\ufffd"}`, `null`,
		`{"text":null,"list":null,"ttl":null,"delta":null}`, "{\"data\":\"AP8=\",\n\t\"delta\":-9223372036854775808,\"version\":18446744073709551615,\"on\":true}",
		`{"ttl":"30s","list":[],"data":""}`, `{"te\u0078t":"\"\/\n"}`, `{"Text":"a","LIST":[{"Ttl":"1s"}]}`,
	} {
		var got, want document
		if err := decode([]byte(good), &got); err != nil {
			t.Errorf("%s: %v", good, err)
		}
		if err := json.Unmarshal([]byte(good), &want); err != nil {
			t.Fatal(err)
		}
		a, _ := json.Marshal(got)
		b, _ := json.Marshal(want)
		if !bytes.Equal(bytes.ReplaceAll(a, []byte("[]"), []byte("null")), bytes.ReplaceAll(b, []byte("[]"), []byte("null"))) {
			t.Errorf("%s is taken for %s, want %s", good, a, b)
		}
	}
}

func TestWhatIsWrongIsNamed(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		``: "too early", `{`: "too early", `{}{}`: "follows", `{} x`: "follows", "{}\x00": "follows", "\"\xff\"": "UTF-8",
		`{"text"}`: "byte 8", `{"text":}`: "byte 9", `{"text":"a",}`: "byte 13", `{,}`: "byte 2", `{"list":[{},]}`: "byte 13", `{"text":"a" "on":true}`: "byte 13",
		`{"text":"\x"}`: "invalid escape", `{"text":"\u12"}`: "invalid escape", "{\"text\":\"a\nb\"}": "byte 11", `{"text":"`: "too early", `{"text":"\`: "too early",
		`{"on":truth}`: "byte 7", `{"delta":01}`: "byte 10", `{"delta":-}`: "byte 10", `{"text":nul}`: "byte 9",
	} {
		err := decode([]byte(text), new(document))
		var syntax *strictjson.SyntaxError
		if !errors.As(err, &syntax) || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v; want %q, of syntax", text, err, want)
		}
	}
	for text, want := range map[string]strictjson.FieldError{
		`[]`:                                 {"", "is a list; it must be an object"},
		`{"ttl":30}`:                         {"ttl", `is 30; it must be a time such as "30s"`},
		`{"list":[{},{"ttl":{}}]}`:           {"list[1].ttl", `is an object; it must be a time such as "30s"`},
		`{"text":true}`:                      {"text", "is true; it must be a string"},
		`{"list":[[]]}`:                      {"list[0]", "is a list; it must be an object"},
		`{"list":"a"}`:                       {"list", "is a string; it must be a list"},
		`{"data":"a"}`:                       {"data", `is "a"; it must be a string in base64`},
		`{"delta":1.5}`:                      {"delta", "is 1.5; it must be a whole number from -2^63 to 2^63-1"},
		`{"version":-1}`:                     {"version", "is -1; it must be a whole number from 0 to 2^64-1"},
		`{"on":"true"}`:                      {"on", "is a string; it must be true or false"},
		`{"list":[{"texts":""}]}`:            {"list[0].texts", "is unknown; the fields are text, list, ttl, data, delta, version, on"},
		`{"text":"","TEXT":""}`:              {"text", "is given twice"},
		`{"list":[{},null]}`:                 {"list[1]", "is null; it must be an object"},
		`{"":""}`:                            {"", "is unknown; the fields are text, list, ttl, data, delta, version, on"},
		`{"text":"","text":""}`:              {"text", "is given twice"},
		`{"list":[{"ttl":"","t\u0074l":""}]`: {"list[0].ttl", "is given twice"},
		`{"text":"\ud83d"}`:                  {"text", "has half a surrogate pair, which stands for no character"},
		`{"text":"\ud83dx"}`:                 {"text", "has half a surrogate pair, which stands for no character"},
		`{"text":"\ude00\ud83d"}`:            {"text", "has half a surrogate pair, which stands for no character"},
		`{"text":"\ud83d\n"}`:                {"text", "has half a surrogate pair, which stands for no character"},
		`{"list":[{}` + strings.Repeat(",{}", strictjson.MaxList) + "]}": {"list", "has more than 200000 elements"},
	} {
		err := decode([]byte(text), new(document))
		var wrong *strictjson.FieldError
		if !errors.As(err, &wrong) || !reflect.DeepEqual(*wrong, want) {
			t.Errorf("%.80s: %v; want %+v", text, err, want)
		}
	}
}

// TestReadingEndsAtTheFirstFault: what follows an unknown field, or lies too deep, is not
// looked at, however much it is.
func TestReadingEndsAtTheFirstFault(t *testing.T) {
	t.Parallel()
	for name, text := range map[string]string{
		"unknown field": `{"x":1,` + strings.Repeat("\x01", 1000),
		"wrong value":   `{"text":[` + strings.Repeat("\x01", 1000),
		"long list":     `{"list":[` + strings.Repeat("{},", strictjson.MaxList) + "{}\x01",
	} {
		var wrong *strictjson.FieldError
		if err := decode([]byte(text), new(document)); !errors.As(err, &wrong) {
			t.Errorf("%s: %v; want an error of the field, since what follows is never read", name, err)
		}
	}
	if err := decode([]byte(strings.Repeat(`{"list":[`, 1e6)), new(document)); err == nil || !strings.Contains(err.Error(), "within each other") {
		t.Errorf("nested a million times: %v", err)
	}
}

// FuzzDecode: nothing panics, and what is taken is what is written: encoding/json reads the
// same, and so does Decode once it is written again.
func FuzzDecode(f *testing.F) {
	for _, seed := range []string{
		`{"text":"\ud83d\ude00","list":[{}]}`, `{"text":"\\u"}`, `"\ud800`, `{"list":[[]]}`, "\x00", `{"ttl":"1s","data":"AA==","on":true}`,
		`{"delta":-0,"version":1e3}`, "{\"data\":\"AA\\n==\"}", `{"on":t`,
	} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		var doc, same, again document
		if decode(text, &doc) != nil {
			return
		}
		if err := json.Unmarshal(text, &same); err != nil {
			t.Fatalf("%q is taken, and is no JSON: %v", text, err)
		}
		b, err := json.Marshal(doc)
		if err != nil {
			t.Fatal(err)
		}
		if err := decode(b, &again); err != nil {
			t.Fatalf("%s: %v", b, err)
		}
		if c, _ := json.Marshal(again); !bytes.Equal(bytes.ReplaceAll(b, []byte(":[]"), []byte(":null")), bytes.ReplaceAll(c, []byte(":[]"), []byte(":null"))) {
			t.Fatalf("%s and %s", b, c)
		}
		if doc.Text != same.Text || !bytes.Equal(doc.Data, same.Data) || !reflect.DeepEqual(doc.Delta, same.Delta) || len(doc.List) != len(same.List) {
			t.Fatalf("%q is taken for %+v, and by encoding/json for %+v", text, doc, same)
		}
	})
}

func TestLongListsAskForRoom(t *testing.T) {
	text := []byte(`{"list":[{}` + strings.Repeat(",{}", strictjson.MaxList) + "]}")
	var doc, file document
	left := 1 << 20
	err := strictjson.DecodeWithin(text, &doc, func(bytes int) bool { left -= bytes; return left > 0 })
	if !errors.Is(err, strictjson.ErrNoRoom) || len(doc.List) > 3000 {
		t.Errorf("%v after %d elements, want an early end", err, len(doc.List))
	}
	if err := strictjson.DecodeFile(text, &file); err != nil || len(file.List) != strictjson.MaxList+1 {
		t.Errorf("a file: %v, %d elements", err, len(file.List))
	}
}

func decode(text []byte, v any) error { return strictjson.DecodeWithin(text, v, nil) }
