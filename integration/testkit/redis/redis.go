// Package redis writes commands and reads replies of RESP2 and RESP3, for tests and benchmarks.
//
// It shares no code with the product, which it checks. A reply keeps its bytes, so tests can compare them exactly. Tests that need only
// values use redigo.
package redis

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"strconv"
	"strings"
)

// maxLength bounds the bytes of a string, and the items of an aggregate.
const maxLength = 1 << 30

// Command returns a command as clients send it.
func Command(words ...string) []byte { return AppendCommand(nil, words...) }

// AppendCommand appends a command to b.
func AppendCommand(b []byte, words ...string) []byte {
	b = appendLength(b, '*', len(words))
	for _, word := range words {
		b = appendLength(b, '$', len(word))
		b = append(b, word...)
		b = append(b, "\r\n"...)
	}
	return b
}

func appendLength(b []byte, kind byte, n int) []byte {
	b = strconv.AppendInt(append(b, kind), int64(n), 10)
	return append(b, "\r\n"...)
}

// Reply is a reply or a push message.
type Reply struct {
	Text  string  // as it came, without the items
	Items []Reply // a map has keys and values in turn. Attributes have the same, and then the reply that they describe
}

// Raw returns all bytes as they came.
func (r Reply) Raw() string {
	if len(r.Items) == 0 {
		return r.Text
	}
	parts := []string{r.Text}
	for _, item := range r.Items {
		parts = append(parts, item.Raw())
	}
	return strings.Join(parts, "")
}

// Line returns the first line, with its type and without its end.
func (r Reply) Line() string {
	line, _, _ := strings.Cut(r.Text, "\r\n")
	return line
}

// Number returns an integer or the length of an aggregate. It is -1 for the nulls of RESP2, and 0 for a string.
func (r Reply) Number() int {
	n, _ := strconv.Atoi(strings.TrimSpace(r.Text[1:]))
	return n
}

// Content returns the bytes of a bulk string, and "" for other replies.
func (r Reply) Content() string {
	_, rest, _ := strings.Cut(r.Text, "\r\n")
	return strings.TrimSuffix(rest, "\r\n")
}

// IsNil reports whether the reply is a null of RESP2 or RESP3.
func (r Reply) IsNil() bool { return r.Text == "$-1\r\n" || r.Text == "*-1\r\n" || r.Text == "_\r\n" }

// Read reads one reply. An error reply is no error. After an error, the result has the part that was read.
func Read(in *bufio.Reader) (Reply, error) {
	h, err := readHeader(in)
	if err != nil {
		return Reply{Text: string(h.line)}, err
	}
	if h.bytes > 0 {
		return readString(in, h)
	}
	r := Reply{Text: string(h.line), Items: make([]Reply, 0, min(h.items, 1024))}
	for range h.items {
		item, err := Read(in)
		if err != nil {
			return r, err
		}
		r.Items = append(r.Items, item)
	}
	return r, nil
}

func readString(in *bufio.Reader, h header) (Reply, error) {
	text := make([]byte, len(h.line)+h.bytes)
	start := copy(text, h.line)
	n, err := io.ReadFull(in, text[start:])
	if err == nil && !bytes.HasSuffix(text, []byte("\r\n")) {
		err = fmt.Errorf("the string %.100q does not end at its length", text)
	}
	return Reply{Text: string(text[:start+n])}, err
}

// Error is the first line of an error reply. The connection is still usable.
type Error string

func (e Error) Error() string { return fmt.Sprintf("the reply is %q", string(e)) }

// Skip reads one reply, and drops it without allocating. If the reply is an error or contains one, Skip returns the first as an [Error].
func Skip(in *bufio.Reader) (refusal error) {
	for left := 1; left > 0; left-- {
		h, err := readHeader(in)
		if err != nil {
			return err
		}
		if refusal == nil && (h.line[0] == '-' || h.line[0] == '!') {
			refusal = Error(bytes.TrimSpace(h.line))
		}
		if _, err := in.Discard(h.bytes); err != nil {
			return err
		}
		left += h.items
	}
	return refusal
}

// header is the first line of a reply, and the size of what follows.
type header struct {
	line  []byte // valid until the next read
	bytes int    // of a string, with its CRLF
	items int
}

func readHeader(in *bufio.Reader) (h header, err error) {
	h.line, err = readLine(in)
	if err != nil {
		return h, err
	}
	text, complete := bytes.CutSuffix(h.line[1:], []byte("\r\n"))
	kind := h.line[0]
	if !complete || strings.IndexByte("+-:_,#($=!*~>%|", kind) < 0 {
		return h, fmt.Errorf("%.100q begins no reply", h.line)
	}
	if strings.IndexByte("+-:_,#(", kind) >= 0 || string(text) == "-1" && (kind == '$' || kind == '*') {
		return h, nil
	}
	n, err := strconv.Atoi(string(text))
	if err != nil || n < 0 || n > maxLength {
		return h, fmt.Errorf("%.100q has no valid length", h.line)
	}
	switch kind {
	case '$', '=', '!':
		h.bytes = n + 2
	case '%':
		h.items = 2 * n
	case '|':
		h.items = 2*n + 1
	default:
		h.items = n
	}
	return h, nil
}

// readLine allocates only for a line that is longer than the buffer.
func readLine(in *bufio.Reader) ([]byte, error) {
	line, err := in.ReadSlice('\n')
	if err != bufio.ErrBufferFull {
		return line, err
	}
	line = bytes.Clone(line)
	rest, err := in.ReadBytes('\n')
	return append(line, rest...), err
}
