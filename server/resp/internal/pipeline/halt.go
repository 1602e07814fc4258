package pipeline

import (
	"strings"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
)

// In Redis, an outage breaks the connection, so a pipeline always leaves a prefix of its writes. Here, a command can fail while the
// connection stays open. The pipeline then halts: it refuses all further writes, until the connection finds that the client could see the
// failure. A failed read halts it too, because some clients repeat a whole pipeline if its first reply asks for that.

const errHalted = wire.Error("TRYAGAIN an earlier command of this pipeline has failed; nothing happened")

// halt is the state of a pipeline after such a failure. The zero value refuses nothing.
type halt struct {
	reason  wire.Error
	atInput bool // the first failure came before the pipeline, such as that of a user's rate limit
	dropped bool // a start, an outage or overload has dropped a write
}

// halts reports whether an error is one of the node or the cluster, so that the next command might not get it.
func halts(err error) bool { return wire.IsOutage(err) || isLoading(err) }

func isLoading(err error) bool { return strings.HasPrefix(err.Error(), "LOADING ") }

// noteFailure halts the pipeline behind a unit that has failed because of the state of the cluster.
func (h *halt) noteFailure(u *unit, cause error) {
	h.begin(cause, u.kind)
	if !h.atInput && u.effects()&mayWrite != 0 {
		h.dropped = true
	}
}

func (h *halt) begin(cause error, failed kind) {
	if h.reason != "" {
		return
	}
	h.atInput = failed == local && !isLoading(cause)
	h.reason = errHalted
	if wire.IsTemporary(cause) || isLoading(cause) {
		h.reason = wire.Error(cause.Error())
	}
}

// refuses reports whether a unit must not run. Behind a dropped write, each read of the latest state would wait for its own timeout.
func (h *halt) refuses(u *unit, level op.Level) bool {
	switch {
	case h.reason == "":
		return false
	case u.kind == write, u.effects()&mayWrite != 0:
		return true
	}
	return h.dropped && u.kind == read && (level == op.Fresh || level == op.Linearizable)
}

// Halted reports whether the pipeline refuses writes until Resume.
func (p *Pipeline) Halted() bool { return p.halt.reason != "" || len(p.groupHalts) > 0 }

// DroppedWrite reports whether the pipeline has halted behind a write that an outage or overload has dropped.
func (p *Pipeline) DroppedWrite() bool { return p.halt.dropped }

// Resume ends a halt. After DroppedWrite, the client must have been able to see all replies before it sent the next command.
func (p *Pipeline) Resume() {
	p.halt = halt{}
	p.groupHalts = nil
}
