package client

import (
	"context"
	"errors"
	"iter"
	"slices"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/lockop"
)

// Campaign waits until candidate leads an election, and returns its term of office. The token of a term is higher
// than those of all earlier terms. Unlock resigns. An election is a lock, and the candidate is its owner.
func (c *Client) Campaign(ctx context.Context, election, candidate string, opts ...LockOption) (*Lock, error) {
	for {
		l, err := c.Lock(ctx, election, append(slices.Clip(opts), LockOwner(candidate))...)
		if refused, ok := errors.AsType[*op.Error](err); !ok || !refused.Is(op.ErrConflict) || refused.Field != "owner" {
			return l, err
		}
		// The candidate led before it was started again. That term ends by itself.
		last, err := c.Holder(ctx, election)
		if err == nil {
			_, err = c.holder(ctx, lockop.Holder{Name: []byte(election), Known: last.Token, Wait: op.MaxWait}, Local)
		}
		if err != nil {
			return nil, err
		}
	}
}

// Leaders ranges over the leaders of an election: the present one, then each new one. While nobody leads, the Token is
// 0. A short term may be left out. An error is the last element.
func (c *Client) Leaders(ctx context.Context, election string) iter.Seq2[Holder, error] {
	return func(yield func(Holder, error) bool) {
		now, err := c.Holder(ctx, election)
		for err == nil && yield(now, nil) {
			for known := now.Token; now.Token == known && err == nil; {
				now, err = c.holder(ctx, lockop.Holder{Name: []byte(election), Known: known, Wait: op.MaxWait}, Session)
			}
		}
		if err != nil {
			yield(Holder{}, err)
		}
	}
}
