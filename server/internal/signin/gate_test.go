package signin

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringraft/ringraft/internal/auth/access"
)

// port is a gate with the user ann, in front of a short and a long handler.
type port struct {
	t      *testing.T
	users  *access.Directory
	gate   *Gate
	mux    *http.ServeMux
	ann    access.Account
	secret string // of ann
}

func newPort(t *testing.T) *port {
	secret, kept := access.NewSecret()
	p := &port{t: t, users: access.NewDirectory(), mux: http.NewServeMux(), secret: secret}
	p.ann = access.Account{Name: "ann", Secrets: []access.Secret{kept}}
	p.users.SetRules(access.Rules{Equivalent: func([]string) access.Equivalent { return access.Equivalent{Reads: true} }})
	p.users.Set([]access.Account{p.ann})
	p.gate = NewGate(p.users, func(*http.Request) access.Origin { return access.Origin{Address: "127.0.0.1:1", Local: true} })
	p.gate.Handle(p.mux)
	p.mux.HandleFunc("/name", p.gate.For(0, func(out http.ResponseWriter, r *http.Request) { fmt.Fprint(out, access.In(r.Context()).Name()) }))
	p.mux.HandleFunc("/live", p.gate.WhileAdmitted(func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }))
	return p
}

// send takes the headers as names and values.
func (p *port) send(request, body string, headers ...string) *httptest.ResponseRecorder {
	method, path, _ := strings.Cut(request, " ")
	r := httptest.NewRequestWithContext(p.t.Context(), method, "http://localhost:7441"+path, strings.NewReader(body))
	for i := 0; i < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	out := httptest.NewRecorder()
	p.mux.ServeHTTP(out, r)
	return out
}

func form(name, password string) string {
	return fmt.Sprintf(`{"name":%q,"password":%q}`, name, password)
}

// signIn returns the headers of ann's later requests.
func (p *port) signIn() []string {
	p.t.Helper()
	out := p.send("POST /session", form("ann", p.secret), pageHeader, "1")
	p.want(out, 200, `"user":"ann","method":"session"`)
	cookie := out.Result().Cookies()[0]
	return []string{pageHeader, "1", "Cookie", cookie.Name + "=" + cookie.Value}
}

func (p *port) basic() []string {
	r := http.Request{Header: http.Header{}}
	r.SetBasicAuth("ann", p.secret)
	return []string{"Authorization", r.Header.Get("Authorization")}
}

func (p *port) want(out *httptest.ResponseRecorder, status int, text string) {
	p.t.Helper()
	if out.Code != status || !strings.Contains(out.Body.String(), text) {
		p.t.Fatalf("got %d %q, want %d with %q", out.Code, out.Body, status, text)
	}
}

func TestSessionHoldsUntilItsUserSignsOut(t *testing.T) {
	t.Parallel()
	p := newPort(t)
	p.want(p.send("POST /session", form("ann", "wrong"), pageHeader, "1"), 401, "wrong name or secret")
	p.want(p.send("POST /session", "{", pageHeader, "1"), 400, "as JSON")
	first, second := p.signIn(), p.signIn()
	p.want(p.send("GET /name", "", first...), 200, "ann")
	p.want(p.send("DELETE /session", "", first...), 200, "")
	p.want(p.send("GET /name", "", first...), 401, "no longer knows")
	p.want(p.send("GET /name", "", second...), 200, "ann")
}

func TestCookieIsForOnePortAndNoScript(t *testing.T) {
	t.Parallel()
	p := newPort(t)
	for origin, secure := range map[string]bool{"http://localhost:7441": false, "https://localhost:7441": true} {
		c := p.send("POST /session", form("ann", p.secret), pageHeader, "1", "Origin", origin).Result().Cookies()[0]
		if c.Name != "ringraft-7441" || !c.HttpOnly || c.SameSite != http.SameSiteStrictMode || c.Secure != secure {
			t.Errorf("%s gets the cookie %v", origin, c)
		}
	}
}

