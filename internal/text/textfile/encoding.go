package textfile

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"strings"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/htmlindex"
	"golang.org/x/text/encoding/ianaindex"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/encoding/unicode/utf32"
	"golang.org/x/text/transform"

	"github.com/ringraft/ringraft/internal/op"
)

// Decode returns the text of a file in UTF-8 if it has a byte order mark, and otherwise its bytes. It is for files with passwords and
// keys, which may have any bytes. Other files need [NewReader].
func Decode(in io.Reader) io.Reader {
	return transform.NewReader(in, unicode.BOMOverride(transform.Nop))
}

// CheckEncoding refuses a name that neither browsers nor IANA know. "" is no name, and is allowed.
func CheckEncoding(name string) error {
	_, err := encodingOf(name)
	return err
}

func encodingOf(name string) (encoding.Encoding, error) {
	if strings.EqualFold(name, "utf-32") { // neither index has it
		return utf32WithMark, nil
	}
	for _, spelling := range []string{cmp.Or(name, "utf-8"), strings.ReplaceAll(name, "-", "")} { // latin-1
		if found, err := htmlindex.Get(spelling); err == nil && found != encoding.Replacement {
			return found, nil
		}
		if found, err := ianaindex.IANA.Encoding(spelling); err == nil && found != nil {
			return found, nil
		}
	}
	return nil, fmt.Errorf("--encoding is %.64q; it must be a name such as utf-8, utf-16le, windows-1252, iso-8859-2, cp850 or shift_jis", name)
}

var utf32WithMark = utf32.UTF32(utf32.LittleEndian, utf32.UseBOM)

// decoderOf returns a decoder for which a byte order mark wins over the encoding.
func decoderOf(e encoding.Encoding) transform.Transformer {
	switch e {
	case unicode.UTF8: // its decoder would hide invalid bytes
		return unicode.BOMOverride(transform.Nop)
	case utf32WithMark: // its mark begins with that of UTF-16
		return e.NewDecoder()
	}
	return unicode.BOMOverride(e.NewDecoder())
}

// EncodingError says that a line is no text in the encoding of its file. It matches op.ErrRefused.
type EncodingError struct {
	Line     int64
	Encoding string
}

func (e *EncodingError) Error() string {
	return fmt.Sprintf("line %d is not %s; save the file as UTF-8, or name its encoding with --encoding, such as windows-1252, utf-16le or shift_jis",
		e.Line, e.Encoding)
}

func (e *EncodingError) Unwrap() error { return op.Invalid("file", "is not %s", e.Encoding) }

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
