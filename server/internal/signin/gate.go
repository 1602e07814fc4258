// Package signin decides who sends a request to the admin port. Programs send a password with each request, or have a certificate. People
// sign in once, and their browser then sends a cookie. See docs/decisions/0026-one-diagnosis.md.
//
// Invariants:
//
//   - A session holds only while its user and its password do. The node keeps neither the password nor the cookie's value.
//   - Another site can only link to the port. It cannot sign anybody in or out.
//   - A refusal names its cause, except that it does not tell a wrong name from a wrong password.
package signin

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/sys/tasks"
)

// pageHeader marks the requests of the dashboard's scripts. A browser lets no other site set it.
const pageHeader = "Ringraft-Dashboard"

// recheckPeriod is how often a long request is checked again.
const recheckPeriod = time.Second

var errNoLogin = errors.New("this cluster has users: send a name and a secret")

// Gate guards handlers. Make it with [NewGate].
type Gate struct {
	users    *access.Directory
	originOf func(*http.Request) access.Origin
	sessions sessions
}

// NewGate returns a gate without sessions. originOf describes the connection of a request.
func NewGate(users *access.Directory, originOf func(*http.Request) access.Origin) *Gate {
	return &Gate{users: users, originOf: originOf}
}

// method is how a visitor has shown who it is.
type method string

const (
	noMethod      method = "" // the cluster has no users
	bySession     method = "session"
	byPassword    method = "password"
	byCertificate method = "certificate"
)

// visitor is the sender of an admitted request.
type visitor struct {
	user   *access.User
	method method
	proof  access.Proof // only for byPassword
}

// refusal is why a request is not served.
type refusal struct {
	status int
	reason string
}

func unauthorized(err error) *refusal { return &refusal{http.StatusUnauthorized, err.Error()} }

func (f *refusal) send(out http.ResponseWriter, r *http.Request) {
	reason := f.reason
	if f.status == http.StatusUnauthorized {
		challenge := `Basic realm="ringraft", charset="UTF-8"`
		// A browser would show its own prompt for Basic, and then send that password until it is closed.
		opensPage := r.Header.Get("Upgrade-Insecure-Requests") != ""
		if opensPage || r.Header.Get(pageHeader) != "" {
			challenge = `Cookie realm="ringraft"`
		}
		if opensPage {
			reason += "\nIn a browser, sign in at the dashboard of this port first. Its path is /."
		}
		out.Header().Set("WWW-Authenticate", challenge)
	}
	if f.reason == errNoLogin.Error() { // the page shows that as no error
		out.Header().Set("Ringraft-Cause", "no-login")
	}
	http.Error(out, reason, f.status)
}

// For serves users who have an ability. The request's context then has the user, see [access.In].
func (g *Gate) For(needed access.Ability, serve http.HandlerFunc) http.HandlerFunc {
	return g.admitting(needed, func(out http.ResponseWriter, r *http.Request, _ visitor) { serve(out, r) })
}

// WhileAdmitted is For without an ability, for a long request. It ends that within a second after a new one would be refused.
func (g *Gate) WhileAdmitted(serve http.HandlerFunc) http.HandlerFunc {
	return g.admitting(0, func(out http.ResponseWriter, r *http.Request, v visitor) {
		var checking sync.WaitGroup
		defer checking.Wait()
		ctx, end := context.WithCancel(r.Context())
		defer end()
		checking.Go(func() {
			defer end()
			for tasks.Pause(ctx, recheckPeriod) {
				if !g.stillAdmits(r, v) {
					return
				}
			}
		})
		serve(out, r.WithContext(ctx))
	})
}

func (g *Gate) admitting(needed access.Ability, serve func(http.ResponseWriter, *http.Request, visitor)) http.HandlerFunc {
	return func(out http.ResponseWriter, r *http.Request) {
		v, refused := g.identify(r)
		if refused == nil {
			refused = authorize(v.user, needed)
		}
		if refused != nil {
			refused.send(out, r)
			return
		}
		serve(out, r.WithContext(access.With(r.Context(), v.user)), v)
	}
}

func (g *Gate) stillAdmits(r *http.Request, v visitor) bool {
	if authorize(v.user, 0) != nil {
		return false
	}
	if v.method == byPassword { // without a new login, which could wait behind guesses
		return g.users.Verify(v.proof, g.originOf(r)) == nil
	}
	now, refused := g.identify(r)
	return refused == nil && now.user == v.user
}

// identify prefers a session to a password, and that to a certificate.
func (g *Gate) identify(r *http.Request) (visitor, *refusal) {
	from := g.originOf(r)
	refused := g.checkRequest(r, from)
	if refused != nil {
		return visitor{}, refused
	}
	u := g.users.Visitor(from)
	if u.MayAll() {
		return visitor{user: u, method: noMethod}, nil
	}
	signedIn, ended := g.sessionUser(r, from)
	if ended == nil {
		return visitor{user: signedIn, method: bySession}, nil
	}
	name, secret, named := r.BasicAuth()
	if named {
		proof, refused := g.logIn(r.Context(), from, strings.ReplaceAll(name, "%3A", ":"), secret)
		return visitor{user: proof.User(), method: byPassword, proof: proof}, refused
	}
	u = g.users.Admit(u, func() access.Origin { return from })
	switch {
	case u.Barred():
		return visitor{}, unauthorized(access.ErrProtected)
	case u.Name() == "":
		return visitor{}, unauthorized(ended)
	}
	return visitor{user: u, method: byCertificate}, nil
}

// checkRequest refuses what no login can help.
func (g *Gate) checkRequest(r *http.Request, from access.Origin) *refusal {
	site := r.Header.Get("Sec-Fetch-Site")
	followsLink := r.Method == http.MethodGet && r.Header.Get("Sec-Fetch-Dest") == "document"
	switch {
	case (site == "cross-site" || site == "same-site") && !followsLink:
		return &refusal{http.StatusForbidden, "this request comes from the page of another site"}
	case g.users.Visitor(from).Unknown():
		return &refusal{http.StatusServiceUnavailable, "this node does not know the users of the cluster yet"}
	}
	return nil
}

func (g *Gate) logIn(ctx context.Context, from access.Origin, name, secret string) (access.Proof, *refusal) {
	proof, err := g.users.Prove(ctx, from, name, secret)
	switch {
	case errors.Is(err, access.ErrBusy):
		return proof, &refusal{http.StatusTooManyRequests, err.Error()}
	case err != nil:
		return proof, unauthorized(err)
	}
	return proof, nil
}

// authorize returns nil if a user may use the port, and has an ability.
func authorize(u *access.User, needed access.Ability) *refusal {
	switch {
	case u.OnlyRedis():
		return &refusal{http.StatusForbidden, "the ACL rules of the user " + u.Name() + " allow only the Redis protocol"}
	case !u.Observes():
		return &refusal{http.StatusForbidden, "the ACL rules of the user " + u.Name() + " forbid INFO, and so the dashboard and the metrics"}
	case !u.May(needed):
		return &refusal{http.StatusForbidden, "this is for administrators"}
	}
	return nil
}
