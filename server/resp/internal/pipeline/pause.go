package pipeline

import (
	"github.com/ringraft/ringraft/server/resp/internal/command"
	"github.com/ringraft/ringraft/server/resp/internal/pause"
)

// CLIENT PAUSE holds a batch before its next step. A step may take any later unit along, so one paused unit holds them all.

// Paused reports whether the pending units must wait. Without a pause, it costs one atomic load.
func (p *Pipeline) Paused() bool {
	mode := p.front.Pause.Mode()
	return mode != pause.None && p.batch.waitsFor(mode)
}

func (b *batch) waitsFor(mode pause.Mode) bool {
	units := b.pending()
	for i := range units {
		if units[i].done {
			continue
		}
		if mode == pause.All && !PassesPause(units[i].Request) {
			return true
		}
		for q := range units[i].commands {
			if mayChangeData(q) {
				return true
			}
		}
	}
	return false
}

// PassesPause reports whether a command runs although all clients are paused. An operator must be able to log in and end the pause.
func PassesPause(q command.Request) bool {
	return q.Has(command.NoAuth) || q.Is(command.EndsPause)
}

func mayChangeData(q *command.Request) bool {
	return !q.Has(command.ReadOnly) && (q.Has(command.Script|command.MayReplicate) || q.In("write"))
}

// awaitPause gives up the batch's place among the node's writes, so that a pause does not look like overload.
func (p *Pipeline) awaitPause() {
	p.batch.releaseTicket()
	p.Block(p.client.AwaitPause)
}
