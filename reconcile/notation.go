package reconcile

import (
	"regexp"
	"strconv"
	"strings"
	"time"
	"unicode"

	"golang.org/x/text/currency"
)

// This file reads numbers and dates as banks and spreadsheets write them. Each has two conventions, and some texts fit both.

// DateOrder says what 01/02/2026 means.
type DateOrder string

const (
	DayFirst   DateOrder = "dmy" // 1 February
	MonthFirst DateOrder = "mdy" // 2 January
)

// convention is one of the two ways to write a number or a date.
type convention int

const (
	decimalPoint, decimalComma convention = 0, 1
	monthFirst, dayFirst       convention = 0, 1
	unknownConvention          convention = -1
)

// readings is what a text means in each convention, in plain form. It is "" where the text does not fit.
type readings [2]string

func (r readings) ambiguous() bool { return r[0] != "" && r[1] != "" && r[0] != r[1] }

// evidence says for each convention whether a column has a cell that fits no other.
type evidence [2]bool

func (e *evidence) add(r readings) {
	e[0], e[1] = e[0] || r[0] != "" && r[1] == "", e[1] || r[1] != "" && r[0] == ""
}

func (e evidence) convention() convention {
	switch {
	case e[0] == e[1]:
		return unknownConvention
	case e[0]:
		return 0
	}
	return 1
}

// maxNotation is the length of the longest number or date, in bytes.
const maxNotation = 80

// numberReadings returns the number in text, such as -1234.5 for "1.234,50-" or "($1,234.50)".
func numberReadings(text string) readings {
	first, last := strings.IndexAny(text, "0123456789"), strings.LastIndexAny(text, "0123456789")
	if first < 0 || len(text) > maxNotation {
		return readings{}
	}
	if first > 0 && (text[first-1] == '.' || text[first-1] == ',') {
		first--
	}
	sign, ok := signAround(text[:first], text[last+1:])
	if !ok {
		return readings{}
	}
	body := text[first : last+1]
	return readings{decimalPoint: readNumber(sign, body, ".", ","), decimalComma: readNumber(sign, body, ",", ".")}
}

// signAround returns "", "+" or "-" for what stands before and after the digits. ok is false if that is more than a sign and a currency.
func signAround(before, after string) (sign string, ok bool) {
	switch withoutCurrency(before) + "0" + withoutCurrency(after) {
	case "0":
		return "", true
	case "+0", "0+":
		return "+", true
	case "-0", "0-", "\u22120", "(0)":
		return "-", true
	}
	return "", false
}

// withoutCurrency removes spaces, and a symbol or code of a currency. A code needs a space beside it, because ALL7 is an id.
func withoutCurrency(text string) string {
	if code := strings.TrimFunc(text, func(r rune) bool { return r < 'A' || r > 'Z' }); len(code) == 3 && strings.ContainsFunc(text, unicode.IsSpace) {
		if _, err := currency.ParseISO(code); err == nil {
			text = strings.Replace(text, code, "", 1)
		}
	}
	return strings.Map(func(r rune) rune {
		if unicode.IsSpace(r) || unicode.Is(unicode.Sc, r) {
			return -1
		}
		return r
	}, text)
}

// exponents needs a sign, because 12e3 is more often an id.
var exponents = regexp.MustCompile(`[eE][+-]\d{1,3}$`)

// readNumber returns the plain form of digits with a decimal mark and thousands separators, or "".
func readNumber(sign, body, mark, thousands string) string {
	exponent := 0
	if strings.ContainsAny(body, "eE") {
		found := exponents.FindString(body)
		if found == "" {
			return ""
		}
		exponent, _ = strconv.Atoi(found[1:])
		body = strings.TrimSuffix(body, found)
	}
	whole, part, hasPart := strings.Cut(body, mark)
	if whole != "" && !digits(whole) {
		whole = ungrouped(whole, thousands)
	} else if whole == "" && hasPart {
		whole = "0"
	}
	if whole == "" || hasPart && !digits(part) || len(whole) > 1 && whole[0] == '0' && !hasPart && sign == "" { // 007 is an id
		return ""
	}
	return plainNumber(sign == "-", whole, part, exponent)
}

