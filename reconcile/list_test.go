package reconcile_test

import (
	"bytes"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/reconcile"
)

func TestLists(t *testing.T) {
	t.Parallel()
	amounts := reconcile.Format{Key: "id", Prefix: "pay/", Fields: []reconcile.Field{{Here: "amount", There: "gross"}, {Here: "currency", There: "currency"}}}
	for _, test := range []struct {
		name, csv, json string
		format          reconcile.Format
		want            string // records, or an error
	}{
		{
			name: "whole values",
			csv:  "key,value,more\na,1,x\nb,\"two\nlines, and a comma\",\n",
			json: `{"key":"a","value":"1","ttl":"3s"}` + "\n\n" + `{"key":"b","value":"two\nlines, and a comma"}`,
			want: `a="1" b="two\nlines, and a comma"`,
		},
		{
			name: "bytes that are no text", csv: "key_base64,value_base64\n/w==,AP8=\n", json: `{"key_base64":"/w==","value_base64":"AP8="}`,
			want: `\xff="\x00\xff"`,
		},
		{
			name: "columns", format: amounts,
			csv:  "\ufeffid,gross,currency\n1,12.50,EUR\n2,7.00,\n",
			json: `{"id":1,"gross":12.50,"currency":"EUR"}` + "\n" + `{"id":"2","gross":"7","currency":null}`,
			want: `pay/1="{\"amount\":\"12.5\",\"currency\":\"EUR\"}" pay/2="{\"amount\":\"7\"}"`,
		},
		{
			name: "keys only", format: reconcile.Format{KeysOnly: true}, csv: "key\na\n", json: `{"key":"a"}`, want: `a=""`,
		},
		{name: "a missing column", format: amounts, csv: "id,currency\n1,EUR\n", want: `has no column "gross"`},
		{name: "an empty key", csv: "key,value\na,1\n,2\n", json: `{"key":"a","value":"1"}` + "\n" + `{"key":"","value":"2"}`, want: "key: is empty"},
		{name: "a line with too few columns", csv: "key,value\na\n", want: "line 2"},
		{name: "a missing field", json: `{"key":"a"}`, want: "line 1: value: is missing"},
		{name: "no object", json: `["a"]`, want: "not a JSON object"},
		{name: "two objects in a line", json: `{"key":"a","value":"1"}{"key":"b","value":"1"}`, want: "not a JSON object"},
		{name: "an empty file", csv: " ", want: "has no column"},
		{name: "wrong base64", json: `{"key_base64":"?"}`, want: "not standard base64"},
	} {
		for kind, text := range map[string]string{"CSV": test.csv, "JSON": test.json} {
			if text == "" {
				continue
			}
			list := reconcile.CSV
			if kind == "JSON" {
				list = reconcile.JSONLines
			}
			var got []string
			for r, err := range list(strings.NewReader(text), test.format) {
				if err != nil {
					got = []string{err.Error()}
					break
				}
				got = append(got, strings.Trim(fmt.Sprintf("%+q", r.Key), `"`)+"="+fmt.Sprintf("%+q", r.Value))
			}
			if all := strings.Join(got, " "); all != test.want && !strings.Contains(all, test.want) {
				t.Errorf("%s, %s: %s\nwant %s", test.name, kind, all, test.want)
			}
		}
	}
}

// TestValuesShowTheFieldsToCompare: a record's value and a line with the same fields are equal.
func TestValuesShowTheFieldsToCompare(t *testing.T) {
	t.Parallel()
	f := reconcile.Format{Fields: []reconcile.Field{{Here: "amount", There: "gross"}}}
	for value, want := range map[string]string{
		`{"amount":12.50,"more":[1]}`:     `{"amount":"12.5"}`,
		`{"amount":"12.500"}`:             `{"amount":"12.5"}`,
		`{"amount":"-0.10"}`:              `{"amount":"-0.1"}`,
		`{"amount":"007"}`:                `{"amount":"007"}`,
		`{"amount":12345678901234567890}`: `{"amount":"12345678901234567890"}`,
		`{"amount":null}`:                 `{}`,
		`{"amount":"1.2.0"}`:              `{"amount":"1.2.0"}`,
		`paid`:                            `paid`,
	} {
		if got := string(f.Value([]byte(value))); got != want {
			t.Errorf("%s: %s, want %s", value, got, want)
		}
	}
}

// TestALineThatNeverEndsIsRefused: a quote that is not closed makes the rest of a file one line.
func TestALineThatNeverEndsIsRefused(t *testing.T) {
	t.Parallel()
	for kind, list := range map[string]func() error{
		"CSV": func() error {
			return lastError(reconcile.CSV(endless("key,value\n\"a"), reconcile.Format{}))
		},
		"JSON": func() error { return lastError(reconcile.JSONLines(endless(`{"key":"a`), reconcile.Format{})) },
	} {
		if err := list(); err == nil || !strings.Contains(err.Error(), "longer than") {
			t.Errorf("%s: %v", kind, err)
		}
	}
}

func lastError(list func(func(reconcile.Record, error) bool)) (last error) {
	for _, err := range list {
		last = err
	}
	return last
}

// endless returns a file that begins with some text, and never ends.
func endless(start string) io.Reader { return io.MultiReader(strings.NewReader(start), letters{}) }

type letters struct{}

func (letters) Read(b []byte) (int, error) { return copy(b, bytes.Repeat([]byte("x"), len(b))), nil }
