package pubsub

import "sync"

// Messages that wait for a slow node die with their sender, and the slow node cannot know of them. So the sender reports such a backlog to
// all other nodes, and repeats that until it is delivered. If the reports just stop, these witnesses send the slow node a gapNotice.

// maxSilentBeats is after how many calls of Maintain a report expires. A stall of the witness therefore does not count.
const maxSilentBeats = 6

// foreignBacklog names the link of another node.
type foreignBacklog struct {
	from  string
	start int64 // tells the runs of that node apart
	to    string
}

// backlogs has the reports that this node sends, and those that it has got.
type backlogs struct {
	links func() []*link

	mu        sync.Mutex // held while reports are queued, which keeps them in order
	own       map[*link]bool
	witnessed map[foreignBacklog]int // beats since the last report
}

// open reports a link, if it has a new backlog.
func (b *backlogs) open(l *link) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.own[l] && l.owed() != 0 {
		b.own[l] = true
		b.reportLocked(l, backlogOpen)
	}
}

func (b *backlogs) reportLocked(about *link, kind MessageKind) {
	for _, witness := range b.links() {
		if witness != about && (kind == backlogClosed || !witness.down()) {
			witness.enqueue(parcelOf(Message{Kind: kind, Channel: []byte(about.node)}))
		}
	}
}

func (b *backlogs) witness(backlog foreignBacklog, kind MessageKind) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if kind == backlogOpen {
		b.witnessed[backlog] = 0
	} else {
		delete(b.witnessed, backlog)
	}
}

// beat repeats or ends the own reports. It returns the nodes whose messages were lost with another one.
func (b *backlogs) beat() (gaps []string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for l := range b.own {
		if l.owed() != 0 {
			b.reportLocked(l, backlogOpen)
			continue
		}
		delete(b.own, l)
		b.reportLocked(l, backlogClosed)
	}
	for backlog := range b.witnessed {
		b.witnessed[backlog]++
		if b.witnessed[backlog] > maxSilentBeats {
			delete(b.witnessed, backlog)
			gaps = append(gaps, backlog.to)
		}
	}
	return gaps
}

// positions returns the end of each own backlog, by node.
func (b *backlogs) positions() map[string]linkPosition {
	b.mu.Lock()
	defer b.mu.Unlock()
	ends := map[string]linkPosition{}
	for l := range b.own {
		if sequence := l.owed(); sequence != 0 {
			ends[l.node] = linkPosition{l.start, sequence}
		}
	}
	return ends
}
