package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/text/encoding/unicode"

	"github.com/ringraft/ringraft/cmd/ringraft/internal/clitest"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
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
	s := clitest.NewShell(t)
	file := func(name, content string) string {
		path := filepath.Join(t.TempDir(), name)
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	list := file("list.json", savedByPowerShell(t, "[\n  {\n    \"Key\": \"n/a\",\n    \"Value\": \"Söder\"\n  },\n  {\n    \"Key\": \"n/b\",\n    \"Value\": \"\"\n  }\n]\n"))
	s.Run(t, "import", list).Check(t, console.ExitDone, "10 lines done, 2 records stored, 0 lines failed\n", "")
	s.Run(t, "import", list, "--skip", "5").Check(t, console.ExitDone, "10 lines done, 1 records stored, 0 lines failed\n", "")
	s.Run(t, "get", "n/a").Check(t, console.ExitDone, "Söder", "")
	for _, with := range []string{list, file("LIST.CSV", "Key;Value\rn/a;Söder\rn/b;\r"), file("list.txt", "key\tvalue\nn/a\tSöder\nn/b\t\n")} {
		s.Run(t, "reconcile", "n/", "--whole-keys", "--with", with).Check(t, console.ExitDone, "", "differences: 0; records here: 2, there: 2")
	}
	s.RunWith(t, savedByPowerShell(t, `{"key":"a","value":"Söder"}`), "reconcile", "n/", "--with", "-").Check(t, console.ExitCondition, "missing there\tn/b\t\t-\n", "differences: 1")

	table := file("prices.csv", "sep=;\nKey;Value;TTL\np/a;1234;1h\np/b;\xa35;\nThe end\n")
	late := file("late.csv", "key,value\np/a,1\n"+strings.Repeat("\n", 100_000)+"p/b,\xa35\n")
	s.Run(t, "import", late, "--merge", "--may-evict").Check(t, console.ExitUsage, "", "nothing was stored: line 100003 is not UTF-8")
	s.Run(t, "import", table).Check(t, console.ExitUsage, "", "--encoding")
	s.RunWith(t, "key,value\np/a,1\np/b,\xa35\n", "import", "-", "--format", "csv").Check(t, console.ExitUsage, "0 lines done, 0 records stored, 0 lines failed\n", "--encoding")
	s.Run(t, "reconcile", "p/", "--whole-keys", "--with", table).Check(t, console.ExitUsage, "", "--encoding")
	s.Run(t, "scan", "p/").Check(t, console.ExitDone, "", "")
	s.Run(t, "import", table, "--encoding", "windows-1252").Check(t, console.ExitFailed, "5 lines done, 2 records stored, 1 lines failed\n", "--footer")
	s.Run(t, "import", table, "--encoding", "windows-1252", "--footer", "1", "--merge").Check(t, console.ExitDone, "4 lines done, 2 records stored, 0 lines failed\n", "")
	s.Run(t, "get", "p/b").Check(t, console.ExitDone, "£5", "")
	s.Run(t, "import", file("a.csv", "key,value,tll\n")).Check(t, console.ExitUsage, "0 lines done, 0 records stored, 0 lines failed\n", `has the column "tll"`)
	s.Run(t, "import", file("a.csv", "key,note,value\nk,x,v\n"), "--ignore-other-columns").Check(t, console.ExitDone, "2 lines done, 1 records stored, 0 lines failed\n", "")
	s.Run(t, "import", file("json.csv", `{"key":"j","value":""}`)).Check(t, console.ExitDone, "1 lines done, 1 records stored, 0 lines failed\n", "")
	s.RunWith(t, "key,value\n", "import", "-").Check(t, console.ExitFailed, "1 lines done, 0 records stored, 1 lines failed\n", "--format csv")
	bank := []string{"reconcile", "p/a", "--with", file("bank", "Account\np/a|1.234\n"), "--whole-keys", "--skip", "1", "--columns", "key,value"}
	s.Run(t, bank...).Check(t, console.ExitUsage, "", `line 2: value: is "1.234"`)
	s.Run(t, append(bank, "--decimal", "comma")...).Check(t, console.ExitDone, "", "differences: 0")

	if o := s.RunWith(t, savedByPowerShell(t, "{\n\"Then\": [{\"Set\": {\"Key\": \"t\", \"Value\": \"ö\"}}, {\"Add\": {\"Key\": \"n\", \"Delta\": 5.0}}]\n}\n"), "txn"); o.Code != console.ExitDone {
		t.Errorf("txn: exit code %d: %s", o.Code, o.Err)
	}
	s.Run(t, "get", "t").Check(t, console.ExitDone, "ö", "")
	s.Run(t, "get", "n").Check(t, console.ExitDone, "5", "")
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
		clitest.Invocation{Stdin: text}.Run(t, "txn").Check(t, console.ExitUsage, "", want)
	}
	clitest.Invocation{}.Run(t, "txn", "--encoding", "klingon").Check(t, console.ExitUsage, "", `--encoding is "klingon"`)
}
