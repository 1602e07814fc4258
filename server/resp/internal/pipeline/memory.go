package pipeline

import (
	"errors"
	"time"

	"github.com/ringraft/ringraft/internal/memory/budget"
	"github.com/ringraft/ringraft/internal/memory/claim"
	"github.com/ringraft/ringraft/server/resp/internal/command"
	"github.com/ringraft/ringraft/server/resp/internal/exec"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
)

// A unit learns how much memory it needs only when it runs. If that is not free, the unit drops what it has computed, waits its turn, and
// runs again. So it holds no keys while it waits, and the wait is no part of its time limit. See package budget.

// leastExtra is how many bytes a unit reserves beyond its need, since its next run may differ a little.
const leastExtra = 2 * budget.Allowance

// withMemory repeats an attempt until it has had enough memory. An attempt that lacks some has no effect, and returns its need.
func (p *Pipeline) withMemory(attempt func() exec.Need) error {
	account := p.session.Account
	outer := account.SetPurpose(budget.Computing)
	defer account.SetPurpose(outer)
	need := attempt()
	if need.Bytes == 0 {
		return nil
	}
	deadline := time.Now().Add(budget.MaxWait)
	extra := int64(leastExtra)
	for need.Bytes > 0 && time.Now().Before(deadline) {
		if err := p.awaitGrowth(need, extra); err != nil {
			return err
		}
		before := need.Bytes
		need = attempt()
		if need.Bytes > before { // it has come further
			deadline = time.Now().Add(budget.MaxWait)
		}
		extra = need.Bytes / 2 // it grows step by step, and must not run again for each
	}
	if need.Bytes > 0 {
		return &budget.Shortage{Wanted: need.Bytes}
	}
	return nil
}

// awaitGrowth waits until the account may hold the needed bytes, and up to so many extra ones. Those are a guess, so only a small part of
// them may cost keys.
func (p *Pipeline) awaitGrowth(need exec.Need, extra int64) (err error) {
	if need.Complete {
		account := p.session.Account
		p.Block(func() {
			err = account.AwaitEvicting(int(need.Bytes+leastExtra-account.Held()), need.Evictable, claimOf(p.running))
		})
		return err
	}
	err = p.awaitUpTo(budget.Computing, need.Bytes, extra)
	if need.Evictable == 0 || !budget.IsFinal(err) {
		return err
	}
	return p.awaitUpTo(budget.Changing, need.Bytes, extra/4)
}

// awaitUpTo takes fewer extra bytes if the node can never have them all.
func (p *Pipeline) awaitUpTo(purpose budget.Purpose, needed, extra int64) error {
	account := p.session.Account
	describe := claimOf(p.running)
	err := p.awaitMemory(purpose, int(needed+extra-account.Held()), describe)
	shortage, refused := errors.AsType[*budget.Shortage](err)
	if refused && shortage.Final && shortage.Refusal == nil && shortage.Wanted-shortage.Limit < extra {
		left := extra - (shortage.Wanted - shortage.Limit)
		err = p.awaitMemory(purpose, int(needed+left/2-account.Held()), describe)
	}
	return err
}

// claimOf returns a function that describes a unit, which may be nil.
func claimOf(u *unit) func() claim.Claim {
	if u == nil {
		return nil
	}
	return func() claim.Claim {
		estimate := command.Estimate{Measure: wire.Measure}
		for q := range u.commands {
			estimate.Add(*q)
		}
		described := estimate.Claim()
		described.Uncertain = described.Uncertain || u.transaction != nil && u.transaction.Watches()
		return described
	}
}

func (p *Pipeline) awaitMemory(purpose budget.Purpose, n int, describe func() claim.Claim) (err error) {
	p.Block(func() { err = p.session.Account.AwaitAs(purpose, n, describe) })
	return err
}
