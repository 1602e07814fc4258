package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/text/encoding/unicode"
)

// savedByPowerShell returns text as the operator > of Windows PowerShell writes it.
func savedByPowerShell(t *testing.T, text string) string {
	t.Helper()
	text, err := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(strings.ReplaceAll(text, "\n", "\r\n"))
	if err != nil {
		t.Fatal(err)
	}
	return text
}

func TestCommandsReadFilesAsPeopleSaveThem(t *testing.T) {
	t.Parallel()
	s := newShell(t)
	file := func(name, content string) string {
		path := filepath.Join(t.TempDir(), name)
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	list := file("list.json", savedByPowerShell(t, "[\n  {\n    \"Key\": \"n/a\",\n    \"Value\": \"Söder\"\n  },\n  {\n    \"Key\": \"n/b\",\n    \"Value\": \"\"\n  }\n]\n"))
	s.run(t, "import", list).check(t, exitDone, "10 lines done, 2 records stored, 0 lines failed\n", "")
	s.run(t, "import", list, "--skip", "5").check(t, exitDone, "10 lines done, 1 records stored, 0 lines failed\n", "")
	s.run(t, "get", "n/a").check(t, exitDone, "Söder", "")
	for _, with := range []string{list, file("LIST.CSV", "Key;Value\rn/a;S\xf6der\rn/b;\r"), file("list.txt", "key\tvalue\nn/a\tSöder\nn/b\t\n")} {
		s.run(t, "reconcile", "n/", "--whole-keys", "--with", with).check(t, exitDone, "", "differences: 0; records here: 2, there: 2")
	}
	s.runWith(t, savedByPowerShell(t, `{"key":"a","value":"Söder"}`), "reconcile", "n/", "--with", "-").check(t, exitCondition, "missing there\tn/b\t\t-\n", "differences: 1")

	table := file("prices.csv", "sep=;\nKey;Value;TTL\np/a;1234;1h\np/b;\xa35;\nThe end\n")
	s.run(t, "import", table).check(t, exitFailed, "5 lines done, 2 records stored, 1 lines failed\n", "--footer")
	s.run(t, "import", table, "--footer", "1").check(t, exitDone, "4 lines done, 2 records stored, 0 lines failed\n", "line 4 is not UTF-8")
	s.run(t, "get", "p/b").check(t, exitDone, "£5", "")
	s.run(t, "import", file("a.csv", "key,value,tll\n")).check(t, exitUsage, "0 lines done, 0 records stored, 0 lines failed\n", `has the column "tll"`)
	s.run(t, "import", file("a.csv", "key,note,value\nk,x,v\n"), "--ignore-other-columns").check(t, exitDone, "2 lines done, 1 records stored, 0 lines failed\n", "")
	s.run(t, "import", file("json.csv", `{"key":"j","value":""}`)).check(t, exitDone, "1 lines done, 1 records stored, 0 lines failed\n", "")
	s.runWith(t, "key,value\n", "import", "-").check(t, exitFailed, "1 lines done, 0 records stored, 1 lines failed\n", "--format csv")
	bank := []string{"reconcile", "p/a", "--with", file("bank", "Account\np/a|1.234\n"), "--whole-keys", "--skip", "1", "--columns", "key,value"}
	s.run(t, bank...).check(t, exitUsage, "", `line 2: value: is "1.234"`)
	s.run(t, append(bank, "--decimal", "comma")...).check(t, exitDone, "", "differences: 0")

	if o := s.runWith(t, savedByPowerShell(t, "{\n\"Then\": [{\"Set\": {\"Key\": \"t\", \"Value\": \"ö\"}}, {\"Add\": {\"Key\": \"n\", \"Delta\": 5.0}}]\n}\n"), "txn"); o.code != exitDone {
		t.Errorf("txn: exit code %d: %s", o.code, o.err)
	}
	s.run(t, "get", "t").check(t, exitDone, "ö", "")
	s.run(t, "get", "n").check(t, exitDone, "5", "")
}

func TestTransactionsInFilesAreRefusedWithTheirCause(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		`{"then":[{"add":{"key":"a","delta":null}}]}`:                     "then[0].add.delta is null",
		`{"then":[{"add":{"key":"a","delta":-5,"at_least":null}}]}`:       "then[0].add.at_least is null",
		`{"if":null,"then":[{"delete":{"key":"a"}}]}`:                     "if is null",
		`{"then":[{"command":{"key":"a","name":"rpush","args":[null]}}]}`: "args[0] is null",
		`{"then":[{"set":"System.Collections.Hashtable"}]}`:               "-Depth",
		"{\"then\":[{\"get\":{\"key\":\"\xc8\xe2\xe0\xed\"}}]}":           "--encoding",
		"{\n“then”: []}": "line 2), '“'",
	} {
		invocation{stdin: text}.run(t, "txn").check(t, exitUsage, "", want)
	}
	invocation{}.run(t, "txn", "--encoding", "klingon").check(t, exitUsage, "", `--encoding is "klingon"`)
}

// TestALineIsDoneWithItsLastPair: --skip must not pass the rest of a list that is in one line.
func TestALineIsDoneWithItsLastPair(t *testing.T) {
	t.Parallel()
	w := newWatermark(0)
	w.hold(1)
	w.hold(1)
	w.pass(2)
	for _, want := range []int64{0, 2} {
		if w.release(1); w.reached != want {
			t.Errorf("%d lines are done, want %d", w.reached, want)
		}
	}
}
