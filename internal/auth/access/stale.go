package access

import (
	"context"
	"slices"
	"time"
)

// A connection stays logged in when its password is revoked. But that must not hold for a login after the revocation, at a node that did not
// know of it. See docs/decisions/0113-logins.md.

// stalePeriod is a time in which a directory may lack changes of its users.
type stalePeriod struct {
	waiting context.Context // logins wait until it ends
	release context.CancelFunc
	logins  map[string][]Secret // by user. The zero Secret is a login without one
}

// MarkStale says that the cluster may have newer users. Logins wait for [Directory.MarkCurrent], until patience has passed or ctx ends. Later
// ones end if [Directory.Set] shows that their secret is revoked. Only the node has a use for it.
func (d *Directory) MarkStale(ctx context.Context, patience time.Duration) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.stale == nil {
		d.stale = &stalePeriod{logins: map[string][]Secret{}}
		d.stale.waiting, d.stale.release = context.WithTimeout(ctx, patience)
	}
}

// MarkCurrent says that the directory has the cluster's users. Only the node has a use for it.
func (d *Directory) MarkCurrent() {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.stale != nil {
		d.stale.release()
		d.stale = nil
	}
}

// IsStale reports whether the cluster may have newer users. Only the node has a use for it.
func (d *Directory) IsStale() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.stale != nil
}

// awaitCurrent returns false if ctx ends first.
func (d *Directory) awaitCurrent(ctx context.Context) bool {
	d.mu.Lock()
	stale := d.stale
	d.mu.Unlock()
	if stale == nil {
		return true
	}
	select {
	case <-stale.waiting.Done():
		return true
	case <-ctx.Done():
		return false
	}
}

// noteLogin does nothing for nil.
func (p *stalePeriod) noteLogin(name string, secret Secret) {
	if p != nil && !slices.ContainsFunc(p.logins[name], secret.equals) {
		p.logins[name] = append(p.logins[name], secret)
	}
}

// hasRevokedLogin reports whether somebody has logged in with a secret that an account no longer takes. p may be nil.
func (p *stalePeriod) hasRevokedLogin(a *Account) bool {
	return p != nil && slices.ContainsFunc(p.logins[a.Name], func(s Secret) bool { return !a.takes(s) })
}

func (a *Account) takes(s Secret) bool { return a.NoPass || slices.ContainsFunc(a.Secrets, s.equals) }
