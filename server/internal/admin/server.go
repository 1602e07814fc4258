// Package admin is the port for those who run a node: health checks, metrics for Prometheus, and profiles.
//
// It takes no place of a client, and no memory of theirs. So it answers while they have used up both. Its own connections are few. If
// all are open, a new one replaces the one that is idle for longest, and other requests have at most three quarters of them. So a health
// check always gets through.
package admin

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/pprof"
	"strconv"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/net/reqlog"
	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/server/internal/httpserver"
	"github.com/ringraft/ringraft/transport/certs"
)

const (
	maxConns      = 32               // open at the same time; see conns
	maxServed     = maxConns * 3 / 4 // requests other than health checks, at the same time; more get status 503
	maxLong       = maxConns / 2     // profiles, and pages that show the cluster live, at the same time; more get status 503
	maxScrapes    = 4                // served at the same time; more get status 503
	headerTimeout = 10 * time.Second // from a connection's start to the end of the headers
	answerTimeout = time.Minute      // from there to the end of the answer; a profile takes its time besides
	longest       = 60               // seconds that a profile may take
	idleTimeout   = 2 * time.Minute  // without a request
)

// Config configures a server, see [NewServer]. All fields but Hosts are required.
type Config struct {
	Listener net.Listener // the server closes it
	// Ready returns nil if the node takes requests for all groups. Otherwise its error gives the
	// reason in one sentence.
	Ready func() error
	// Shortage says why the cluster has too few working replicas, or returns "".
	Shortage func() string
	// MayStop returns nil if the cluster can do without this node now.
	MayStop func(context.Context) error
	Metrics prometheus.Gatherer
	Logger  *slog.Logger
	// Users are those of the cluster. If there are some, metrics are for all of them, and profiles for administrators.
	Users *access.Directory
	// Requests are the node's notes about requests, for administrators: they have keys and values.
	Requests *reqlog.Log
	// AwaitTurn takes the place of MayStop for a request that waits. It returns after the limit at the latest.
	AwaitTurn func(ctx context.Context, limit time.Duration) error
	// HotKeys returns a document of the keys that clients read and write most, for administrators.
	HotKeys func(context.Context) (any, error)
	// Dashboard gets all other requests. The context has the user.
	Dashboard http.Handler
	// Hosts are more names for the node in requests, see [httpserver.Names].
	Hosts []string
}

// NewServer returns a server. Call Serve to start it. Shutdown ends profiles early.
func NewServer(cfg Config) *httpserver.Server {
	mux := http.NewServeMux()
	metrics := promhttp.HandlerFor(cfg.Metrics, promhttp.HandlerOpts{MaxRequestsInFlight: maxScrapes})
	mux.HandleFunc("GET /metrics", forUsers(cfg.Users, 0, metrics.ServeHTTP))
	mux.HandleFunc("GET /debug/requests", forUsers(cfg.Users, access.Admin, notable(cfg.Requests)))
	mux.HandleFunc("GET /debug/hotkeys", forUsers(cfg.Users, access.Admin, hotKeys(cfg.HotKeys)))
	few := make(places, maxLong)
	mux.HandleFunc("GET /debug/pprof/", forUsers(cfg.Users, access.Admin, few.limit(brief(pprof.Index))))
	mux.HandleFunc("GET /debug/pprof/cmdline", forUsers(cfg.Users, access.Admin, pprof.Cmdline))
	mux.HandleFunc("GET /debug/pprof/profile", forUsers(cfg.Users, access.Admin, few.limit(brief(pprof.Profile))))
	mux.HandleFunc("GET /debug/pprof/symbol", forUsers(cfg.Users, access.Admin, pprof.Symbol))
	mux.HandleFunc("GET /debug/pprof/trace", forUsers(cfg.Users, access.Admin, few.limit(brief(pprof.Trace))))
	mux.HandleFunc("GET /live", forUsers(cfg.Users, 0, few.limit(whileAdmitted(cfg.Users, cfg.Dashboard))))
	mux.HandleFunc("/", forUsers(cfg.Users, 0, cfg.Dashboard.ServeHTTP))
	all := http.NewServeMux()
	all.HandleFunc("GET /healthz", func(out http.ResponseWriter, _ *http.Request) { answer(out, nil) })
	all.HandleFunc("GET /readyz", readiness(cfg))
	all.HandleFunc("/", make(places, maxServed).limit(mux.ServeHTTP))
	ctx, stop := context.WithCancel(context.Background())
	conns := &conns{waits: map[net.Conn]time.Time{}}
	s := &httpserver.Server{Listener: &listener{cfg.Listener, conns}, HTTP: &http.Server{
		Handler:     conns.note(knownAs(cfg.Hosts, all)),
		BaseContext: func(net.Listener) context.Context { return ctx },
		ConnContext: func(ctx context.Context, conn net.Conn) context.Context {
			return context.WithValue(ctx, connKey{}, conn)
		},
		ConnState:         conns.follow,
		MaxHeaderBytes:    16 << 10,
		ReadHeaderTimeout: headerTimeout,
		ReadTimeout:       headerTimeout,
		WriteTimeout:      answerTimeout,
		IdleTimeout:       idleTimeout,
		ErrorLog:          httpserver.ErrorLog(cfg.Logger),
	}}
	s.HTTP.RegisterOnShutdown(stop)
	return s
}

