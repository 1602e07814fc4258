package access

import (
	"context"
	"errors"
)

// This file decides who gets in. Every port asks [Directory.Admit] for each connection, so the answer follows the present users.
// See docs/decisions/0125-safe-defaults.md.

// defaultUser is the user of Redis clients that name none.
const defaultUser = "default"

// ErrProtected refuses another machine at a cluster that has no password.
var ErrProtected = errors.New("protected mode: the cluster has no password, so it serves other machines only with a user's certificate; " +
	"start the nodes with --requirepass, or allow everybody with --protected-mode no")

// Origin is what a connection shows without a login. The zero value is another machine without a certificate.
type Origin struct {
	Address   string // HOST:PORT
	Local     bool   // it comes by loopback, by a Unix socket, or from this process
	Certified bool   // it has a certificate of a CA that the port trusts
	User      string // the name in that certificate, or ""
}

// Rules are a node's part in the rights of its clients. The zero value is the strictest.
type Rules struct {
	// Unprotected lets other machines in wherever this one needs no password.
	Unprotected bool
	// Refused is told of each request that gets ErrProtected. It may be nil.
	Refused func(Origin)
	// Equivalent returns what rules for Redis commands allow by the other protocols. nil allows nothing.
	Equivalent func(commands []string) Equivalent
}

// SetRules must be called before the first client connects.
func (d *Directory) SetRules(rules Rules) { d.rules = rules }

// NeedsPassword reports whether a cluster with these users asks each client for a secret or a certificate.
func NeedsPassword(accounts []Account) bool {
	account := Find(accounts, defaultUser)
	return len(accounts) > 0 && (account.Off || !account.NoPass)
}

// Visitor returns the user with which a connection begins.
func (d *Directory) Visitor(from Origin) *User {
	if from.Local || from.Certified || d.rules.Unprotected {
		return d.anybody
	}
	return d.stranger
}

// Admit returns the user of a connection's next request. u is its user so far. origin is only called while nobody has logged in.
func (d *Directory) Admit(u *User, origin func() Origin) *User {
	if u.name != "" || u.MayAll() {
		return u
	}
	from := origin()
	u = d.Visitor(from)
	if u.Barred() && d.rules.Refused != nil {
		d.rules.Refused(from)
	}
	return d.Recognized(u, func() string { return from.User })
}

// AdmitRedis is Admit for a Redis client. That is the user default without a login, if this user needs no password.
func (d *Directory) AdmitRedis(u *User, origin func() Origin) *User {
	u = d.Admit(u, origin)
	if u == d.anybody && !u.MayAll() {
		return d.WithoutSecret(defaultUser)
	}
	return u
}

// LogIn is LoginFrom for a client. The error is ErrProtected if the login would let another machine in without a password.
func (d *Directory) LogIn(ctx context.Context, from Origin, name, secret string) (*User, error) {
	proof, err := d.Prove(ctx, from, name, secret)
	return proof.user, err
}

// Prove is LogIn for a client that uses its login again, without the password.
func (d *Directory) Prove(ctx context.Context, from Origin, name, secret string) (Proof, error) {
	if d.barsLogin(from, name) {
		return Proof{}, ErrProtected
	}
	proof, err := d.prove(ctx, from.Address, name, secret)
	if d.barsLogin(from, name) { // the login may have waited for newer users
		return Proof{}, ErrProtected
	}
	return proof, err
}

func (d *Directory) barsLogin(from Origin, name string) bool {
	return d.Visitor(from).Barred() && (name == defaultUser || d.anybody.MayAll())
}

// AdmitsNode reports whether a node may join, and so get all data. In a cluster with a password it needs a certificate, or the password of
// an administrator. The error is ErrProtected, ErrLogin or ErrBusy.
func (d *Directory) AdmitsNode(ctx context.Context, from Origin, password string) error {
	d.mu.Lock()
	accounts := d.accounts
	d.mu.Unlock()
	if from.Certified || d.Visitor(from).MayAll() {
		return nil
	}
	refusal := ErrProtected
	for _, account := range accounts {
		hasAllRights := account.Administers() || account.Name == defaultUser && account.May&Admin != 0
		if !hasAllRights {
			continue
		}
		_, refusal = d.LogIn(ctx, from, account.Name, password)
		if refusal == nil || errors.Is(refusal, ErrBusy) {
			break
		}
	}
	return refusal
}

// Barred reports whether u is another machine that protected mode keeps out, see [ErrProtected].
func (u *User) Barred() bool { return u.current() == barred }
