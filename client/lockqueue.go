package client

import (
	"context"
	"errors"
	"time"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/lockop"
)

// queued is a place in the queue for a lock.
type queued struct {
	client  *Client
	name    string
	token   uint64
	lease   time.Duration // of the lock
	ttl     time.Duration // of the place
	renewed time.Time     // when the last renewal was sent
	until   time.Time     // when the caller gives up; zero: never
	ended   bool          // the place is gone
	early   int           // how often it looked in vain because the holder's lease seemed to have ended
}

// wait waits for the lock. It leaves the queue if it fails.
func (q *queued) wait(ctx context.Context) (Grant, error) {
	for try := 0; ; {
		g, err := q.look(ctx)
		switch {
		case err == nil && g.Token != 0:
			return g, nil
		case err == nil:
			try = 0
		case q.ended:
			return Grant{}, err
		case ctx.Err() != nil, !errors.Is(err, ErrUnavailable) && !errors.Is(err, ErrUnknownOutcome), time.Since(q.renewed) > q.ttl+silence,
			q.client.caller.Pause(ctx, try) != nil:
			q.leave()
			return Grant{}, err
		default:
			try++
		}
		if !q.until.IsZero() && time.Now().After(q.until) {
			q.leave()
			return Grant{}, q.client.busyOne(ctx, q.name)
		}
	}
}

// look waits a while for the lock, and renews the place if necessary. The grant has no token if there is none yet.
func (q *queued) look(ctx context.Context) (Grant, error) {
	patience := time.Until(q.renewed.Add(q.ttl / 3))
	if !q.until.IsZero() {
		patience = min(patience, time.Until(q.until))
	}
	place := lockop.Place{Name: []byte(q.name), Token: q.token, Wait: min(patience.Milliseconds(), op.MaxWait)}
	if place.Wait > 0 {
		sent := time.Now()
		res, err := q.client.do(ctx, place, Session)
		switch {
		case err != nil:
			return Grant{}, err
		case !res.Found:
			return Grant{}, q.gone()
		case res.Number == 0:
			if g := grant(q.token, sent, duration(res.TTL)); time.Until(g.Until) > q.lease/2 {
				return g, nil
			}
		case patience > 0 && time.Until(q.renewed.Add(q.ttl/3)) > 0 && res.TTL != 1:
			q.early = 0
			return Grant{}, nil // the holder has renewed its lease
		}
	}
	sent := time.Now()
	res, err := q.client.do(ctx, lockop.Renew{Name: []byte(q.name), Token: q.token}, Local)
	switch {
	case err != nil:
		return Grant{}, err
	case res.Unmet:
		return Grant{}, q.gone()
	}
	q.renewed = sent
	if res.Found {
		return grant(q.token, sent, q.lease), nil
	}
	// By the clock of the node that was asked, the holder's lease may have ended before it does.
	q.early++
	return Grant{}, q.client.caller.Pause(ctx, q.early)
}

// gone is the error if the place has ended: this client could not renew it in time.
func (q *queued) gone() error {
	q.ended = true
	return op.Unavailable("the place in the queue for the lock %.64q has ended", q.name)
}

const (
	// leaveTime is how long to try to give back what was held.
	leaveTime = 2 * time.Second
	// quitTime is how long a caller who has given up waits until its place is given back.
	quitTime = leaveTime / 4
)

// leave gives the place back, and the lock if it was granted meanwhile.
func (q *queued) leave() {
	ctx, cancel := context.WithTimeout(context.Background(), quitTime)
	defer cancel()
	_, _ = q.client.do(ctx, lockop.Release{Name: []byte(q.name), Token: q.token}, Local) // else its lease ends
}
