// Package quoted splits a line into words, with the quotes and escapes of Redis. Inline commands and redis.conf use it.
//
// In double quotes, \n, \r, \t, \b, \a and \xHH stand for a byte, and a backslash takes any other byte literally. In single quotes, only
// \' is special.
package quoted

import (
	"errors"
	"strconv"
	"strings"
)

// Spaces are the bytes between words.
const Spaces = " \t\r\n\v\f"

var errQuotes = errors.New("unbalanced quotes: close each quote, and put a space after it")

// Split returns the words of a line. It fails if a quote is not closed, or if no space follows it.
func Split[Word string | []byte](line string) ([]Word, error) {
	var words []Word
	for {
		line = strings.TrimLeft(line, Spaces)
		if line == "" {
			return words, nil
		}
		word, rest, err := cutWord(line)
		if err != nil {
			return nil, err
		}
		words = append(words, Word(word))
		line = rest
	}
}

// cutWord returns the first word. A quote may open inside a word, and then ends it.
func cutWord(line string) (word, rest string, err error) {
	end := strings.IndexAny(line, Spaces+`"'`)
	if end < 0 {
		return line, "", nil
	}
	if isSpace(line[end]) {
		return line[:end], line[end:], nil
	}
	quote := line[end]
	text := []byte(line[:end])
	rest = line[end+1:]
	for rest != "" && rest[0] != quote {
		b, size := unescape(rest, quote)
		text = append(text, b)
		rest = rest[size:]
	}
	if rest == "" || len(rest) > 1 && !isSpace(rest[1]) {
		return "", "", errQuotes
	}
	return string(text), rest[1:], nil
}

func isSpace(b byte) bool { return strings.IndexByte(Spaces, b) >= 0 }

// unescape returns the first byte of quoted text, and the length of its spelling.
func unescape(text string, quote byte) (b byte, size int) {
	if text[0] != '\\' || len(text) == 1 || quote == '\'' && text[1] != '\'' {
		return text[0], 1
	}
	if text[1] == 'x' && len(text) >= 4 {
		n, err := strconv.ParseUint(text[2:4], 16, 8)
		if err == nil {
			return byte(n), 4
		}
	}
	if i := strings.IndexByte("nrtba", text[1]); i >= 0 {
		return "\n\r\t\b\a"[i], 2
	}
	return text[1], 2
}
