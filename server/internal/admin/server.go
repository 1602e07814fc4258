// Package admin is the port for those who run a node: health checks, metrics for Prometheus, and profiles.
//
// It takes no place of a client, and no memory of theirs. So it answers while they have used up both. Its own connections are few. If
// all are open, a new one replaces the one that is idle for longest, and other requests have at most three quarters of them. So a health
// check always gets through.
package admin

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/pprof"
	"strconv"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/net/reqlog"
	"github.com/ringraft/ringraft/server/internal/httpserver"
	"github.com/ringraft/ringraft/server/internal/signin"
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

// Config configures a server, see [NewServer]. All fields but PublicPaths and Hosts are required.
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
	// PublicPaths are the patterns of those that need no login. Their context has no user.
	PublicPaths []string
	// Hosts are more names for the node in requests, see [httpserver.Names].
	Hosts []string
}

// NewServer returns a server. Call Serve to start it. Shutdown ends profiles early.
func NewServer(cfg Config) *httpserver.Server {
	mux := http.NewServeMux()
	gate := signin.NewGate(cfg.Users, originOf)
	gate.Handle(mux)
	metrics := promhttp.HandlerFor(cfg.Metrics, promhttp.HandlerOpts{MaxRequestsInFlight: maxScrapes})
	mux.HandleFunc("GET /metrics", gate.For(0, metrics.ServeHTTP))
	mux.HandleFunc("GET /debug/requests", gate.For(access.Admin, notable(cfg.Requests)))
	mux.HandleFunc("GET /debug/hotkeys", gate.For(access.Admin, hotKeys(cfg.HotKeys)))
	longPlaces := make(places, maxLong)
	long := func(serve http.HandlerFunc) http.HandlerFunc {
		return longPlaces.limitWith(fmt.Sprintf("this node serves %d open dashboards or profiles, the limit: close one, or use another node", maxLong), serve)
	}
	mux.HandleFunc("GET /debug/pprof/", gate.For(access.Admin, long(brief(pprof.Index))))
	mux.HandleFunc("GET /debug/pprof/cmdline", gate.For(access.Admin, pprof.Cmdline))
	mux.HandleFunc("GET /debug/pprof/profile", gate.For(access.Admin, long(brief(pprof.Profile))))
	mux.HandleFunc("GET /debug/pprof/symbol", gate.For(access.Admin, pprof.Symbol))
	mux.HandleFunc("GET /debug/pprof/trace", gate.For(access.Admin, long(brief(pprof.Trace))))
	mux.HandleFunc("GET /live", gate.WhileAdmitted(long(cfg.Dashboard.ServeHTTP)))
	mux.HandleFunc("/", gate.For(0, cfg.Dashboard.ServeHTTP))
	for _, path := range cfg.PublicPaths {
		mux.Handle("GET "+path, cfg.Dashboard)
	}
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

func originOf(r *http.Request) access.Origin {
	return certs.OriginOf(r.Context().Value(connKey{}).(net.Conn))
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
		local, _ := r.Context().Value(http.LocalAddrContextKey).(net.Addr)
		host, ok := names.Admits(r.Host, local)
		if !ok {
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
	return p.limitWith(fmt.Sprintf("%d such requests are being served, the limit; try again", cap(p)), serve)
}

func (p places) limitWith(refusal string, serve http.HandlerFunc) http.HandlerFunc {
	return func(out http.ResponseWriter, r *http.Request) {
		select {
		case p <- struct{}{}:
			defer func() { <-p }()
			serve(out, r)
		default:
			http.Error(out, refusal, http.StatusServiceUnavailable)
		}
	}
}
