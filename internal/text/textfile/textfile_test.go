package textfile_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/iotest"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/japanese"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/encoding/unicode/utf32"

	"github.com/ringraft/ringraft/internal/text/textfile"
)

func encoded(e encoding.Encoding, text string) string {
	text, err := e.NewEncoder().String(text)
	if err != nil {
		panic(err)
	}
	return text
}

func TestFilesBecomeUTF8(t *testing.T) {
	t.Parallel()
	const text = "key,name\r\na,Söder €\r\n"
	long := strings.Repeat("€", 50_000)
	for name, c := range map[string]struct{ file, encoding, want string }{
		"UTF-8":                 {file: text, want: text},
		"byte order mark":       {file: "\ufeff" + text, want: text},
		"UTF-16":                {file: encoded(unicode.UTF16(unicode.LittleEndian, unicode.UseBOM), text), want: text},
		"UTF-16, big-endian":    {file: encoded(unicode.UTF16(unicode.BigEndian, unicode.UseBOM), text), want: text},
		"UTF-16 without a mark": {file: encoded(unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM), text), encoding: "utf-16le", want: text},
		"UTF-32":                {file: encoded(utf32.UTF32(utf32.LittleEndian, utf32.UseBOM), text), encoding: "utf-32", want: text},
		"Windows-1252":          {file: encoded(charmap.Windows1252, text), encoding: "windows-1252", want: text},
		"a named encoding":      {file: encoded(charmap.Windows1250, "Łódź"), encoding: "windows-1250", want: "Łódź"},
		"a code page of DOS":    {file: encoded(charmap.CodePage850, "Söder"), encoding: "cp850", want: "Söder"},
		"Japanese":              {file: encoded(japanese.ShiftJIS, "振込"), encoding: "Shift_JIS", want: "振込"},
		"a mark wins":           {file: "\ufeff" + text, encoding: "latin-1", want: text},
		"a long line":           {file: long, want: long},
		"CR":                    {file: "a\rb\r\"c\nd\"\r", want: "a\nb\n\"c\nd\"\n"},
		"CR as data":            {file: "\"a\rb\"\n\"c\rd\"\n", want: "\"a\rb\"\n\"c\rd\"\n"},
		"empty":                 {},
	} {
		var file io.Reader = strings.NewReader(c.file)
		if len(c.file) < 100 {
			file = iotest.OneByteReader(file)
		}
		got, err := io.ReadAll(textfile.NewReader(file, c.encoding))
		if string(got) != c.want || err != nil {
			t.Errorf("%s: %.80q, %v; want %.80q", name, got, err, c.want)
		}
	}
}

func TestOtherBytesNameTheFlag(t *testing.T) {
	t.Parallel()
	many := strings.Repeat("ö\n", 30_000)
	for name, c := range map[string]struct{ file, encoding, before, want string }{
		"Windows-1252":           {file: "a\nS\xf6der\n", want: "line 2 is not UTF-8"},
		"after a mark":           {file: "\ufeffö\n\xf6\n", want: "line 2 is not UTF-8"},
		"the wrong name":         {file: "\xf6", encoding: "utf-8", want: "line 1 is not utf-8"},
		"a byte without meaning": {file: "a\x81", encoding: "windows-1252", want: "line 1 is not windows-1252"},
		"UTF-16 without a mark":  {file: "a\x00\n\x00", want: "line 1 is not UTF-8"},
		"UTF-32":                 {file: encoded(utf32.UTF32(utf32.LittleEndian, utf32.UseBOM), "a\n"), want: "line 1 is not UTF-8"},
		"far from the beginning": {file: many + "\xf6\nb\n", before: many, want: "line 30001 is not UTF-8"},
	} {
		got, err := io.ReadAll(textfile.NewReader(strings.NewReader(c.file), c.encoding))
		text := fmt.Sprint(err)
		if string(got) != c.before || !strings.HasPrefix(text, c.want) || !strings.Contains(text, "--encoding") {
			t.Errorf("%s: %.80q, %v; want %.80q, %s", name, got, err, c.before, c.want)
		}
	}
}

func TestOtherKindsOfFilesAreNamed(t *testing.T) {
	t.Parallel()
	for file, want := range map[string]string{"PK\x03\x04…": "save it as CSV", "\x1f\x8b\x08\x00": "gunzip", "%PDF-1.7": "PDF"} {
		if _, err := io.ReadAll(textfile.NewReader(strings.NewReader(file), "")); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v; want %q", file, err, want)
		}
	}
}

