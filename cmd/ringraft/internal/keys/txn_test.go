package keys

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/cmd/ringraft/internal/clitest"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
)

func TestTxn(t *testing.T) {
	t.Parallel()
	s := clitest.NewShell(t)
	const txn = `{
		"if":   [{"key": "{t}a", "absent": true}, {"key_base64": "e3R9/w==", "absent": true}],
		"then": [{"set": {"key": "{t}a", "value": "1", "ttl": "1h"}}, {"add": {"key": "{t}n", "delta": 8, "at_most": 5, "clamp": true}},
		         {"set": {"key_base64": "e3R9/w==", "value_base64": "/wA="}}, {"expire": {"key": "{t}none", "ttl": "never"}}, {"get": {"key": "{t}a"}}],
		"else": [{"get": {"key_base64": "e3R9/w=="}}, {"delete": {"key": "{t}a"}}, {"get": {"key": "{t}a"}}]
	}`
	o := s.RunWith(t, txn, "txn")
	if o.Code != console.ExitDone || !strings.HasPrefix(o.Out, `{"met":true,"results":[{"key":"{t}a","found":false,"version":1},`+
		`{"key":"{t}n","found":false,"version":2,"number":5},{"key_base64":"e3R9/w==","found":false,"version":3},`+
		`{"key":"{t}none","found":false},{"key":"{t}a","value":"1","found":true,"version":1,"ttl_ms":`) {
		t.Errorf("exit code %d, output %s, messages %s", o.Code, o.Out, o.Err)
	}
	file := filepath.Join(t.TempDir(), "txn.json")
	if err := os.WriteFile(file, []byte(txn), 0o600); err != nil {
		t.Fatal(err)
	}
	s.Run(t, "txn", file).Check(t, console.ExitCondition, `{"met":false,"results":[{"key_base64":"e3R9/w==","value_base64":"/wA=","found":true,"version":3},`+
		`{"key":"{t}a","found":true,"version":4},{"key":"{t}a","found":false}]}`+"\n", "condition not met")
}

func TestTxnWithoutElseTellsWhatStands(t *testing.T) {
	t.Parallel()
	s := clitest.NewShell(t)
	s.Put(t, "", "{t}a", "secret")
	s.Put(t, "", "{t}b", "open")
	s.RunWith(t, `{"if": [{"key": "{t}a", "version": 9}, {"key": "{t}b", "value": "x", "show": true}, {"key": "{t}c", "present": true}]}`, "txn", "-").
		Check(t, console.ExitCondition, `{"met":false,"standing":[{"key":"{t}a","found":true,"version":1,"ttl_ms":null},`+
			`{"key":"{t}b","value":"open","found":true,"version":2,"ttl_ms":null},{"key":"{t}c","found":false,"ttl_ms":null}]}`+"\n", "condition not met")
}

func TestTxnThatCannotBeDoneChangesNothing(t *testing.T) {
	t.Parallel()
	s := clitest.NewShell(t)
	s.Put(t, "", "{t}text", "no number")
	s.RunWith(t, `{"then": [{"set": {"key": "{t}a", "value": "x"}}, {"add": {"key": "{t}text", "delta": 1}}]}`, "txn").
		Check(t, console.ExitCondition, "", "integer")
	s.Run(t, "exists", "{t}a").Check(t, console.ExitNotFound, "0\n", "none of 1")
}

// TestTxnOverGroups: without a tag the keys lie in several groups.
func TestTxnOverGroups(t *testing.T) {
	t.Parallel()
	s := clitest.NewShell(t)
	doc := `{"if": [{"key": "a", "absent": true, "show": true}, {"key": "b", "absent": true, "show": true}, {"key": "c", "absent": true}, {"key": "d", "absent": true}],
		"then": [{"set": {"key": "a", "value": "x"}}, {"set": {"key": "b", "value": "y"}}, {"add": {"key": "c", "delta": 4}}, {"get": {"key": "d"}}]}`
	first := s.RunWith(t, doc, "txn")
	if got := strings.ReplaceAll(first.Out, `,"version":1`, ""); got != `{"met":true,"results":[{"key":"a","found":false},{"key":"b","found":false},`+
		`{"key":"c","found":false,"number":4},{"key":"d","found":false}]}`+"\n" {
		t.Errorf("exit code %d, output %s, messages %s", first.Code, first.Out, first.Err)
	}
	again := s.RunWith(t, doc, "txn")
	if again.Code != console.ExitCondition || !strings.Contains(again.Out, `{"met":false,"standing":[{"key":`) || !strings.Contains(again.Out, `"found":true,"version":1`) {
		t.Errorf("again: %+v", again)
	}
}

