package textfile

import (
	"bytes"
	"fmt"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/htmlindex"
	"golang.org/x/text/encoding/ianaindex"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/encoding/unicode/utf32"
)

// EncodingAdvice ends an error about text that could not be decoded.
const EncodingAdvice = "name the file's encoding with --encoding, such as windows-1252, windows-1250 or shift_jis"

// CheckEncoding refuses a name that neither browsers nor IANA know. "" is no name, and is allowed.
func CheckEncoding(name string) error {
	_, err := encodingOf(name)
	return err
}

func encodingOf(name string) (encoding.Encoding, error) {
	if name == "" {
		return nil, nil
	}
	for _, spelling := range []string{name, strings.ReplaceAll(name, "-", "")} { // latin-1
		if found, err := htmlindex.Get(spelling); err == nil && found != encoding.Replacement {
			return found, nil
		}
		if found, err := ianaindex.IANA.Encoding(spelling); err == nil && found != nil {
			return found, nil
		}
	}
	return nil, fmt.Errorf("--encoding is %.64q; it must be a name such as utf-8, utf-16le, windows-1252, iso-8859-2, cp850 or shift_jis", name)
}

// encodingAt returns the encoding that the first four bytes of a file show, or nil. mark is the length of the byte order mark.
func encodingAt(head []byte) (found encoding.Encoding, mark int) {
	little, big := unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM), unicode.UTF16(unicode.BigEndian, unicode.IgnoreBOM)
	switch text := string(head); {
	case strings.HasPrefix(text, "\xef\xbb\xbf"):
		return unicode.UTF8, 3
	case text == "\xff\xfe\x00\x00":
		return utf32.UTF32(utf32.LittleEndian, utf32.IgnoreBOM), 4
	case text == "\x00\x00\xfe\xff":
		return utf32.UTF32(utf32.BigEndian, utf32.IgnoreBOM), 4
	case strings.HasPrefix(text, "\xff\xfe"):
		return little, 2
	case strings.HasPrefix(text, "\xfe\xff"):
		return big, 2
	case len(head) < 4 || bytes.Count(head, []byte{0}) != 2:
	case head[1] == 0 && head[3] == 0:
		return little, 0
	case head[0] == 0 && head[2] == 0:
		return big, 0
	}
	return nil, 0
}

// refuseBinary names the kinds of files that are often given in place of text.
func refuseBinary(head []byte) error {
	for start, what := range map[string]string{
		"PK\x03\x04":       "a workbook or a zip archive; save it as CSV, or unpack it",
		"\xd0\xcf\x11\xe0": "an Excel workbook; save it as CSV",
		"%PDF":             "a PDF document; download it as CSV",
		"\x1f\x8b":         "compressed; unpack it with gunzip, or pipe it through zcat",
		"\x28\xb5\x2f\xfd": "compressed; unpack it with unzstd, or pipe it through zstdcat",
	} {
		if bytes.HasPrefix(head, []byte(start)) {
			return fmt.Errorf("the file is %s", what)
		}
	}
	return nil
}

// maxAccents is how many letters beyond ASCII follow each other in Western text. Longer runs are Cyrillic, Greek, Japanese or no text.
const maxAccents = 3

// FromWindows1252 returns text in UTF-8. If it does not look like Windows-1252, it returns text as it is, and false.
func FromWindows1252(text []byte) (_ []byte, ok bool) {
	decoded, run := make([]byte, 0, len(text)+len(text)/8), 0
	for _, c := range text {
		if run++; c < utf8.RuneSelf {
			run = 0
		}
		r := charmap.Windows1252.DecodeByte(c)
		if r == utf8.RuneError || run > maxAccents {
			return text, false
		}
		decoded = utf8.AppendRune(decoded, r)
	}
	return decoded, true
}

// ToWindows1252 is the inverse of [FromWindows1252]. Text that has no such form stays as it is.
func ToWindows1252(text string) string {
	if encoded, err := charmap.Windows1252.NewEncoder().String(text); err == nil {
		return encoded
	}
	return text
}
