package main

import (
	"io"
	"strings"
	"time"

	"github.com/schollz/progressbar/v3"
)

// newProgress returns a bar on standard error, which shows only if that is a
// terminal. total is -1 where it is not known.
func (con *console) newProgress(total int64, what string, inBytes bool) *progressbar.ProgressBar {
	w := unguarded(con.err)
	if !con.errTerminal {
		w = io.Discard
	}
	return progressbar.NewOptions64(total,
		progressbar.OptionSetWriter(w),
		progressbar.OptionSetVisibility(con.errTerminal),
		progressbar.OptionSetDescription(string(visible([]byte(what)))),
		progressbar.OptionShowBytes(inBytes),
		progressbar.OptionShowCount(),
		progressbar.OptionThrottle(100*time.Millisecond),
		progressbar.OptionSetSpinnerChangeInterval(0), // else the bar starts a goroutine
		progressbar.OptionClearOnFinish(),
	)
}

// drawnBar returns a bar as text.
func drawnBar(part, all int64) string {
	bar := progressbar.NewOptions64(max(all, 1),
		progressbar.OptionSetWriter(io.Discard),
		progressbar.OptionSetWidth(20),
		progressbar.OptionSetElapsedTime(false),
		progressbar.OptionSetPredictTime(false),
		progressbar.OptionSetSpinnerChangeInterval(0),
	)
	_ = bar.RenderBlank() // nothing else draws 0
	_ = bar.Set64(part)
	return strings.Trim(strings.TrimRight(bar.String(), " "), "\r")
}
