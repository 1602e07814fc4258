package access

import (
	"context"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/internal/auth/login"
	"github.com/ringraft/ringraft/internal/memory/budget"
)

// Open returns a directory of a cluster without users, which lets everybody in.
func Open() *Directory {
	d := NewDirectory()
	d.SetRules(Rules{Unprotected: true})
	d.Set(nil)
	return d
}

// User is somebody who uses a node. Any goroutine may ask what the user may do. nil may do nothing.
type User struct {
	name    string
	rights  atomic.Pointer[rights]
	clients *budget.Budget // all connections of the user, and their memory; nil: they are not counted

	requests, scripts *ration
	redis             *User // the same user at the Redis port; nil: this one
}

type rights struct {
	Rights
	Limits
	all         bool // everything is allowed, apart from Commands and Channels
	hidesStatus bool // see User.Observes

	loosePatterns *atomic.Bool // that of the directory, or nil
}

var (
	none = &rights{}
	// disabled and removed users have no database, so a tenant gains nothing by the end of its rules.
	disabled = &rights{Rights: Rights{OwnDatabases: true}}
	removed  = &rights{Rights: Rights{OwnDatabases: true}}
	// unknown is for everybody until the node knows the users.
	unknown = &rights{}
	all     = &rights{all: true}
	// barred is for other machines while the cluster has no password.
	barred = &rights{}
	// onlyRedis is for a user whose rules have no equivalent in other protocols.
	onlyRedis = &rights{}
	// System is the node itself.
	System = newUser("", all)
)

func newUser(name string, r *rights) *User {
	begun := time.Now().Add(-time.Second) // so the rations are full
	u := &User{name: name, requests: &ration{begun: begun}, scripts: &ration{begun: begun}}
	u.rights.Store(r)
	return u
}

// grant changes what a user who has logged in may do.
func (d *Directory) grant(u *User, r *rights) {
	u.clients.SetLimits(r.Memory, r.Conns)
	u.ForRedis().rights.Store(r)
	u.rights.Store(d.outsideRedis(r))
}

// Name returns the user's name. It is empty for somebody who has not logged in.
func (u *User) Name() string { return u.name }

// current returns what the user may do now. u may be nil.
func (u *User) current() *rights {
	if u == nil {
		return none
	}
	return u.rights.Load()
}

// MayAll reports whether the user may do everything.
func (u *User) MayAll() bool { return u.current().all }

// Unknown reports whether the node does not know its users yet.
func (u *User) Unknown() bool { return u.current() == unknown }

// May reports whether the user has all of these abilities.
func (u *User) May(a Ability) bool {
	r := u.current()
	return r.all || u != nil && r != onlyRedis && r.May&a == a
}

// Removed reports whether the cluster no longer has the user. A new one with its name is somebody else.
func (u *User) Removed() bool { return u.current() == removed }

// Directory has the users of a cluster, as a node knows them. Make it with [NewDirectory]. Any goroutine may use it.
type Directory struct {
	anybody   *User // who has not logged in
	stranger  *User // the same on another machine, see Visitor
	rules     Rules
	verifiers *login.Verifiers

	loosePatterns atomic.Bool // see LoosenPatterns

	mu       sync.Mutex
	accounts []Account                 // ascending by name
	users    map[string]*User          // who has logged in since the start, by name
	keyrings map[string]*login.Keyring // of the users for whom somebody has tried a login
	stale    *stalePeriod              // nil while the accounts are current
}

// NewDirectory returns a directory that does not know the users yet.
func NewDirectory() *Directory {
	return &Directory{
		anybody: newUser("", unknown), stranger: newUser("", unknown),
		verifiers: login.NewVerifiers(), users: map[string]*User{}, keyrings: map[string]*login.Keyring{},
	}
}

// Set takes over the accounts of a newer cluster map. They must not change afterwards.
func (d *Directory) Set(accounts []Account) {
	byName := func(a, b Account) int { return strings.Compare(a.Name, b.Name) }
	if !slices.IsSortedFunc(accounts, byName) {
		accounts = slices.SortedFunc(slices.Values(accounts), byName)
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	before := d.accounts
	d.accounts = accounts
	if len(accounts) == 0 {
		d.anybody.rights.Store(all)
	} else {
		d.anybody.rights.Store(none)
	}
	if NeedsPassword(accounts) {
		d.stranger.rights.Store(none)
	} else {
		d.stranger.rights.Store(barred)
	}
	for i := range before {
		old := &before[i]
		for len(accounts) > 0 && accounts[0].Name < old.Name {
			accounts = accounts[1:]
		}
		if len(accounts) > 0 && accounts[0].Name == old.Name {
			d.updateLocked(old, &accounts[0])
		} else {
			d.removeLocked(old.Name)
		}
	}
}

func (d *Directory) updateLocked(old, next *Account) {
	if d.stale.hasRevokedLogin(next) {
		delete(d.stale.logins, old.Name)
		d.removeLocked(old.Name)
	}
	if !slices.EqualFunc(old.Secrets, next.Secrets, Secret.equals) {
		delete(d.keyrings, old.Name)
	}
	if u := d.users[old.Name]; u != nil && !old.Same(*next) {
		d.grant(u, d.rightsLocked(old.Name))
	}
}

func (d *Directory) removeLocked(name string) {
	if u := d.users[name]; u != nil {
		d.grant(u, removed)
	}
	delete(d.users, name) // another user of this name is somebody else
	delete(d.keyrings, name)
}

func (d *Directory) rightsLocked(name string) *rights {
	a, found := d.findLocked(name)
	if !found || a.Off {
		return disabled
	}
	a.Databases, a.OwnDatabases = a.databases()
	if a.OwnDatabases {
		a.May &^= Admin
	}
	return &rights{Rights: a.Rights, Limits: a.Limits, all: a.May&Admin != 0, loosePatterns: &d.loosePatterns}
}

// Has reports whether there is a user with this name.
func (d *Directory) Has(name string) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	_, found := d.findLocked(name)
	return found
}

func (d *Directory) findLocked(name string) (Account, bool) {
	i, found := slices.BinarySearchFunc(d.accounts, name, func(a Account, name string) int { return strings.Compare(a.Name, name) })
	if !found {
		return Account{}, false
	}
	return d.accounts[i], true
}

// Anybody returns the user of a connection from this machine on which nobody has logged in. Ports use [Directory.Admit].
func (d *Directory) Anybody() *User { return d.anybody }

// Recognized returns the user of a connection. u is who has logged in there, or Anybody. certified returns the name in the certificate of
// the other end, or "": with that, nobody has to log in.
func (d *Directory) Recognized(u *User, certified func() string) *User {
	if u != d.anybody || u.MayAll() {
		return u
	}
	name := certified()
	d.mu.Lock()
	defer d.mu.Unlock()
	if a, found := d.findLocked(name); !found || a.Off {
		return u
	}
	return d.userLocked(name)
}

func (d *Directory) userLocked(name string) *User {
	u := d.users[name]
	if u == nil {
		u = newUser(name, none)
		u.clients = budget.New(0)
		u.clients.Whose = "the clients of user " + name
		u.redis = &User{name: name, clients: u.clients, requests: u.requests, scripts: u.scripts}
		d.grant(u, d.rightsLocked(name))
		d.users[name] = u
	}
	return u
}

type userKey struct{}

// With returns a context that has a user, and In returns that user, or nil.
func With(ctx context.Context, u *User) context.Context { return context.WithValue(ctx, userKey{}, u) }

func In(ctx context.Context) *User {
	u, _ := ctx.Value(userKey{}).(*User)
	return u
}
