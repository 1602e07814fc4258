package login

import (
	"context"
	"errors"
	"hash/maphash"
	"slices"
	"sync"
	"time"
)

const (
	// maxAttempts is how many passwords a keyring remembers that were not right.
	maxAttempts = 100
	// maxHashWait is how long a login waits for the slow hashes of its own user, and then for those of others.
	maxHashWait = 30 * time.Second
)

// These are access.ErrLogin and access.ErrBusy.
var (
	ErrWrong = errors.New("wrong name or secret, or the user is disabled")
	ErrBusy  = errors.New("too many logins with passwords at once; try again")
)

// Keyring checks the logins of one user, until its secrets change. Any goroutine may use it.
type Keyring struct {
	secrets   []Secret
	verifiers *Verifiers
	seed      maphash.Seed
	throttle  throttle
	hashing   turn // so a user has one login in the node's queue for slow hashes

	mu       sync.Mutex
	attempts []attempt // the oldest first
}

// attempt is a password that was counted as a guess.
type attempt struct {
	id    uint64
	wrong bool // otherwise it awaits the slow hash
}

// errUndecided means that only the slow hash can tell.
var errUndecided = errors.New("a verifier is missing")

// NewKeyring takes the secrets of a user, the newest last.
func NewKeyring(secrets []Secret, verifiers *Verifiers) *Keyring {
	return &Keyring{secrets: secrets, verifiers: verifiers, seed: maphash.MakeSeed(), hashing: newTurn()}
}

// CheckGenerated is Check for a text that nobody can guess. It never waits.
func (k *Keyring) CheckGenerated(text string) (Secret, error) {
	matched, err := k.matchQuickly(text)
	if err != nil {
		return Secret{}, ErrWrong
	}
	return matched, nil
}

// Check returns the secret that was made of a password. address is the client's HOST:PORT. The error is ErrWrong or ErrBusy.
func (k *Keyring) Check(ctx context.Context, address, password string) (Secret, error) {
	id := maphash.String(k.seed, password)
	earlier, counted := k.findAttempt(id)
	if earlier.wrong {
		return Secret{}, ErrWrong
	}
	matched, verdict := k.matchQuickly(password)
	if !counted {
		err := k.throttle.admit(ctx, address, func() bool { return k.record(id, verdict) })
		if err != nil {
			return Secret{}, err
		}
	}
	if verdict == errUndecided {
		return k.checkSlowly(ctx, id, password)
	}
	return matched, verdict
}

func (k *Keyring) matchQuickly(password string) (Secret, error) {
	verdict := ErrWrong
	for _, s := range slices.Backward(k.secrets) {
		matches, known := k.verifiers.matchesQuickly(s, password)
		if matches {
			return s, nil
		}
		if !known {
			verdict = errUndecided
		}
	}
	return Secret{}, verdict
}

// checkSlowly first looks whether a login in front of it had the same password.
func (k *Keyring) checkSlowly(ctx context.Context, id uint64, password string) (Secret, error) {
	if err := k.hashing.acquire(ctx, maxHashWait); err != nil {
		return Secret{}, err
	}
	defer k.hashing.release()
	if earlier, _ := k.findAttempt(id); earlier.wrong {
		return Secret{}, ErrWrong
	}
	matched, verdict := k.matchQuickly(password)
	if verdict == errUndecided {
		matched, verdict = k.matchSlowly(ctx, password)
	}
	k.record(id, verdict)
	return matched, verdict
}

func (k *Keyring) matchSlowly(ctx context.Context, password string) (Secret, error) {
	if err := k.verifiers.hashing.acquire(ctx, maxHashWait); err != nil {
		return Secret{}, err
	}
	defer k.verifiers.hashing.release()
	for _, s := range slices.Backward(k.secrets) {
		if k.verifiers.Matches(s, password) {
			return s, nil
		}
	}
	return Secret{}, ErrWrong
}

func (k *Keyring) findAttempt(id uint64) (found attempt, ok bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if i := k.indexLocked(id); i >= 0 {
		return k.attempts[i], true
	}
	return attempt{}, false
}

func (k *Keyring) indexLocked(id uint64) int {
	return slices.IndexFunc(k.attempts, func(a attempt) bool { return a.id == id })
}

// record remembers the verdict on a password, and reports whether that is a new guess. A right one is forgotten, so that it cannot pass
// the throttle as one that was counted.
func (k *Keyring) record(id uint64, verdict error) (isGuess bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	i := k.indexLocked(id)
	switch {
	case i >= 0 && verdict == nil:
		k.attempts = slices.Delete(k.attempts, i, i+1)
	case i >= 0 && verdict == ErrWrong:
		k.attempts[i].wrong = true
	case i < 0 && verdict != nil:
		surplus := max(0, len(k.attempts)+1-maxAttempts)
		k.attempts = append(k.attempts[surplus:], attempt{id, verdict == ErrWrong})
		return true
	}
	return false
}