// ungrouped returns the digits of 1,234,567 or, as in India, of 12,34,567. It returns "" if the groups are not those of a number.
func ungrouped(whole, thousands string) string {
	for _, separator := range []string{thousands, " ", "\u00a0", "\u202f", "\u2009", "'", "\u2019"} {
		groups := strings.Split(whole, separator)
		last := len(groups) - 1
		if last == 0 {
			continue
		}
		for i, group := range groups {
			fits := len(group) == 3 || i == 0 && len(group) < 3 || i < last && len(group) == 2 && separator == ","
			if !fits || !digits(group) || whole[0] == '0' {
				return ""
			}
		}
		return strings.Join(groups, "")
	}
	return ""
}

// plainNumber returns whole.part × 10^exponent without zeros that mean nothing. No digit is lost.
func plainNumber(negative bool, whole, part string, exponent int) string {
	if exponent != 0 {
		zeros := strings.Repeat("0", max(exponent, -exponent))
		all, point := zeros+whole+part+zeros, len(zeros)+len(whole)+exponent
		whole, part = all[:point], all[point:]
	}
	text := strings.TrimLeft(whole, "0")
	if text == "" {
		text = "0"
	}
	if part = strings.TrimRight(part, "0"); part != "" {
		text += "." + part
	}
	if negative && text != "0" {
		return "-" + text
	}
	return text
}

// programNumber returns the plain form of a number as programs write it, in JSON or as text. It returns "" for anything else.
func programNumber(c cell) string {
	body, negative := strings.CutPrefix(c.text, "-")
	exponent := 0
	if i := strings.IndexAny(body, "eE"); i >= 0 && c.kind == typedCell {
		var err error
		if exponent, err = strconv.Atoi(body[i+1:]); err != nil || exponent > 999 || exponent < -999 {
			return ""
		}
		body = body[:i]
	}
	whole, part, hasPart := strings.Cut(body, ".")
	if !digits(whole) || hasPart && !digits(part) || len(whole) > 1 && whole[0] == '0' {
		return ""
	}
	return plainNumber(negative, whole, part, exponent)
}

// dateReadings returns the date in text as 2026-12-31.
func dateReadings(text string) readings {
	text = strings.TrimSpace(text)
	for _, midnight := range []string{" 00:00:00", "T00:00:00", " 00:00", " 0:00", " 12:00:00 AM"} {
		text = strings.TrimSuffix(text, midnight)
	}
	switch days, _ := strconv.Atoi(text); {
	case digits(text) && len(text) == 5: // a spreadsheet counts days
		date := time.Date(1899, time.December, 30+days, 0, 0, 0, 0, time.UTC).Format(time.DateOnly)
		return readings{date, date}
	case digits(text) && len(text) == 8:
		text = text[:4] + "-" + text[4:6] + "-" + text[6:]
	}
	if marks := strings.Count(text, "/") + strings.Count(text, ".") + strings.Count(text, "-") + strings.Count(text, " "); marks != 2 || len(text) > maxNotation {
		return readings{}
	}
	read := func(layouts ...string) string {
		for _, layout := range layouts {
			if t, err := time.Parse(layout, text); err == nil {
				return t.Format(time.DateOnly)
			}
		}
		return ""
	}
	if date := read("2006-1-2", "2006/1/2", "2006.1.2", "2.1.2006", "2.1.06", "2-Jan-2006", "2-Jan-06", "2 Jan 2006", "2 January 2006", "Jan 2, 2006", "January 2, 2006"); date != "" {
		return readings{date, date}
	}
	return readings{monthFirst: read("1/2/2006", "1/2/06", "1-2-2006"), dayFirst: read("2/1/2006", "2/1/06", "2-1-2006")}
}

// isDate reports whether text is a date as programs write it.
func isDate(text string) bool {
	if len(text) != len(time.DateOnly) {
		return false
	}
	_, err := time.Parse(time.DateOnly, text)
	return err == nil
}
