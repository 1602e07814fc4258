package console

import (
	"fmt"
	"io"
	"sync"
	"unicode"
	"unicode/utf8"
)

// Keys, values, names and errors hold text that others wrote. A terminal would obey the control characters in it. So all that a command
// prints to a terminal passes a textWriter. Pipes and files get the exact bytes.

// textWriter escapes what a terminal would not show as text. In JSON, the escapes stand for the same characters.
type textWriter struct {
	terminal io.Writer

	mu   sync.Mutex
	held []byte // the end of the last write, if the next one decides what it is
}

// GuardTerminals puts a textWriter before each output that is a terminal. flush prints what they hold back.
func (con *Console) GuardTerminals() (flush func()) {
	out, err := &textWriter{terminal: con.Stdout}, &textWriter{terminal: con.Stderr}
	if con.OutTerminal {
		con.Stdout = out
	}
	if con.ErrTerminal {
		con.Stderr = err
	}
	return func() { out.flush(); err.flush() }
}

// Unguarded returns the output behind w. It is for the program's own drawing, and for programs that the user has told it to run.
func Unguarded(w io.Writer) io.Writer {
	if t, ok := w.(*textWriter); ok {
		return t.terminal
	}
	return w
}

func (w *textWriter) Write(b []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	text := append(w.held, b...)
	whole := len(text) - undecided(text)
	w.held = append([]byte(nil), text[whole:]...)
	if _, err := w.terminal.Write(visible(text[:whole])); err != nil {
		return 0, err
	}
	return len(b), nil
}

func (w *textWriter) flush() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.held) > 0 {
		_, _ = w.terminal.Write(visible(w.held)) // the command has ended, and nobody is left to tell
		w.held = nil
	}
}

// undecided returns how many bytes at the end of text are a CR, or the beginning of a character.
func undecided(text []byte) int {
	for n := 1; n < utf8.UTFMax && n <= len(text); n++ {
		if end := text[len(text)-n:]; string(end) == "\r" || !utf8.FullRune(end) {
			return n
		}
	}
	return 0
}

// visible escapes control characters, those that change the direction of text, and invalid bytes. Tabs and line ends stay.
func visible(text []byte) []byte {
	shown := make([]byte, 0, len(text))
	for len(text) > 0 {
		r, size := utf8.DecodeRune(text)
		switch {
		case r == '\n', r == '\t', r == '\r' && len(text) > 1 && text[1] == '\n':
			shown = append(shown, text[0])
		case r == '\r':
			shown = append(shown, `\r`...)
		case r < ' ', r == utf8.RuneError && size == 1:
			shown = fmt.Appendf(shown, `\x%02x`, text[0])
		case r > '~' && unicode.In(r, unicode.Cc, unicode.Bidi_Control, unicode.Zl, unicode.Zp):
			shown = fmt.Appendf(shown, `\u%04x`, r)
		default:
			shown = append(shown, text[:size]...)
		}
		text = text[size:]
	}
	return shown
}
