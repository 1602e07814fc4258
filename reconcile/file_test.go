package reconcile_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/reconcile"
)

// fileCase is a file, and the records to compare it with.
type fileCase struct {
	records []string // key and value, in turn
	file    string   // JSON if it begins so
	format  reconcile.Format
	want    string // differences, or a part of the error
	note    string
}

func fields(names ...string) (f reconcile.Format) {
	for _, name := range names {
		there, here, renamed := strings.Cut(name, "=")
		if !renamed {
			here = there
		}
		f.Fields = append(f.Fields, reconcile.Field{Here: here, There: there})
	}
	return f
}

func checkFiles(t *testing.T, cases map[string]fileCase) {
	t.Helper()
	_, c := newCluster(t)
	for name, tc := range cases {
		prefix, notes := name+"\n", ""
		for pair := range slices.Chunk(tc.records, 2) {
			if _, err := c.Set(t.Context(), prefix+pair[0], []byte(pair[1])); err != nil {
				t.Fatal(err)
			}
		}
		tc.format.Prefix, tc.format.Note = prefix, func(text string) { notes += text }
		comparison := reconcile.Comparison{Client: c, Prefix: prefix}
		compare := comparison.WithCSV
		if strings.ContainsAny(tc.file[:1], "{[") {
			compare = comparison.WithJSON
		}
		var found []string
		failed := false
		for d, err := range compare(t.Context(), strings.NewReader(tc.file), tc.format) {
			if failed = err != nil; failed {
				found = append(found, err.Error())
			} else {
				found = append(found, fmt.Sprintf("%s %s %s", strings.TrimPrefix(d.Key, prefix), d.Kind, d.There))
			}
		}
		slices.Sort(found)
		got := strings.Join(found, "; ")
		if got != tc.want && (!failed || tc.want == "" || !strings.Contains(got, tc.want)) {
			t.Errorf("%s:\n got %s\nwant %s", name, got, tc.want)
		}
		if !strings.Contains(notes, tc.note) || tc.note == "" && notes != "" {
			t.Errorf("%s: the notes are %q, want %q", name, notes, tc.note)
		}
	}
}

// cellCase compares one cell with a field of a record, which is JSON.
func cellCase(field, cell, want string) fileCase {
	return fileCase{records: []string{"a", `{"x":` + field + `}`}, file: "key;x\na;" + cell + "\n", format: fields("x"), want: want}
}

func TestCellsAreReadAsTheRecordSays(t *testing.T) {
	t.Parallel()
	cases := map[string]fileCase{}
	for field, cells := range map[string][]string{
		`1234.5`:       {"1234,50", "1.234,50", "1,234.50", "+1234.50", " 1 234,5 ", "1\u202f234,50 €", "1'234.50", "$1,234.50", "EUR 1234,50", "+0001234,50", "1.2345E+03"},
		`"-12.50"`:     {"-12,5", "12,50-", "(12.50)", "\u221212.5", "-£12.50"},
		`1234567`:      {"1,234,567", "1.234.567", "12,34,567.00"},
		`0.125`:        {"0,125", ".125"},
		`1e-05`:        {"0.00001"},
		`0`:            {"-0,00"},
		`true`:         {"TRUE", "True"},
		`"1,234"`:      {"1,234"},
		`"+4912"`:      {"+4912"},
		`"2026-12-03"`: {"03.12.2026", "3.12.26", "2026/12/03", "3-Dec-26", "20261203", "46359", "03.12.2026 00:00:00"},
		`"Söder"`:      {"Söder  ", "So\u0308der"},
		`"2026-12-31"`: {"12/31/2026", "31/12/2026"},
	} {
		for _, cell := range cells {
			cases[field+" = "+cell] = cellCase(field, cell, "")
		}
	}
	for _, c := range [][3]string{ // field, cell, and how the difference shows the cell
		{`1234.5`, "1.234,51", "1234.51"}, {`12.5`, "12,50-", "-12.5"}, {`12.5`, "12.50 DR", "12.50 DR"}, {`7`, "007", "007"}, {`123`, "1,2,3", "1,2,3"},
		{`7`, "1,234", "1,234"}, {`7`, "ALL7", "ALL7"}, {`"+4912"`, "4912", "4912"}, {`"1,2"`, "1,20", "1,20"}, {`12000`, "12e3", "12e3"}, {`"true"`, "TRUE", "TRUE"},
		{`12345678901234567891`, "12345678901234567890", "12345678901234567890"}, {`"2026-12-03"`, "04.12.2026", "2026-12-04"}, {`null`, "0", "0"},
	} {
		cases[c[0]+" is not "+c[1]] = cellCase(c[0], c[1], fmt.Sprintf(`a different {"x":%q}`, c[2]))
	}
	checkFiles(t, cases)
}