// forUsers serves those whom the directory admits, if they have an ability.
func forUsers(users *access.Directory, needed access.Ability, serve http.HandlerFunc) http.HandlerFunc {
	return func(out http.ResponseWriter, r *http.Request) {
		from := certs.OriginOf(r.Context().Value(connKey{}).(net.Conn))
		u := users.Visitor(from)
		if u.Unknown() {
			http.Error(out, "this node does not know the users of the cluster yet", http.StatusServiceUnavailable)
			return
		}
		if name, secret, named := r.BasicAuth(); named && !u.MayAll() {
			var err error
			switch u, err = users.LogIn(r.Context(), from, name, secret); {
			case errors.Is(err, access.ErrBusy):
				http.Error(out, err.Error(), http.StatusTooManyRequests)
				return
			case err != nil:
				askForLogin(out, err.Error())
				return
			}
		}
		u = users.Admit(u, func() access.Origin { return from })
		switch {
		case u.Barred():
			askForLogin(out, access.ErrProtected.Error())
		case u.Name() == "" && !u.MayAll():
			askForLogin(out, "this cluster has users: send a name and a secret")
		case !u.Observes():
			http.Error(out, "the ACL rules of this user forbid INFO, or limit it to Redis", http.StatusForbidden)
		case !u.May(needed):
			http.Error(out, "this is for administrators", http.StatusForbidden)
		default:
			serve(out, r.WithContext(access.With(r.Context(), u)))
		}
	}
}

// whileAdmitted ends a long request within a second after its user was switched off or removed.
// A request without a login ends when the cluster gets users.
func whileAdmitted(users *access.Directory, next http.Handler) http.HandlerFunc {
	return func(out http.ResponseWriter, r *http.Request) {
		var checking sync.WaitGroup
		defer checking.Wait()
		ctx, end := context.WithCancel(r.Context())
		defer end()
		checking.Go(func() {
			defer end()
			u := access.In(ctx)
			for u.MayAll() || u.Name() != "" && users.Recognized(users.Anybody(), u.Name) == u {
				if !tasks.Pause(ctx, time.Second) {
					return
				}
			}
		})
		next.ServeHTTP(out, r.WithContext(ctx))
	}
}

// askForLogin refuses a request. A browser then asks for a name and a secret.
func askForLogin(out http.ResponseWriter, reason string) {
	out.Header().Set("WWW-Authenticate", `Basic realm="ringraft", charset="UTF-8"`)
	http.Error(out, reason, http.StatusUnauthorized)
}

// answer answers a health check. Probes only need the status code.
func answer(out http.ResponseWriter, failure error) {
	out.Header().Set("Cache-Control", "no-store")
	if failure != nil {
		http.Error(out, failure.Error(), http.StatusServiceUnavailable)
		return
	}
	fmt.Fprintln(out, "ok")
}

// notable tells of slow requests, the newest first, and of the key that gets most of all requests.
func notable(log *reqlog.Log) http.HandlerFunc {
	return func(out http.ResponseWriter, _ *http.Request) {
		doc := struct {
			HotKey string           `json:"hot_key"` // "" if there is none
			Slow   []reqlog.Request `json:"slow"`
		}{string(log.Hot()), log.Last(-1)}
		sendJSON(out, doc)
	}
}

func hotKeys(ask func(context.Context) (any, error)) http.HandlerFunc {
	return func(out http.ResponseWriter, r *http.Request) {
		if doc, err := ask(r.Context()); err != nil {
			http.Error(out, err.Error(), http.StatusServiceUnavailable)
		} else {
			sendJSON(out, doc)
		}
	}
}

func sendJSON(out http.ResponseWriter, doc any) {
	out.Header().Set("Content-Type", "application/json")
	out.Header().Set("Cache-Control", "no-store")
	_ = json.NewEncoder(out).Encode(doc) // if it fails, the client is gone
}

// brief refuses profiles that take too long.
func brief(profile http.HandlerFunc) http.HandlerFunc {
	return func(out http.ResponseWriter, r *http.Request) {
		if text := r.FormValue("seconds"); text != "" {
			if seconds, err := strconv.ParseFloat(text, 64); err != nil || !(seconds >= 0 && seconds <= longest) {
				http.Error(out, fmt.Sprintf("seconds must be a number from 0 to %d", longest), http.StatusBadRequest)
				return
			}
		}
		profile(out, r)
	}
}

// knownAs refuses requests of web pages that have made their own name point to the node.
func knownAs(names httpserver.Names, next http.Handler) http.Handler {
	return http.HandlerFunc(func(out http.ResponseWriter, r *http.Request) {
		if host, ok := names.Admits(r); !ok {
			http.Error(out, fmt.Sprintf("this node is not known as %.64q; call it by its address, or add the name to --http-hosts", host), http.StatusMisdirectedRequest)
			return
		}
		out.Header().Set("X-Content-Type-Options", "nosniff")
		next.ServeHTTP(out, r)
	})
}

// places has an element for each request that is being served.
type places chan struct{}

// limit refuses requests while all places are taken.
func (p places) limit(serve http.HandlerFunc) http.HandlerFunc {
	return func(out http.ResponseWriter, r *http.Request) {
		select {
		case p <- struct{}{}:
			defer func() { <-p }()
			serve(out, r)
		default:
			http.Error(out, fmt.Sprintf("%d such requests are being served, the limit; try again, or close some profiles or live pages", cap(p)), http.StatusServiceUnavailable)
		}
	}
}
