package recordfile

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"
)

func TestParsePair(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name, line string
		want       Record
	}{
		{"text", `{"key":"a","value":"b"}`, Record{Key: "a", Value: []byte("b")}},
		{"empty value", `{"key":"a","value":""}`, Record{Key: "a", Value: []byte{}}},
		{"binary", `{"key_base64":"/w==","value_base64":"AP8="}`, Record{Key: "\xff", Value: []byte("\x00\xff")}},
		{"empty binary value", `{"key":"a","value_base64":""}`, Record{Key: "a", Value: []byte{}}},
		{"ttl", `{"key":"a","value":"b","ttl":"1m30s"}`, Record{Key: "a", Value: []byte("b"), TTL: 90 * time.Second}},
		{"escapes", `{"key":"\u00e9\n","value":"\ud83d\ude00"}`, Record{Key: "é\n", Value: []byte("😀")}},
		{"the replacement character itself", `{"key":"a\ufffd","value":"` + "\ufffd" + `"}`, Record{Key: "a\ufffd", Value: []byte("\ufffd")}},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			got, err := parse([]byte(c.line))
			if err != nil || got.Key != c.want.Key || !bytes.Equal(got.Value, c.want.Value) || got.TTL != c.want.TTL {
				t.Errorf("parsePair(%s) = %+v, %v; want %+v", c.line, got, err, c.want)
			}
		})
	}
}

func TestParsePairRefuses(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ name, line, message string }{
		{"no JSON", `key=value`, "expected a JSON object"},
		{"no object", `[1]`, "is a list; it must be an object"},
		{"half an object", `{"key":"a"`, "expected a JSON object"},
		{"something behind it", `{"key":"a","value":"b"} {}`, "follows"},
		{"no key", `{"value":"b"}`, "key: is missing"},
		{"no value", `{"key":"a"}`, "value: is missing"},
		{"two keys", `{"key":"a","key_base64":"YQ==","value":"b"}`, "key: is given twice"},
		{"two values", `{"key":"a","value":"b","value_base64":"Yg=="}`, "value_base64: is given together with value"},
		{"empty key", `{"key":"","value":"b"}`, "key: has 0 bytes"},
		{"long key", `{"key":"` + strings.Repeat("a", 40_000) + `","value":"b"}`, "key: has 40000 bytes"},
		{"value of another type", `{"key":"a","value":5}`, "value is 5; it must be a string"},
		{"bad base64", `{"key_base64":"?","value":"b"}`, "base64"},
		{"unknown field", `{"key":"a","value":"b","tll":"1s"}`, "tll"},
		{"no time", `{"key":"a","value":"b","ttl":"soon"}`, "ttl"},
		{"ttl of nothing", `{"key":"a","value":"b","ttl":"0s"}`, "ttl"},
		{"ttl without a unit", `{"key":"a","value":"b","ttl":30}`, `ttl is 30; it must be a time such as "30s"`},
		{"bytes that are no text", "{\"key\":\"\xff\",\"value\":\"b\"}", "UTF-8"},
		{"half a surrogate pair", `{"key":"a","value":"\udcff"}`, "surrogate"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			if p, err := parse([]byte(c.line)); err == nil || !strings.Contains(err.Error(), c.message) {
				t.Errorf("parsePair(%.80s) = %.80v, %v; want an error with %q", c.line, p, err, c.message)
			}
		})
	}
}

func TestPairsSurviveWritingAndParsing(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		want := Record{
			Key:   string(rapid.SliceOfN(rapid.Byte(), 1, 20).Draw(t, "key")),
			Value: rapid.OneOf(rapid.SliceOf(rapid.Byte()), rapid.Map(rapid.String(), func(s string) []byte { return []byte(s) })).Draw(t, "value"),
			TTL:   time.Duration(rapid.Int64Range(0, 1<<40).Draw(t, "ms")) * time.Millisecond,
		}
		var line bytes.Buffer
		if err := Write(&line, want.AsKey()); err != nil {
			t.Fatal(err)
		}
		got, err := parse(bytes.TrimSuffix(line.Bytes(), []byte("\n")))
		if err != nil || got.Key != want.Key || !bytes.Equal(got.Value, want.Value) || got.TTL != want.TTL {
			t.Fatalf("%s parses as %+v, %v; want %+v", line.Bytes(), got, err, want)
		}
	})
}

func FuzzParsePair(f *testing.F) {
	for _, seed := range []string{
		`{"key":"a","value":"b","ttl":"30s"}`, `{"key_base64":"/w==","value_base64":""}`, `{"key":"\udcff","value":""}`, `[]`, "",
	} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, line []byte) {
		p, err := parse(line)
		if err != nil {
			return
		}
		var again bytes.Buffer
		if err := Write(&again, p.AsKey()); err != nil {
			t.Fatal(err)
		}
		q, err := parse(bytes.TrimSuffix(again.Bytes(), []byte("\n")))
		if err != nil || q.Key != p.Key || !bytes.Equal(q.Value, p.Value) || q.TTL != p.TTL {
			t.Errorf("%q parses as %+v, which is written as %q and parses as %+v, %v", line, p, again.Bytes(), q, err)
		}
	})
}