// TestTxnDocumentsAreRefused with the part at fault.
func TestTxnDocumentsAreRefused(t *testing.T) {
	t.Parallel()
	s := clitest.NewShell(t)
	for _, c := range []struct{ doc, message string }{
		{``, "expected a JSON object"},
		{`[]`, "expected a JSON object"},
		{`{}`, "neither compares nor operations"},
		{`{"than": []}`, "than"},
		{`{"then": [{"get": {"key": "a"}}]} {}`, "follows"},
		{`{"then": [{"get": {"key": "a"}}]} ]`, "follows"},
		{`{"then": [{"get": {"key": "a"}}], "then": [{"get": {"key": "b"}}]}`, "then is given twice"},
		{`{"then": [{"get": {"key": "a"}}], "Then": [{"get": {"key": "b"}}]}`, "then is given twice"},
		{`{"then": [{"get": {"key": "a"}}, {"set": {"key": "b", "value": "1", "value": "2"}}]}`, "then[1].set.value is given twice"},
		{`{"then": [{"get": {"key": "a"}, "get": {"key": "b"}}]}`, "then[0].get is given twice"},
		{`{"if": [{"key": "a"}]}`, "if[0].cond: must be exactly one"},
		{`{"if": [{"key": "a", "absent": true, "version": 1}]}`, "if[0].cond: must be exactly one"},
		{`{"if": [{"key": "a", "version": 0}]}`, "version 0"},
		{`{"if": [{"key": "a", "version": -1}]}`, "version"},
		{`{"if": [{"absent": true}]}`, "if[0].key"},
		{`{"if": [{"key": "a", "absent": true}, {"key": "a", "present": true}]}`, "twice"},
		{`{"then": [{}]}`, "then[0].operation: must be exactly one"},
		{`{"then": [{"get": {"key": "a"}, "delete": {"key": "a"}}]}`, "then[0].operation: must be exactly one"},
		{`{"then": [{"get": {"key": "a"}}, {"get": {"key": "a", "value": "b"}}]}`, "value"},
		{`{"then": [{"set": {"key": "a"}}]}`, "then[0].value: is missing"},
		{`{"then": [{"set": {"key": "a", "value": "b", "value_base64": "Yg=="}}]}`, "then[0].value_base64: is given together"},
		{`{"then": [{"set": {"key": "a", "value": "b", "ttl": "0s"}}]}`, "ttl"},
		{`{"then": [{"set": {"key": "a", "value": "b", "ttl": "1s", "keep_ttl": true}}]}`, "then[0].keep_ttl: is given beside a ttl"},
		{`{"then": [{"add": {"key": "a", "delta": 1.5}}]}`, "delta"},
		{`{"then": [{"add": {"key": "a", "delta": "1"}}]}`, "delta"},
		{`{"then": [{"add": {"key": "a", "delta": 1, "clamp": true}}]}`, "clamp"},
		{`{"else": [{"expire": {"key": "a"}}]}`, "else[0].ttl: is missing"},
		{`{"then": [{"set": {"key": "a", "value": "b"}}, {"delete": {"key": "a"}}]}`, "twice"},
		{`{"then": [{"set": {"key": "a", "value": "\ud800"}}]}`, "surrogate"},
		{"{\"then\": [{\"get\": {\"key\": \"\x81\"}}]}", "UTF-8"},
		{`{"then": [{"get": {"key": "a"}}, {"get": {"key": "b"}}, {"get": {"key": "c"}}], "else": [{"get": {"key": "d"}}]}`, "{tag}"},
	} {
		s.RunWith(t, c.doc, "txn").Check(t, console.ExitUsage, "", c.message)
	}
	s.Run(t, "txn", filepath.Join(t.TempDir(), "none")).Check(t, console.ExitFailed, "", "none")
}

func TestEachCompareHasItsOwnShow(t *testing.T) {
	t.Parallel()
	s := clitest.NewShell(t)
	s.Put(t, "", "k", "v")
	o := s.RunWith(t, `{"if":[{"key":"k","absent":true,"show":true},{"key":"k","command":{"name":"llen"},"at_least":1}],"then":[{"delete":{"key":"k"}}]}`, "txn")
	if !strings.Contains(o.Out, `"value":"v"`) || strings.Count(o.Out, `"value"`) != 1 {
		t.Errorf("%+v; want the value once", o)
	}
}
