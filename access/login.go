package access

import (
	"crypto/sha256"
	"errors"
	"slices"
	"sync/atomic"
	"time"
)

// A password costs a slow hash, and a node computes one at a time. That limits guessing. Crowds of clients still get in, for example
// after a failover: logins with the same name and password share one check, and the node remembers a check that has succeeded.

const (
	// patience is how long a login waits while others try wrong passwords.
	patience = 2 * time.Second
	// maxLoginWait is how long it waits while others log in with right ones.
	maxLoginWait = time.Minute
	// guessPause is how long no slow hash is computed after a wrong password. So guesses get a quarter of a processor at most.
	guessPause = 60 * time.Millisecond
)

var (
	// ErrLogin is the answer to a wrong name or secret. It does not say which of them is wrong.
	ErrLogin = errors.New("wrong name or secret, or the user is disabled")
	// ErrBusy means that too many try passwords. Secrets that the cluster has made are not concerned.
	ErrBusy = errors.New("too many logins with passwords at once; try again")
)

// credentials are a name and the fast hash of a secret.
type credentials struct {
	name   string
	secret [sha256.Size]byte
}

// check compares credentials with the secrets that their account had when the check began.
type check struct {
	account Account
	done    chan struct{} // closed once the fields below are set
	matched Secret
	err     error
}

// Login returns the user with a name and a secret. It takes as long if there is no such user.
func (d *Directory) Login(name, secret string) (*User, error) {
	key := credentials{name, sha256.Sum256([]byte(secret))}
	c, isNew := d.checkOf(key)
	if isNew {
		c.matched, c.err = d.hasher.match(c.account, secret)
		close(c.done)
	}
	<-c.done

	d.mu.Lock()
	defer d.mu.Unlock()
	if (c.err != nil || c.account.NoPass) && d.checks[key] == c {
		delete(d.checks, key)
	}
	if c.err != nil {
		return nil, c.err
	}
	account, _ := d.findLocked(name) // it may have changed during the check
	if account.Off || !account.NoPass && !slices.ContainsFunc(account.Secrets, c.matched.equals) {
		return nil, ErrLogin
	}
	return d.userLocked(name), nil
}

// checkOf returns the check of some credentials. The caller must carry out a new one.
func (d *Directory) checkOf(key credentials) (c *check, isNew bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if known := d.checks[key]; known != nil {
		return known, false
	}
	account, _ := d.findLocked(key.name)
	c = &check{account: account, done: make(chan struct{})}
	d.checks[key] = c
	return c, true
}

// dropOutdatedChecksLocked forgets the checks of accounts whose secrets have changed.
func (d *Directory) dropOutdatedChecksLocked() {
	for key, c := range d.checks {
		account, _ := d.findLocked(key.name)
		if account.NoPass != c.account.NoPass || !slices.EqualFunc(account.Secrets, c.account.Secrets, Secret.equals) {
			delete(d.checks, key)
		}
	}
}

// hasher computes slow hashes, one after the other.
type hasher struct {
	busy      chan struct{} // holds a token during a hash, and during the pause after a wrong password
	successes atomic.Uint64
}

// match returns the secret of the account that was kept of text. The error is ErrLogin or ErrBusy.
func (h *hasher) match(a Account, text string) (Secret, error) {
	switch {
	case a.NoPass:
		return Secret{}, nil
	case len(text) > MaxPassword:
		return Secret{}, ErrLogin
	case made(text):
		return findSecret(slices.DeleteFunc(slices.Clone(a.Secrets), Secret.salted), text)
	}
	if err := h.acquire(); err != nil {
		return Secret{}, err
	}
	if !slices.ContainsFunc(a.Secrets, Secret.salted) {
		slowHash(text, make([]byte, saltBytes)) // so the time does not tell whether there is such a user
	}
	matched, err := findSecret(a.Secrets, text)
	if err != nil {
		time.AfterFunc(guessPause, h.release)
		return Secret{}, err
	}
	h.successes.Add(1)
	h.release()
	return matched, nil
}

func (h *hasher) acquire() error {
	for range maxLoginWait / patience {
		before := h.successes.Load()
		select {
		case h.busy <- struct{}{}:
			return nil
		case <-time.After(patience):
		}
		if h.successes.Load() == before {
			break
		}
	}
	return ErrBusy
}

func (h *hasher) release() { <-h.busy }

// findSecret tries the newest secret first, since that one stays valid longest.
func findSecret(secrets []Secret, text string) (Secret, error) {
	for _, s := range slices.Backward(secrets) {
		if s.is(text) {
			return s, nil
		}
	}
	return Secret{}, ErrLogin
}
