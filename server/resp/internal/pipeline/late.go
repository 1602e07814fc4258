package pipeline

import (
	"github.com/ringraft/ringraft/internal/net/origin"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
)

// This file connects the pipeline to package origin, which refuses late writes.

// Check makes a call the origin of its operations.
func (c *call) Check(a origin.Attempt) origin.Verdict { return origin.Check(c.pipeline.origin, a) }

// Check returns the strictest verdict of the calls.
func (m *mergedCall) Check(a origin.Attempt) (strictest origin.Verdict) {
	for _, c := range m.calls {
		strictest = max(strictest, c.Check(a))
	}
	return strictest
}

// answerAsFormerMaster does what Redis would, if a unit was refused because this node was deposed. A cluster client gets MOVED, and any other
// one a closed connection.
func (p *Pipeline) answerAsFormerMaster(u *unit) {
	err := wire.FailureOf(u.reply)
	if err == nil || err != wire.ErrorOf(origin.Deposed.Err()) {
		return
	}
	if !p.session.ClusterPort {
		p.replies.Seal()
		return
	}
	keys := u.appendKeys(nil)
	if len(keys) > 0 {
		u.failWith(p.client.Redirect(keys[0]))
	}
}