func TestAmbiguousCellsAreNotGuessed(t *testing.T) {
	t.Parallel()
	x, comma, days := fields("x"), fields("x"), fields("x")
	comma.Decimal, days.Dates = ',', reconcile.DayFirst
	records := func(a, b string) []string { return []string{"a", `{"x":` + a + `}`, "b", `{"x":` + b + `}`} }
	checkFiles(t, map[string]fileCase{
		"a comma":                cellCase("1234", "1,234", `line 2: x: is "1,234", which is 1234 with --decimal point, and 1.234 with --decimal comma`),
		"a point":                cellCase("1234", "1.234", "--decimal comma"),
		"a date":                 cellCase(`"2026-02-01"`, "01/02/2026", `line 2: x: is "01/02/2026", which is 2026-01-02 with --dates mdy`),
		"the flag":               {records("1234", "1.234"), "key;x\na;1.234\nb;1,234\n", comma, "", ""},
		"the flag for dates":     {records(`"2026-02-01"`, `"2026-02-01"`), "key;x\na;01/02/2026\nb;02/01/2026\n", days, `b different {"x":"2026-01-02"}`, ""},
		"a later cell":           {records("1234", "0.5"), "key;x\na;1.234\nb;0,50\nc;2.000\n", x, `c missing here {"x":"2000"}`, ""},
		"a later date":           {records(`"2026-02-01"`, `"2026-02-13"`), "key;x\na;01/02/2026\nb;13/02/2026\n", x, "", ""},
		"a thousand is not one":  {records("1", "0.5"), "key;x\na;1.000\nb;0,50\n", x, `a different {"x":"1000"}`, ""},
		"as programs write":      {records("1.234", "1000"), "key,x\na,1.234\nb,1.000\n", x, `b different {"x":"1"}`, "add --decimal comma"},
		"the record has it, too": {records(`"1.234"`, `"0,50"`), "key;x\na;1.234\nb;0,50\n", x, "", ""},
		"numbers of JSON":        {records("1.234", "1000"), `[{"key":"a","x":1.234},{"key":"b","x":1e3}]`, x, "", ""},
	})
}

func TestWholeValuesAndEncodings(t *testing.T) {
	t.Parallel()
	var whole reconcile.Format
	western := fields("x")
	western.Encoding = "windows-1252"
	polish := fields("x")
	polish.Encoding = "windows-1250"
	checkFiles(t, map[string]fileCase{
		"a price":               {[]string{"a", "12.5", "b", "3"}, "key,value\na,12.50\nb,3.10\n", whole, "b different 3.10", ""},
		"an export is exact":    {[]string{"a", "1.1"}, `{"key":"a","value":"1.10"}`, whole, "a different 1.10", ""},
		"Windows-1252":          {[]string{"ö", `{"x":"Söder"}`}, "key,x\n\xf6,S\xf6der\n", western, "", ""},
		"its flag":              {[]string{"a", `{"x":"Wałęsa"}`}, "key,x\na,Wa\xb3\xeasa\n", polish, "", ""},
		"no guess":              {[]string{"a", `{"x":"Иван"}`}, "key,x\na,\xc8\xe2\xe0\xed\n", fields("x"), "--encoding", ""},
		"no guess of a key":     {[]string{"Иван", ""}, "key,value\n\xc8\xe2\xe0\xed,\n", whole, "--encoding", ""},
		"titles":                {[]string{"a", "5"}, "Statement\n\nkey,value\na,5\n", whole, "", "left out: 1"},
		"a total":               {[]string{"a", "5"}, "key,value\na,5\n,5\n", whole, "line 3: key: is empty; if the file ends with totals", ""},
		"a total with a name":   {[]string{"a", "5"}, "key,value\na,5\nTotal,5\n", whole, "--footer", ""},
		"a record called total": {[]string{"total", "5"}, "key,value\ntotal,5\n", whole, "", ""},
		"appended files":        {[]string{"a", `{"x":5}`}, "key,x\n\ufeffkey,x\na,5\n", fields("x"), "", ""},
	})
}

func TestMisspeltFieldsDoNotPass(t *testing.T) {
	t.Parallel()
	five := []string{"a", `{"amount":5}`}
	checkFiles(t, map[string]fileCase{
		"in the flag":          {five, `{"key":"a","amount":7}`, fields("amuont"), `has no line with the field "amuont"; the first one has ["amount" "key"]`, ""},
		"in letter case":       {five, `{"key":"a","amount":7}`, fields("Amount"), "write Amount=amount", ""},
		"of the records":       {five, "key,gross\na,5\n", fields("gross=amuont"), "write gross=amount", ""},
		"without any value":    {five, `{"key":"a","sum":null}`, fields("sum"), "the list has no value for it", ""},
		"only in base64":       {five, "key,amount_base64\na,NQ==\n", fields("amount"), `has no column "amount"`, ""},
		"of the key":           {five, "id,amount\na,5\n", fields("amount"), `only ["id" "amount"]; --key-column`, ""},
		"of the key in JSON":   {five, `{"id":"a"}`, fields("amount"), `the line has ["id"], and --key-column`, ""},
		"twice":                {five, `{"key":"a","amount":7,"amount":5}`, fields("amount"), "amount: is given twice", ""},
		"null":                 {five, `{"key":"a","amount":null}`, fields("amount"), "a different {}", ""},
		"an empty cell":        {five, "key,amount\na,\n", fields("amount"), "a different {}", ""},
		"null as whole value":  {[]string{"a", ""}, `{"key":"a","value":null}`, reconcile.Format{}, "value: is missing", ""},
		"capitals in the list": {five, `{"Key":"a","Amount":5}`, fields("amount"), "", ""},
		"an optional field":    {five, "key,amount,refund\na,5,\n", fields("amount", "refund"), "", `no record has the field "refund"`},
		"a field that is new":  {five, "key,amount,refund\na,5,2\n", fields("amount", "refund"), `a different {"amount":"5","refund":"2"}`, "no record has"},
	})
}
