package login

import (
	"context"
	"net/netip"
	"sync"
	"time"

	"github.com/ringraft/ringraft/internal/sys/tasks"
)

const (
	freeGuesses   = 100
	guessInterval = 100 * time.Millisecond // between later ones
	maxAllowances = 16
	maxGuessWait  = 10 * time.Second
)

// turn is a lock whose waiters are served in order.
type turn chan struct{}

func newTurn() turn { return make(turn, 1) }

// acquire returns ErrBusy after a timeout, or when ctx ends.
func (t turn) acquire(ctx context.Context, timeout time.Duration) error {
	select {
	case t <- struct{}{}:
		return nil
	default:
	}
	select {
	case t <- struct{}{}:
		return nil
	case <-time.After(timeout):
	case <-ctx.Done():
	}
	return ErrBusy
}

func (t turn) release() { <-t }

// throttle bounds the guesses at one user's passwords. The zero value has seen none.
type throttle struct {
	mu         sync.Mutex
	allowances []*allowance
}

// allowance counts the guesses of one host.
type allowance struct {
	host   netip.Addr // under throttle.mu
	logins int        // in progress; under throttle.mu

	turn     turn
	refilled time.Time // when all free guesses are back; changed only with the turn
}

// admit waits until the client at an address may guess. Then it calls attempt, and counts a guess if that was one.
func (t *throttle) admit(ctx context.Context, address string, attempt func() (isGuess bool)) error {
	a := t.join(hostOf(address))
	defer t.leave(a)
	if err := a.turn.acquire(ctx, maxGuessWait); err != nil {
		return err
	}
	defer a.turn.release()
	wait := time.Until(a.refilled) - (freeGuesses-1)*guessInterval
	if wait > 0 {
		waited := tasks.Pause(ctx, wait)
		if !waited {
			return ErrBusy
		}
	}
	isGuess := attempt()
	if isGuess {
		a.refilled = time.Now().Add(max(time.Until(a.refilled), 0) + guessInterval)
	}
	return nil
}

func (t *throttle) join(host netip.Addr) *allowance {
	t.mu.Lock()
	defer t.mu.Unlock()
	a := t.allowanceLocked(host)
	a.logins++
	return a
}

func (t *throttle) leave(a *allowance) {
	t.mu.Lock()
	defer t.mu.Unlock()
	a.logins--
}

// allowanceLocked returns the host's own allowance, or an unused one, or else the last.
func (t *throttle) allowanceLocked(host netip.Addr) *allowance {
	for _, a := range t.allowances {
		if a.host == host {
			return a
		}
	}
	for _, a := range t.allowances {
		if a.logins == 0 && time.Until(a.refilled) <= 0 {
			a.host = host
			return a
		}
	}
	if len(t.allowances) < maxAllowances {
		t.allowances = append(t.allowances, &allowance{host: host, turn: newTurn(), refilled: time.Now()})
	}
	return t.allowances[len(t.allowances)-1]
}

// hostOf returns the zero Addr for all addresses without an IP, such as a Unix socket.
func hostOf(address string) netip.Addr {
	parsed, _ := netip.ParseAddrPort(address)
	return parsed.Addr().Unmap()
}
