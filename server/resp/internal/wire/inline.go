package wire

import (
	"strconv"
	"strings"
)

// splitArgs splits a line into words, like redis-cli. In double quotes, \n, \r, \t, \b, \a and \xHH
// stand for a byte, and a backslash takes any other byte literally. In single quotes, only \' is
// special. ok is false if a quote is not closed, or if no space follows it.
func splitArgs(line []byte) (args [][]byte, ok bool) {
	for {
		for len(line) > 0 && isSpace(line[0]) {
			line = line[1:]
		}
		if len(line) == 0 {
			return args, true
		}
		var word []byte
		if word, line, ok = splitWord(line); !ok {
			return nil, false
		}
		args = append(args, word)
	}
}

// splitWord takes the first word off a line that starts with one.
func splitWord(line []byte) (word, rest []byte, ok bool) {
	word = []byte{}
	for len(line) > 0 && !isSpace(line[0]) {
		switch line[0] {
		case '"', '\'':
			var quoted []byte
			if quoted, line, ok = unquote(line[0], line[1:]); !ok || len(line) > 0 && !isSpace(line[0]) {
				return nil, nil, false
			}
			word = append(word, quoted...)
		default:
			word = append(word, line[0])
			line = line[1:]
		}
	}
	return word, line, true
}

// unquote returns what stands before the closing quote, and what behind it.
func unquote(quote byte, line []byte) (word, rest []byte, ok bool) {
	for len(line) > 0 {
		switch {
		case line[0] == quote:
			return word, line[1:], true
		case line[0] == '\\' && quote == '"' && len(line) >= 2:
			b, size := unescape(line)
			word, line = append(word, b), line[size:]
		case line[0] == '\\' && len(line) >= 2 && line[1] == '\'':
			word, line = append(word, '\''), line[2:]
		default:
			word, line = append(word, line[0]), line[1:]
		}
	}
	return nil, nil, false
}

// unescape returns the byte for the escape at the start of line, and the escape's length.
func unescape(line []byte) (b byte, size int) {
	if len(line) >= 4 && line[1] == 'x' {
		if n, err := strconv.ParseUint(string(line[2:4]), 16, 8); err == nil {
			return byte(n), 4
		}
	}
	if i := strings.IndexByte("nrtba", line[1]); i >= 0 {
		return "\n\r\t\b\a"[i], 2
	}
	return line[1], 2
}

func isSpace(b byte) bool { return b == ' ' || b >= '\t' && b <= '\r' }