func TestObjects(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ text, want string }{ // LINE/LINES:TEXT
		"lines":                {"{\"a\":1}\n\n{\"b\":\"}\\\"\"}\r\n\n", `1/1:{"a":1} 3/3:{"b":"}\""} end 4`},
		"no end of the line":   {`{"a":1}`, `1/1:{"a":1} end 1`},
		"nothing":              {"", "end 0"},
		"a list in a line":     {`[{"a":1},{"b":[2]}]` + "\n", `1/0:{"a":1} 1/1:{"b":[2]} end 1`},
		"an indented list":     {"[\r\n  {\r\n    \"a\": 1\r\n  },\r\n  {\r\n    \"b\": 2\r\n  }\r\n]\r\n", `2/4:{"a":1} 5/7:{"b":2} end 8`},
		"an empty list":        {"[ ]", "end 1"},
		"objects over lines":   {"{\n\"a\": [\n1,\n{}\n]\n}\n{\"b\":\n 2}\n", `1/6:{"a":[1,{}]} 7/8:{"b":2} end 8`},
		"commas, but no list":  {"{\"a\":1},\n{\"b\":2}\n", `1/1:{"a":1} 2/2:{"b":2} end 2`},
		"an appended file":     {"{}\n\ufeff{}\n\x1a", `1/1:{} 2/2:{} end 3`},
		"broken lines":         {"{\"a\":\n{\"b\n[1]\nx\n{\"c\":[\n{}\n", `1/1:broken 2/2:broken 3/3:[1] 4/4:broken 5/5:broken 6/6:{} end 6`},
		"two in a line":        {"{}{}\n{}", `1/1:broken 2/2:{} end 2`},
		"a list that is cut":   {"[\n{},\n", `2/2:{} 2/2:the file ends within a list: ] is missing end 2`},
		"a long one is passed": {`{"a":"` + strings.Repeat("x", 200) + "\"}\n{}", `1/0:the line is longer than 100 bytes 2/2:{} end 2`},
	} {
		got, lines := "", int64(0)
		for o, err := range textfile.Objects(strings.NewReader(c.text), 100) {
			var text bytes.Buffer
			switch lines = o.Lines; {
			case err != nil:
				t.Fatalf("%s: %v", name, err)
			case o.Err != nil:
				text.WriteString(o.Err.Error())
			case len(o.Text) == 0:
				continue
			case json.Compact(&text, o.Text) != nil:
				text.WriteString("broken")
			}
			got += fmt.Sprintf("%d/%d:%s ", o.Line, o.Lines, &text)
		}
		if got += fmt.Sprint("end ", lines); got != c.want {
			t.Errorf("%s:\n got %s\nwant %s", name, got, c.want)
		}
	}
}

// readTable returns the columns key and amount of each row, or the first error.
func readTable(file string, layout textfile.Layout) string {
	layout.MaxRow = 1000
	table, err := textfile.OpenTable(textfile.NewReader(strings.NewReader(file), ""), layout, []string{"key"}, []string{"amount"})
	if err != nil {
		return err.Error()
	}
	key, _ := table.Column("key")
	amount, _ := table.Column("amount")
	var rows []string
	for row, err := range table.Rows() {
		if err != nil || row.Err != nil {
			return fmt.Sprintf("line %d: %v %v", row.Line, row.Err, err)
		}
		rows = append(rows, row.Cells[key]+"="+row.Cells[amount])
	}
	return strings.Join(rows, " ")
}

