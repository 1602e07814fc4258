package admin

import (
	"bufio"
	"context"
	"encoding/base64"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/goleak"

	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/net/reqlog"
	"github.com/ringraft/ringraft/server/internal/httpserver"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// running is a server whose node is ready unless waits is set.
type running struct {
	*httpserver.Server
	t       *testing.T
	address string
	waits   atomic.Bool
	users   *access.Directory
}

func start(t *testing.T) *running {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	r := &running{t: t, address: l.Addr().String(), users: access.Open()}
	requests := reqlog.New()
	requests.Add(reqlog.Request{Words: []string{"set", "k"}, Took: time.Second})
	metrics := prometheus.NewRegistry()
	metrics.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "answer"}, func() float64 { return 42 }))
	r.Server = NewServer(Config{
		Listener: l, Users: r.users, Dashboard: http.HandlerFunc(dashboard), PublicPaths: []string{"/js/"}, Metrics: metrics, Logger: slog.New(slog.DiscardHandler), Hosts: []string{"n1.internal"}, Requests: requests,
		Shortage: func() string { return "" },
		HotKeys:  func(context.Context) (any, error) { return map[string][]string{"keys": {"k"}}, nil },
		Ready: func() error {
			if r.waits.Load() {
				return errors.New("n1 waits for n2")
			}
			return nil
		},
	})
	served := make(chan error, 1)
	go func() { served <- r.Serve() }()
	t.Cleanup(func() {
		if err := errors.Join(r.Close(), <-served); err != nil {
			t.Error(err)
		}
	})
	return r
}

// dashboard has nothing but two answers without an end.
func dashboard(out http.ResponseWriter, r *http.Request) {
	if r.URL.Path != "/live" && r.URL.Path != "/work" {
		http.NotFound(out, r)
		return
	}
	_ = http.NewResponseController(out).Flush()
	<-r.Context().Done()
}

// ask sends a request on a connection of its own.
func (r *running) ask(method, target, host string) (status int, body string) {
	r.t.Helper()
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	q, err := http.NewRequestWithContext(r.t.Context(), method, "http://"+r.address+target, http.NoBody)
	if err != nil {
		r.t.Fatal(err)
	}
	q.Host = host
	a, err := client.Do(q)
	if err != nil {
		r.t.Fatal(err)
	}
	defer a.Body.Close()
	b, err := io.ReadAll(a.Body)
	if err != nil {
		r.t.Fatal(err)
	}
	return a.StatusCode, string(b)
}

func TestEachPathAnswers(t *testing.T) {
	t.Parallel()
	r := start(t)
	for _, test := range []struct {
		method, target, host string
		waits                bool
		status               int
		body                 string
	}{
		{"GET", "/healthz", "", false, 200, "ok"},
		{"HEAD", "/healthz", "", false, 200, ""},
		{"GET", "/healthz", "", true, 200, "ok"},
		{"GET", "/readyz", "", false, 200, "ok"},
		{"GET", "/readyz", "", true, 503, "n1 waits for n2"},
		{"GET", "/metrics", "", false, 200, "\nanswer 42\n"},
		{"GET", "/debug/requests", "", false, 200, `"request":["set","k"],"client":"","total":"1s"`},
		{"GET", "/debug/hotkeys", "", false, 200, `{"keys":["k"]}`},
		{"GET", "/debug/pprof/", "", false, 200, "goroutine"},
		{"GET", "/debug/pprof/goroutine?debug=1", "", false, 200, "TestEachPathAnswers"},
		{"GET", "/debug/pprof/profile?seconds=3600", "", false, 400, "from 0 to 60"},
		{"POST", "/metrics", "", false, 404, ""},
		{"GET", "/other", "", false, 404, ""},
		{"GET", "/metrics", "n1.internal:7441", false, 200, "answer"},
		{"GET", "/metrics", "evil.example", false, 421, "--http-hosts"},
		{"GET", "/debug/pprof/cmdline", "evil.example:7441", false, 421, "--http-hosts"},
	} {
		r.waits.Store(test.waits)
		if status, body := r.ask(test.method, test.target, test.host); status != test.status || !strings.Contains(body, test.body) {
			t.Errorf("%+v: status %d, %.200q", test, status, body)
		}
	}
}

// TestUsersSeeWhatTheyMay: health checks are for everybody, metrics for all users, and profiles for administrators.
func TestUsersSeeWhatTheyMay(t *testing.T) {
	t.Parallel()
	r := start(t)
	ops, kept := access.NewSecret()
	prometheus, other := access.NewSecret()
	r.users.Set([]access.Account{{Name: "ops", Rights: access.Rights{May: access.Admin}, Secrets: []access.Secret{kept}}, {Name: "prometheus", Secrets: []access.Secret{other}}})
	for _, tt := range []struct {
		name, secret string
		want         [5]int // for a health check, metrics, profiles and slow requests
	}{
		{"", "", [5]int{200, 401, 401, 401, 401}}, {"ops", "wrong", [5]int{200, 401, 401, 401, 401}}, {"prometheus", prometheus, [5]int{200, 200, 403, 403, 403}}, {"ops", ops, [5]int{200, 200, 200, 200, 200}},
	} {
		for i, path := range []string{"/healthz", "/metrics", "/debug/pprof/cmdline", "/debug/requests", "/debug/hotkeys"} {
			q, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+r.address+path, http.NoBody)
			if err != nil {
				t.Fatal(err)
			}
			if q.Close = true; tt.name != "" {
				q.SetBasicAuth(tt.name, tt.secret)
			}
			a, err := http.DefaultClient.Do(q)
			if err != nil {
				t.Fatal(err)
			}
			a.Body.Close()
			if a.StatusCode != tt.want[i] {
				t.Errorf("%s as %q: %s, want %d", path, tt.name, a.Status, tt.want[i])
			}
		}
	}
}

