package main

import (
	"fmt"
	"html"
	"slices"
	"strings"
)

// The overview is the chart at the top of the README: one bar per system, the longest first.
const (
	overviewCase   = "256 clients"
	overviewWidth  = 760
	overviewTop    = 66 // pixels above the first bar
	overviewLine   = 42 // pixels per system
	overviewBars   = 96 // where the bars begin
	longestBar     = 430
	overviewFooter = 14
)

// overviewStyle follows the reader's light or dark theme. The chart has a background of its own,
// so it is readable on a page of either.
const overviewStyle = `<style>
.page{fill:#ffffff}.text{fill:#1f2328}.note{fill:#59636e}.other{fill:#8c959f}.ours{fill:#0969da}
@media (prefers-color-scheme:dark){.page{fill:#0d1117}.text{fill:#f0f6fc}.note{fill:#9198a1}.other{fill:#656c76}.ours{fill:#4493f8}}
</style>
`

// overview draws writes per second and their p99 latency, "" if they were not measured.
func overview(t *tally) string {
	var bars []*figure
	for _, f := range t.Figures {
		if f.Row == rowWrites && f.Case == overviewCase && f.Unit == opsPerS {
			bars = append(bars, f)
		}
	}
	if len(bars) < 2 {
		return ""
	}
	slices.SortFunc(bars, func(a, b *figure) int { return int(b.Median - a.Median) })
	height := overviewTop + overviewLine*len(bars) + overviewFooter
	var b strings.Builder
	fmt.Fprintf(&b, `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 %d %d" font-family="system-ui, sans-serif" font-size="15">`+"\n", overviewWidth, height)
	b.WriteString(overviewStyle)
	fmt.Fprintf(&b, `<rect class="page" width="%d" height="%d" rx="6"/>`+"\n", overviewWidth, height)
	b.WriteString(`<text class="text" x="16" y="28" font-size="17" font-weight="600">Writes per second, each on disk at a majority of three nodes</text>` + "\n")
	fmt.Fprintf(&b, `<text class="note" x="16" y="50" font-size="13">%s, values of 128 bytes, one machine with %d cores, %s</text>`+"\n",
		overviewCase, t.Machine.Cores, t.Started.Format("2006-01-02"))
	for i, f := range bars {
		class, y := "other", overviewTop+overviewLine*i
		if f.System == ringraft {
			class = "ours"
		}
		length := longestBar * f.Median / bars[0].Median
		fmt.Fprintf(&b, `<text class="text" x="16" y="%d">%s</text>`, y+21, html.EscapeString(properName(f.System)))
		fmt.Fprintf(&b, `<rect class="%s" x="%d" y="%d" width="%.0f" height="26" rx="3"/>`, class, overviewBars, y+3, length)
		fmt.Fprintf(&b, `<text class="text" x="%.0f" y="%d" font-weight="600">%s<tspan class="note" dx="10" font-size="13" font-weight="400">%s</tspan></text>`+"\n",
			overviewBars+length+10, y+21, commas(f.Median), latency(t, f))
	}
	b.WriteString("</svg>\n")
	return b.String()
}

// latency returns the p99 that belongs to the throughput f, as text.
func latency(t *tally, f *figure) string {
	if l := t.figure(key{f.Row, f.Case, f.System, p99}); l != nil {
		return "p99 " + commas(l.Median) + " ms"
	}
	return ""
}

func properName(system string) string {
	return map[string]string{ringraft: "Ringraft", etcd: "etcd", nats: "NATS", redis: "Redis", valkey: "Valkey"}[system]
}
