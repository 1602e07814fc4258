package transport

import (
	"sync"

	"github.com/ringraft/ringraft/internal/memory/budget"
	"github.com/ringraft/ringraft/internal/memory/claim"
	"github.com/ringraft/ringraft/internal/memory/commitmemory"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/opcodec"
	"github.com/ringraft/ringraft/internal/op/txnop"
)

// reserveTransaction charges what a large transaction takes beside its frame, and returns how many bytes that is. For other requests it
// only checks the quotas of a long one.
func (c *serverConn) reserveTransaction(o op.Op, frame int) (held int, err error) {
	txn, _ := o.(txnop.Txn)
	if frame <= budget.LongValue && !commitmemory.HasManyKeys(txn) {
		return 0, nil
	}
	describe := sync.OnceValue(func() claim.Claim { return opcodec.ClaimOf(o, c.user) })
	c.writer.Signal() // earlier answers must not wait too
	held, err = commitmemory.Reserve(c.account, txn, frame > op.MaxMessage, describe)
	if err == nil && frame > budget.LongValue {
		err = c.account.Admit(describe())
	}
	if err != nil {
		return 0, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.hold(held)
	c.account.Keep()
	return held, nil
}