func TestOnlyThePagesOwnFilesNeedNoLogin(t *testing.T) {
	t.Parallel()
	r := start(t)
	r.users.Set([]access.Account{{Name: "ops"}})
	for request, want := range map[string]int{"GET /js/main.js": 404, "POST /js/main.js": 401, "GET /keys": 401, "GET /js/../keys": 401, "GET /session": 401} {
		method, path, _ := strings.Cut(request, " ")
		if status, body := r.ask(method, path, ""); status != want {
			t.Errorf("%s: %d %s, want %d", request, status, body, want)
		}
	}
}

// TestShutdownEndsProfiles that would take a minute.
func TestShutdownEndsProfiles(t *testing.T) {
	t.Parallel()
	r := start(t)
	conn := r.dial()
	r.write(conn, "GET /debug/pprof/trace?seconds=60 HTTP/1.1\r\nHost: localhost\r\n\r\n")
	if _, err := conn.Read(make([]byte, 1)); err != nil { // the trace has begun
		t.Fatal(err)
	}
	if err := r.Shutdown(context.Background()); err != nil {
		t.Error(err)
	}
}

// TestHealthChecksGetThrough, whoever else has opened connections, and whatever he does with them.
func TestHealthChecksGetThrough(t *testing.T) {
	t.Parallel()
	r := start(t)
	live := 0
	for range maxConns {
		conn := r.dial()
		r.write(conn, "GET /live HTTP/1.1\r\nHost: localhost\r\n\r\n")
		a, err := http.ReadResponse(bufio.NewReader(conn), nil)
		if err != nil {
			t.Fatal(err)
		}
		if a.StatusCode == http.StatusOK {
			live++
		}
	}
	if live != maxLong {
		t.Errorf("%d live pages at once, want %d", live, maxLong)
	}
	for range maxConns {
		r.write(r.dial(), "GET /healthz HTTP/1.1\r\nX-Slow: ")
	}
	if status, body := r.ask("GET", "/healthz", ""); status != 200 {
		t.Errorf("status %d, %s", status, body)
	}
}

// TestSlowClientsGiveWay: those that do not send their bodies, and those that do not read their answers.
func TestSlowClientsGiveWay(t *testing.T) {
	t.Parallel()
	for _, body := range []string{"", "body"} {
		conn := new(net.TCPConn)
		c := &conns{waits: map[net.Conn]time.Time{}}
		c.add(conn)
		r := httptest.NewRequestWithContext(context.WithValue(t.Context(), connKey{}, conn), "GET", "/", strings.NewReader(body))
		c.note(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
			if keeps, want := c.waits[conn].IsZero(), body == ""; keeps != want {
				t.Errorf("body %q: the connection keeps its place: %v, want %v", body, keeps, want)
			}
		})).ServeHTTP(nil, r)
		if c.waits[conn].IsZero() {
			t.Errorf("body %q: the connection keeps its place until the answer is read", body)
		}
	}
}

func (r *running) dial() net.Conn {
	r.t.Helper()
	conn, err := net.Dial("tcp", r.address)
	if err != nil {
		r.t.Fatal(err)
	}
	r.t.Cleanup(func() { conn.Close() })
	return conn
}

func (r *running) write(conn net.Conn, request string) {
	r.t.Helper()
	if _, err := io.WriteString(conn, request); err != nil {
		r.t.Fatal(err)
	}
}

func TestRequestsThatWaitKeepNoHealthCheckOut(t *testing.T) {
	t.Parallel()
	r := start(t)
	for range maxConns {
		r.begin("/work", "")
	}
	if status, body := r.ask("GET", "/healthz", ""); status != 200 {
		t.Errorf("status %d, %s", status, body)
	}
}

// begin sends a request, and returns when its answer begins.
func (r *running) begin(path, login string) *http.Response {
	r.t.Helper()
	conn := r.dial()
	_ = conn.SetDeadline(time.Now().Add(30 * time.Second))
	r.write(conn, "GET "+path+" HTTP/1.1\r\nHost: localhost\r\nAuthorization: Basic "+base64.StdEncoding.EncodeToString([]byte(login))+"\r\n\r\n")
	a, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil {
		r.t.Fatal(err)
	}
	return a
}

func TestLivePageEndsWithItsUser(t *testing.T) {
	t.Parallel()
	r := start(t)
	secret, kept := access.NewSecret()
	anybody := r.begin("/live", "")
	r.users.Set([]access.Account{{Name: "ann", Secrets: []access.Secret{kept}}})
	ann := r.begin("/live", "ann:"+secret)
	r.users.Set([]access.Account{{Name: "ann", Off: true}})
	for _, a := range []*http.Response{anybody, ann} {
		if _, err := io.ReadAll(a.Body); err != nil || a.StatusCode != 200 {
			t.Errorf("status %d, %v", a.StatusCode, err)
		}
	}
}

func TestPanicIsLoggedAsAnError(t *testing.T) {
	t.Parallel()
	var logged strings.Builder
	s := httptest.NewUnstartedServer(nil)
	s.Config = NewServer(Config{
		Logger: slog.New(slog.NewTextHandler(&logged, nil)), Dashboard: http.NotFoundHandler(), Ready: func() error { panic("a bug") },
	}).HTTP
	s.Config.ErrorLog.Print("http: TLS handshake error")
	s.Start()
	_, _ = s.Client().Get(s.URL + "/readyz") // there is no answer
	s.Close()
	if got := logged.String(); !strings.Contains(got, "level=ERROR") || !strings.Contains(got, "a bug") || strings.Contains(got, "handshake") {
		t.Errorf("the log has %q; want only the panic", got)
	}
}
