package caller

import (
	"context"
	"errors"
	"time"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/txnop"
	"github.com/ringraft/ringraft/internal/sys/tasks"
)

// This file tells a broken path from a slow node. A path that drops packets gives no error, so a pool probes its node with greetings.
//
//  1. An attempt gets no answer in time. The node is suspected, and is probed at once.
//  2. No answer of any kind comes soon after that. The node is silent: calls skip it, and take a detour (detour.go).
//  3. A probe gets no answer within DialTimeout. Its connection is retired, and the pool dials again.
//
// Any answer ends the suspicion. No call waits for these probes. See docs/decisions/0012-sessions.md.

const (
	// probeEvery is how often to probe a connection while calls wait for it, or its node is suspected.
	probeEvery = time.Second
	// A suspected node is silent after AttemptTimeout divided by probeShare. A node answers a greeting without its disk or its peers.
	probeShare = 5
	// longRequest is the size in bytes from which a request can hold up a probe on a narrow link.
	longRequest = 256 << 10
)

// suspect probes the node. It counts as silent unless it answers within grace.
func (p *pool) suspect(grace time.Duration) {
	isNew := p.silentFrom.CompareAndSwap(nil, new(time.Now().Add(grace)))
	if isNew {
		p.probeNow.Send()
	}
}

// trust notes that the node has answered. It writes no shared memory while all is well.
func (p *pool) trust() {
	if p.silentFrom.Load() != nil {
		p.silentFrom.Store(nil)
	}
}

func (p *pool) isSilent() bool {
	from := p.silentFrom.Load()
	return from != nil && !time.Now().Before(*from)
}

// keep probes c until it breaks or the pool closes. If the node does not answer, c gets no further calls, and is closed when its calls have
// ended. To close it at once would make their outcomes unknown, although the node may only be slow. giveUp ends the calls that need no
// answer from this node.
func (p *pool) keep(c Conn, giveUp context.CancelFunc) {
	defer giveUp()
	defer c.Close()
	defer p.remove(c)
	tick := time.NewTicker(probeEvery)
	defer tick.Stop()
	for p.awaitTick(c, tick, p.probeNow) {
		if c.Pending() == 0 && p.silentFrom.Load() == nil {
			continue
		}
		err := p.all.probe(p.ctx, c)
		if err != nil {
			p.retire(c, err)
			giveUp()
			break
		}
		p.trust()
	}
	for p.awaitTick(c, tick, nil) {
		if c.Awaited() == 0 {
			return
		}
	}
}

// awaitTick waits for the ticker or a signal. It returns false if c or the pool has ended.
func (p *pool) awaitTick(c Conn, tick *time.Ticker, early <-chan struct{}) bool {
	select {
	case <-c.Done():
		return false
	case <-p.ctx.Done():
		return false
	case <-tick.C:
	case <-early:
	}
	return true
}

// retire removes a connection whose probe has failed. The node's other connections probably share its path.
func (p *pool) retire(c Conn, err error) {
	p.remove(c)
	p.suspect(0)
	p.fail(err)
}

// sendWhileAnswering sends a request whose attempt has no short time limit: a read that waits, or a transaction over several groups. It
// gives up when the connection is retired. The read then waits at another node, and the transaction asks one for its outcome.
func (p *pool) sendWhileAnswering(ctx context.Context, until time.Time, conn Conn, a *call) (op.Result, error) {
	p.mu.Lock()
	answering := p.answering[conn]
	p.mu.Unlock()
	if answering == nil {
		return op.Result{}, op.Unavailable("the connection to node %s has ended", p.id)
	}
	earliest := a.sent
	if !a.readOnly && txnop.WriteSize(a.req.Op) >= longRequest {
		earliest = a.sent.Add(until.Sub(a.sent) / 2)
	}
	attempt, cancel := context.WithCancel(ctx)
	defer cancel()
	stop := context.AfterFunc(answering, func() {
		tasks.Pause(attempt, time.Until(earliest))
		cancel()
	})
	defer stop()
	res, err := conn.DoUntil(attempt, until, &a.req)
	if !errors.Is(err, context.Canceled) || ctx.Err() != nil {
		return res, err
	}
	if !a.readOnly {
		_ = conn.Close() // so the transaction cannot arrive after its abort is forgotten
	}
	return res, errSilent(p.id, err)
}

// sendAfterProbe sends a change of the cluster. That has no session, so its outcome would stay unknown if the path had broken before.
func (p *pool) sendAfterProbe(ctx context.Context, until time.Time, conn Conn, a *call) (op.Result, error) {
	limited, cancel := context.WithDeadline(ctx, until)
	defer cancel()
	err := p.all.probe(limited, conn)
	if err != nil {
		p.suspect(0)
		return op.Result{}, err
	}
	return conn.DoUntil(ctx, until, &a.req)
}