func TestTablesGiveTheRowsOfACleanOne(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		file   string
		layout textfile.Layout
	}{
		"clean":                {file: "key,amount\na,5\nb,6"},
		"quotes after a mark":  {file: "\ufeff\"key\",\"amount\"\r\n\"a\",\"5\"\r\n\"b\",\"6\"\r\n"},
		"semicolons":           {file: "key;note, long;amount\na;x,y;5\nb;;6\n"},
		"tabs":                 {file: "key\tnote\tamount\na\t\t5\nb\t\t6\n"},
		"bars":                 {file: "key|amount\na|5\nb|6\n"},
		"a declared separator": {file: "sep=^\r\nkey^amount\na^5\nb^6\n"},
		"a given separator":    {file: "key:amount\na:5\nb:6\n", layout: textfile.Layout{Separator: ':'}},
		"capitals":             {file: "KEY,Amount\na,5\nb,6\n"},
		"the exact name wins":  {file: "Amount,key,amount\n1,a,5\n2,b,6\n"},
		"spaces":               {file: "key , amount\na , 5\nb, \"6\"\n"},
		"spaces and quotes":    {file: "\"key\", \"amount\"\n\"a\", \"5\"\n\"b\", \"6\"\n"},
		"CR":                   {file: "key,amount,note\ra,5,x\rb,6,y\r"},
		"CR CR LF":             {file: "key,amount\r\r\na,5\r\r\nb,6\r\r\n"},
		"empty rows":           {file: "\nkey,amount\n\na,5\n  \n,\nb,6\n,,,\n\x1a"},
		"longer rows":          {file: "key,amount\na,5,\nb,6,,\n"},
		"a longer header":      {file: "key,amount,\na,5\nb,6\n"},
		"PowerShell":           {file: "#TYPE System.Object\r\n\"key\",\"amount\"\r\n\"a\",\"5\"\r\n\"b\",\"6\"\r\n"},
		"titles":               {file: "\"Statement, \"December\nAccount;1\n\nkey;amount\na;5\nb;6\n"},
		"a name over lines":    {file: "key,\"a\nnote\",amount\na,,5\nb,,6\n"},
		"quotes within cells":  {file: "key,note,amount\na,5\" disk,5\n=\"b\",,6\n"},
		"a footer":             {file: "key,amount\na,5\nb,6\n\nTotal,11\n\"The end\n", layout: textfile.Layout{Footer: 2}},
		"short rows":           {file: "key,amount,note\na,5\nb,6,x\n", layout: textfile.Layout{ShortRows: true}},
		"no header":            {file: "a;5;1,5\nb;6;2,5\n", layout: textfile.Layout{Columns: []string{"key", "amount"}}},
		"another header":       {file: "x,x\na,5\nb,6\n", layout: textfile.Layout{Skip: 1, Columns: []string{"key", "amount"}}},
	} {
		if got := readTable(c.file, c.layout); got != "a=5 b=6" {
			t.Errorf("%s: %s", name, got)
		}
	}
}

func TestTablesNameTheCauseAndTheFlag(t *testing.T) {
	t.Parallel()
	for file, want := range map[string]string{
		"":                                    "is empty",
		"Title\nkey;gross\na;5\n":             `has no column "amount", only ["key" "gross"]`,
		"key:amount\n":                        "--separator",
		"a,5\n":                               "--columns",
		"key,\xd1\xf3\xec\xec\xe0\n":          "--encoding",
		"Title\nkey,amount\n\n\"a\n\",5\nb\n": "line 6: the row has 1 of 2 cells; if the missing ones are empty, add --short-rows",
		"key,amount\na,12,50\n":               "line 2: the row has 3 cells for 2 columns",
		"key,amount\na,\"5\nb,6\n":            "line 2: a cell begins with a quote",
		"key,amount\n" + strings.Repeat("x", 9e3): "longer than 1000 bytes",
	} {
		if got := readTable(file, textfile.Layout{}); !strings.Contains(got, want) {
			t.Errorf("%.40q: %s; want %q", file, got, want)
		}
	}
	if got := readTable("key;amount\n", textfile.Layout{Separator: ','}); !strings.Contains(got, `has ';' between its columns`) {
		t.Errorf("a wrong separator: %s", got)
	}
}

// FuzzReaders: nothing panics or hangs, and lines never go back.
func FuzzReaders(f *testing.F) {
	for _, seed := range []string{"key,amount\na,5\"\n\"b\n", "sep=;\rkey; amount\r", "\xff\xfe[\x00{\x00}\x00", "[{\"a\":[\n{}\n]},\nx]\n\xef", "{\n\"\\"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, file string) {
		readTable(file, textfile.Layout{Footer: len(file) % 2})
		readTable(file, textfile.Layout{Columns: []string{"key", "amount"}})
		objects, last := 0, int64(0)
		for o, err := range textfile.Objects(textfile.NewReader(strings.NewReader(file), ""), 20) {
			if objects++; err == nil && (o.Lines < last || objects > 2*len(file)+2) {
				t.Fatalf("object %d has passed %d lines, after %d", objects, o.Lines, last)
			}
			last = o.Lines
		}
	})
}
