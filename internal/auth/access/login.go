package access

import (
	"context"

	"github.com/ringraft/ringraft/internal/auth/login"
)

// See docs/decisions/0113-logins.md.

var (
	// ErrLogin is the answer to a wrong name or secret. It does not say which of them is wrong.
	ErrLogin = login.ErrWrong
	// ErrBusy means that too many try passwords. Secrets that the cluster has made are not concerned.
	ErrBusy = login.ErrBusy
)

// LoginFrom returns the user with a name and a secret. It waits if there were many guesses at that user from the host of address, the
// client's HOST:PORT. The error is ErrLogin or ErrBusy.
func (d *Directory) LoginFrom(ctx context.Context, address, name, secret string) (*User, error) {
	proof, err := d.prove(ctx, address, name, secret)
	return proof.user, err
}

func (d *Directory) prove(ctx context.Context, address, name, secret string) (Proof, error) {
	inTime := d.awaitCurrent(ctx)
	if !inTime {
		return Proof{}, ErrBusy
	}
	matched, err := d.match(ctx, address, name, secret)
	if err != nil {
		return Proof{}, err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	account, _ := d.findLocked(name) // it may have changed meanwhile
	if account.Off || !account.takes(Secret(matched)) {
		return Proof{}, ErrLogin
	}
	d.stale.noteLogin(name, Secret(matched))
	return Proof{d.userLocked(name), Secret(matched)}, nil
}

// match returns the zero Secret for a user who needs none.
func (d *Directory) match(ctx context.Context, address, name, secret string) (login.Secret, error) {
	keyring, noPass := d.keyringOf(name)
	switch {
	case noPass:
		return login.Secret{}, nil
	case keyring == nil || len(secret) > MaxPassword:
		return login.Secret{}, ErrLogin
	case made(secret):
		return keyring.CheckGenerated(secret)
	}
	return keyring.Check(ctx, address, secret)
}

// keyringOf returns nil for an unknown or disabled user.
func (d *Directory) keyringOf(name string) (keyring *login.Keyring, noPass bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	account, found := d.findLocked(name)
	if !found || account.Off {
		return nil, false
	}
	if d.keyrings[name] == nil {
		var secrets []login.Secret
		for _, s := range account.Secrets {
			secrets = append(secrets, login.Secret(s))
		}
		d.keyrings[name] = login.NewKeyring(secrets, d.verifiers)
	}
	return d.keyrings[name], account.NoPass
}

// Verifiers returns the fast hashes of the users' passwords. Only the node has a use for them.
func (d *Directory) Verifiers() *login.Verifiers { return d.verifiers }
