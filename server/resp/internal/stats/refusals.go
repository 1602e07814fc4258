package stats

import (
	"strings"
	"sync/atomic"
)

// Refusals counts the commands that have exceeded a limit. Frameworks swallow such errors, and a retry gets the same one.
type Refusals struct {
	Total atomic.Int64
	// Report gets the text of each error. It may be nil, and must not block.
	Report func(text string)
}

// Note counts an error if it is one of those. It looks at the text, because that is all that is left of an error from another node or from
// a script. Each such error names its limit.
func (r *Refusals) Note(text string) {
	final := strings.HasPrefix(text, "ERR ") || strings.HasPrefix(text, "EXECABORT ") || strings.Contains(text, "the request needs")
	if !final || !strings.Contains(text, "the limit") {
		return
	}
	r.Total.Add(1)
	if r.Report != nil {
		r.Report(text)
	}
}
