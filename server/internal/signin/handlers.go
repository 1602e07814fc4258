package signin

import (
	"cmp"
	"encoding/json"
	"net"
	"net/http"
	"strings"

	"github.com/ringraft/ringraft/internal/auth/access"
)

// This file has the requests with which the dashboard signs in and out. See server/internal/web/static/js/session.js.

const (
	// maxForm is how many bytes a name and a password may take in JSON.
	maxForm = 8 << 10
	// defaultUser signs in without a name, as with AUTH of Redis.
	defaultUser = "default"
)

// viewer tells the page who looks at it.
type viewer struct {
	User   string `json:"user"` // "" in a cluster without users
	Method method `json:"method"`
	Admin  bool   `json:"admin"`
}

// Handle adds the path /session to mux.
func (g *Gate) Handle(mux *http.ServeMux) {
	mux.HandleFunc("GET /session", g.admitting(0, describe))
	mux.HandleFunc("POST /session", g.fromPage(g.signIn))
	mux.HandleFunc("DELETE /session", g.fromPage(g.signOut))
}

func describe(out http.ResponseWriter, _ *http.Request, v visitor) {
	out.Header().Set("Content-Type", "application/json")
	out.Header().Set("Cache-Control", "no-store")
	_ = json.NewEncoder(out).Encode(viewer{v.user.Name(), v.method, v.user.May(access.Admin)}) // if it fails, the client is gone
}

// fromPage serves only the dashboard's own scripts. It needs no login.
func (g *Gate) fromPage(serve func(http.ResponseWriter, *http.Request) *refusal) http.HandlerFunc {
	return func(out http.ResponseWriter, r *http.Request) {
		refused := g.checkRequest(r, g.originOf(r))
		if refused == nil && r.Header.Get(pageHeader) == "" {
			refused = &refusal{http.StatusForbidden, "the header " + pageHeader + " is missing"}
		}
		if refused == nil {
			refused = serve(out, r)
		}
		if refused != nil {
			refused.send(out, r)
		}
	}
}

func (g *Gate) signIn(out http.ResponseWriter, r *http.Request) *refusal {
	var form struct {
		Name     string `json:"name"`
		Password string `json:"password"`
	}
	err := json.NewDecoder(http.MaxBytesReader(out, r.Body, maxForm)).Decode(&form)
	if err != nil {
		return &refusal{http.StatusBadRequest, "send a name and a password as JSON of at most 8 KiB"}
	}
	proof, refused := g.logIn(r.Context(), g.originOf(r), cmp.Or(form.Name, defaultUser), form.Password)
	if refused == nil {
		refused = authorize(proof.User(), 0)
	}
	if refused != nil {
		return refused
	}
	g.sessions.end(tokenOf(r))
	http.SetCookie(out, newCookie(r, g.sessions.begin(proof)))
	describe(out, r, visitor{user: proof.User(), method: bySession})
	return nil
}

func (g *Gate) signOut(out http.ResponseWriter, r *http.Request) *refusal {
	g.sessions.end(tokenOf(r))
	cookie := newCookie(r, "")
	cookie.MaxAge = -1
	http.SetCookie(out, cookie)
	describe(out, r, visitor{user: g.users.Anybody()})
	return nil
}

// sessionUser returns the user of the request's cookie, or why there is none.
func (g *Gate) sessionUser(r *http.Request, from access.Origin) (*access.User, error) {
	token := tokenOf(r)
	if token == "" {
		return nil, errNoLogin
	}
	return g.sessions.user(token, func(p access.Proof) error { return g.users.Verify(p, from) })
}

// newCookie returns a cookie without a path. The browser then takes the dashboard's, also behind a proxy that adds a prefix.
func newCookie(r *http.Request, token string) *http.Cookie {
	secure := r.TLS != nil || strings.HasPrefix(r.Header.Get("Origin"), "https://")
	return &http.Cookie{Name: cookieName(r), Value: token, HttpOnly: true, Secure: secure, SameSite: http.SameSiteStrictMode}
}

// cookieName has the port, because browsers share cookies between all ports of a host.
func cookieName(r *http.Request) string {
	_, port, err := net.SplitHostPort(r.Host)
	if err != nil {
		return "ringraft"
	}
	return "ringraft-" + port
}

func tokenOf(r *http.Request) string {
	cookie, err := r.Cookie(cookieName(r))
	if err != nil {
		return ""
	}
	return cookie.Value
}
