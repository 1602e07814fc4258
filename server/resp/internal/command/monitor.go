package command

import (
	"fmt"
	"strings"

	"github.com/ringraft/ringraft/server/resp/internal/exec"
)

// The lines of MONITOR.

const (
	// shownBytes is how many bytes of a command's arguments a line has, at most.
	shownBytes = 16 << 10
	// shownOfScript is how many bytes of lines a script has, at most. They wait in memory until its commit.
	shownOfScript = 1 << 20
)

// MonitorLine returns the line of a command without its time, or nil if monitors do not see it. args have the command's name.
func (cmd *Spec) MonitorLine(db DB, sender string, args [][]byte) []byte {
	switch {
	case cmd.Has(Admin):
		return nil
	case cmd.Has(NoSlowLog) && len(args) > 1:
		args = [][]byte{args[0], []byte("(redacted)")}
	}
	line := fmt.Appendf(nil, "[%d %s]", db, sender)
	for _, arg := range args {
		room := shownBytes - len(line)
		if line = appendQuoted(append(line, ' '), arg[:max(0, min(len(arg), room))]); len(arg) > room {
			return append(line, ` "(truncated)"`...)
		}
	}
	return line
}

// appendQuoted uses the escapes that redis-cli reads.
func appendQuoted(b, text []byte) []byte {
	const special, letters = "\\\"\n\r\t\a\b", `\"nrtab`
	b = append(b, '"')
	for _, c := range text {
		switch i := strings.IndexByte(special, c); {
		case i >= 0:
			b = append(b, '\\', letters[i])
		case c < ' ' || c > '~':
			b = fmt.Appendf(b, `\x%02x`, c)
		default:
			b = append(b, c)
		}
	}
	return append(b, '"')
}

// show gives monitors a command of the script. The line leaves with the commit, since the script may run again.
func (h *scriptHost) show(cmd *Spec, args [][]byte) {
	if h.shown > shownOfScript || !h.client.Monitored() {
		return
	}
	if line := cmd.MonitorLine(h.db, "lua", args); line != nil {
		h.shown += len(line)
		h.Messages().Publish(exec.Message{Monitors: true, Message: line})
	}
}