func TestOnlyProgramsAreAskedForBasicAuth(t *testing.T) {
	t.Parallel()
	p := newPort(t)
	for header, want := range map[string]string{"Accept": "Basic", pageHeader: "Cookie", "Upgrade-Insecure-Requests": "Cookie"} {
		out := p.send("GET /name", "", header, "1")
		if got := out.Header().Get("WWW-Authenticate"); out.Code != 401 || !strings.HasPrefix(got, want) {
			t.Errorf("with %s: %d, challenge %q, want %s", header, out.Code, got, want)
		}
	}
	p.want(p.send("GET /session", "", p.basic()...), 200, `"user":"ann","method":"password"`)
	p.secret = "wrong"
	if got := p.send("GET /name", "", p.basic()...).Header().Get("WWW-Authenticate"); !strings.HasPrefix(got, "Basic") {
		t.Errorf("after a wrong password, the challenge is %q", got)
	}
}

func TestOtherSitesCanOnlyLink(t *testing.T) {
	t.Parallel()
	p := newPort(t)
	session := p.signIn()
	p.want(p.send("POST /session", form("ann", p.secret)), 403, "is missing")
	p.want(p.send("DELETE /session", "", session[2:]...), 403, "is missing")
	for _, site := range []string{"cross-site", "same-site"} {
		foreign := append([]string{"Sec-Fetch-Site", site}, session...)
		for _, request := range []string{"GET /name", "POST /name", "POST /session", "DELETE /session"} {
			p.want(p.send(request, form("ann", p.secret), foreign...), 403, "another site")
		}
		navigation := append(foreign, "Sec-Fetch-Dest", "document")
		p.want(p.send("POST /name", "", navigation...), 403, "another site")
		p.want(p.send("GET /name", "", navigation...), 200, "ann")
	}
}

func TestEachEndOfAccessHasItsReasonAndEndsLongRequests(t *testing.T) {
	t.Parallel()
	_, other := access.NewSecret()
	for reason, change := range map[string]func(*access.Account){
		"the user ann was removed":                 func(a *access.Account) { a.Name = "bob" },
		"the user ann is disabled":                 func(a *access.Account) { a.Off = true },
		"the user ann no longer has this password": func(a *access.Account) { a.Secrets = []access.Secret{other} },
		"allow only the Redis protocol":            func(a *access.Account) { a.OwnDatabases = true },
		"forbid INFO":                              func(a *access.Account) { a.Commands = []string{"-info"} },
	} {
		synctest.Test(t, func(t *testing.T) {
			p := newPort(t)
			session := p.signIn()
			ended := make(chan bool, 2)
			for _, headers := range [][]string{session, p.basic()} {
				go func() { ended <- p.send("GET /live", "", headers...).Code == 200 }()
			}
			time.Sleep(time.Minute)
			if len(ended) > 0 {
				t.Fatal("a long request has ended without a reason")
			}
			changed := p.ann
			change(&changed)
			p.users.Set([]access.Account{changed})
			time.Sleep(recheckPeriod)
			synctest.Wait()
			if len(ended) != 2 {
				t.Errorf("%s: %d of 2 long requests have ended", reason, len(ended))
			}
			if out := p.send("GET /name", "", session...); out.Code == 200 || !strings.Contains(out.Body.String(), reason) {
				t.Errorf("got %d %q, want %q", out.Code, out.Body, reason)
			}
		})
	}
}

func TestSessionEndsAfterItsLifetime(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		p := newPort(t)
		session := p.signIn()
		time.Sleep(lifetime)
		p.want(p.send("GET /name", "", session...), 200, "ann")
		time.Sleep(time.Second)
		p.want(p.send("GET /name", "", session...), 401, "after 12 hours")
	})
}

func TestManySessionsOfOneUserSignNobodyElseOut(t *testing.T) {
	t.Parallel()
	p := newPort(t)
	session := p.signIn()
	p.users.Set([]access.Account{p.ann, {Name: "bob", NoPass: true}})
	bob, err := p.users.Prove(context.Background(), access.Origin{Local: true}, "bob", "")
	if err != nil {
		t.Fatal(err)
	}
	for range maxSessions + 10 {
		p.gate.sessions.begin(bob)
	}
	if got := len(p.gate.sessions.byID); got != maxSessions {
		t.Errorf("%d sessions, want %d", got, maxSessions)
	}
	p.want(p.send("GET /name", "", session...), 200, "ann")
}
