package main

import (
	"encoding/json"
	"fmt"
	"html"
	"os"
	"path/filepath"
	"strings"
)

// The chart of the README has a bar for each ratio to Redis. Lengths are in pixels.
const (
	plotWidth  = 840
	plotTop    = 88 // above the first bar
	plotLine   = 18
	plotLeft   = 370 // before the bars
	longestBar = 410
)

// plotStyle follows the reader's light or dark theme. The chart has a background of its own, so it is readable on a page of either.
const plotStyle = `<style>
.page{fill:#ffffff}.text{fill:#1f2328}.note{fill:#59636e}.bar{fill:#0969da}
@media (prefers-color-scheme:dark){.page{fill:#0d1117}.text{fill:#f0f6fc}.note{fill:#9198a1}.bar{fill:#4493f8}}
</style>
`

type bar struct {
	label      string
	ratio      float64
	standalone bool
}

// draw reads the figures at path, and writes redis.svg into dir.
func draw(path, dir string) error {
	b, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	var t tally
	if err := json.Unmarshal(b, &t); err != nil {
		return fmt.Errorf("%s holds no figures: %w", path, err)
	}
	bars := t.barsToRedis()
	if len(bars) == 0 {
		return fmt.Errorf("%s has no ratios to Redis: run make bench-peers first", path)
	}
	return os.WriteFile(filepath.Join(dir, "redis.svg"), []byte(chart(bars, t.Machine.Cores)), 0o644)
}

func (t *tally) barsToRedis() (bars []bar) {
	for _, f := range t.Figures {
		for _, mode := range []string{standalone, ringraft} {
			switch ratios := t.ratios(mode, f); {
			case f.System != redis || len(ratios) == 0:
			case f.Row == rowCommands && f.Unit == opsPerS:
				bars = append(bars, bar{f.Case, median(ratios), mode == standalone})
			case f.Row == rowBullMQ && f.Unit == jobsPerS:
				bars = append(bars, bar{"BullMQ, " + f.Case, median(ratios), mode == standalone})
			}
		}
	}
	return bars
}

func chart(bars []bar, cores int) string {
	scale := float64(longestBar)
	for _, bar := range bars {
		scale = min(scale, longestBar/bar.ratio)
	}
	var b strings.Builder
	line := func(format string, args ...any) { fmt.Fprintf(&b, format+"\n", args...) }
	height := plotTop + plotLine*len(bars) + 12
	line(`<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 %d %d" font-family="system-ui, sans-serif" font-size="14">`, plotWidth, height)
	b.WriteString(plotStyle)
	line(`<rect class="page" width="%d" height="%d" rx="6"/>`, plotWidth, height)
	line(`<text class="text" x="16" y="28" font-size="17" font-weight="600">Throughput relative to Redis: <tspan class="bar">standalone mode</tspan>, <tspan class="note">four groups</tspan></text>`)
	line(`<text class="note" x="16" y="50" font-size="13">Three servers each, on %d shared cores. Both sync every write. Only Ringraft waits for a replica.</text>`, cores)
	for i, bar := range bars {
		y := plotTop + plotLine*i
		if i == 0 || bars[i-1].label != bar.label {
			line(`<text class="text" x="16" y="%d">%s</text>`, y+14, html.EscapeString(bar.label))
		}
		class := "note"
		if bar.standalone {
			class, y = "bar", y+3 // next to the other bar of its case
		}
		line(`<rect class="%s" x="%d" y="%d" width="%.0f" height="14" rx="3"/>`, class, plotLeft, y, scale*bar.ratio)
		line(`<text class="text" x="%d" y="%d" font-weight="600" text-anchor="end">%.2f</text>`, plotWidth-16, y+12, bar.ratio)
	}
	line(`<rect class="text" x="%.0f" y="%d" width="1" height="%d"/>`, plotLeft+scale, plotTop-6, plotLine*len(bars)+4)
	line(`<text class="note" x="%.0f" y="%d" font-size="13" text-anchor="middle">Redis = 1</text>`, plotLeft+scale, plotTop-12)
	line("</svg>")
	return b.String()
}
