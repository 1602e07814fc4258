package transfer

// watermark knows up to which line all lines are done. A line can have several pairs, and they can be done in any order.
type watermark struct {
	reached int64
	read    int64         // lines in which no more pairs begin
	open    map[int64]int // for each line, its pairs that are not done
}

func newWatermark(reached int64) watermark { return watermark{reached, reached, map[int64]int{}} }

func (w *watermark) hold(line int64) { w.open[line]++ }

func (w *watermark) release(line int64) {
	if w.open[line]--; w.open[line] <= 0 {
		delete(w.open, line)
	}
	w.pass(w.read)
}

func (w *watermark) pass(lines int64) {
	for w.read = max(w.read, lines); w.reached < w.read && w.open[w.reached+1] == 0; {
		w.reached++
	}
}
