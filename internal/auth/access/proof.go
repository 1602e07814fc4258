package access

import (
	"errors"
	"fmt"
)

// The reasons why a [Proof] no longer holds. They are only for somebody who has known the password.
var (
	ErrRemoved  = errors.New("was removed")
	ErrDisabled = errors.New("is disabled")
	ErrRevoked  = errors.New("no longer has this password")
)

// Proof is a past login. It has the stored hash of the password, and not the password. [Directory.Prove] makes it.
type Proof struct {
	user   *User
	secret Secret
}

// User returns who has logged in.
func (p Proof) User() *User { return p.user }

// Verify returns nil if the same login would succeed now, as the same user. Otherwise the error is ErrRemoved, ErrDisabled, ErrRevoked or
// ErrProtected.
func (d *Directory) Verify(p Proof, from Origin) error {
	name := p.user.name
	d.mu.Lock()
	account, _ := d.findLocked(name)
	d.mu.Unlock()
	var reason error
	switch {
	case p.user.Removed():
		reason = ErrRemoved
	case account.Off:
		reason = ErrDisabled
	case !account.takes(p.secret):
		reason = ErrRevoked
	case d.barsLogin(from, name):
		return ErrProtected
	default:
		return nil
	}
	return fmt.Errorf("the user %s %w", name, reason)
}
