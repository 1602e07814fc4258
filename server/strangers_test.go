package server_test

import (
	"bufio"
	"cmp"
	"crypto/tls"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/client/direct"
	"github.com/ringraft/ringraft/integration/testkit/issuer"
	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/internal/op/lockop"
	"github.com/ringraft/ringraft/server"
	"github.com/ringraft/ringraft/transport"
	"github.com/ringraft/ringraft/transport/certs"
	"github.com/ringraft/ringraft/transport/peer"
)

// Attempts at what docs/reference/security.md says that somebody cannot do. An administrator can do all of it.
var (
	redisAttempts = []string{
		"GET bank:1", "SET bank:1 x", "DEL bank:1", "INCR bank:1", "KEYS *", "CONFIG GET *", "CONFIG SET max-bytes 1GiB", "CLIENT LIST", "CLIENT KILL ID 99", "SLOWLOG LEN", "ACL LIST", "ACL SETUSER mole on",
		`EVAL "return(redis.call('get','bank:1'))" 0`,
	}
	httpAttempts = []string{"GET /bank:1", "PUT /bank:1", "DELETE /bank:1", "GET /-/locks/bank:1", "POST /-/kv/bank:1"}
	// GET /metrics is for all users.
	adminAttempts  = []string{"GET /value?key=bank:1", "PUT /value?key=bank:1&version=1", "DELETE /value?key=bank:1&version=1", "GET /debug/pprof/heap", "GET /debug/pprof/cmdline"}
	nativeAttempts = []op.Op{
		op.Get{Key: []byte("bank:1")}, op.Set{Key: []byte("bank:1")}, op.Delete{Key: []byte("bank:1")}, op.Follow{Prefix: true, Key: []byte("bank:"), Limit: 1}, lockop.Acquire{Name: []byte("bank:1"), Units: 1, Of: 1, TTL: 1000},
		op.Scan{Last: op.Slots - 1, Limit: 1}, clusterop.SetConfig{Name: "max-bytes", Value: "1GiB"}, clusterop.ListUsers{}, clusterop.SetUser{Account: access.Account{Name: "mole"}}, clusterop.SetNode{Node: "n1", State: "leaving"}, clusterop.Save{}, clusterop.Upgrade{},
		clusterop.Invite{Node: "n9", ID: make([]byte, clusterop.InvitationID), TTL: 1000}, clusterop.Revoke{Serial: "1"},
	}
)

// intruder is somebody who tries the ports of a node.
type intruder struct {
	t    *testing.T
	node *server.Node
	tls  *tls.Config // nil: without TLS
}

func (i intruder) dial(address string) (net.Conn, error) {
	if i.tls == nil {
		return net.Dial("tcp", address)
	}
	return tls.Dial("tcp", address, i.tls)
}

// try makes all attempts at the ports for clients, and calls saw with each.
func (i intruder) try(saw func(attempt string, refused bool, answer any)) {
	for _, command := range redisAttempts {
		answer := ""
		conn, err := i.dial(i.node.Redis())
		if err == nil {
			if _, err = io.WriteString(conn, command+"\r\n"); err == nil {
				answer, err = bufio.NewReader(conn).ReadString('\n')
			}
			conn.Close()
		}
		saw("redis "+command, err != nil || strings.HasPrefix(answer, "-NOAUTH") || strings.HasPrefix(answer, "-NOPERM") || answer == "*0\r\n", cmp.Or(answer, errText(err)))
	}
	web := http.Client{Transport: &http.Transport{TLSClientConfig: i.tls}}
	defer web.CloseIdleConnections()
	for address, attempts := range map[string][]string{i.node.HTTP(): httpAttempts, i.node.Admin(): adminAttempts} {
		for _, attempt := range attempts {
			method, path, _ := strings.Cut(attempt, " ")
			scheme := map[bool]string{true: "http://", false: "https://"}[i.tls == nil]
			r, err := http.NewRequestWithContext(i.t.Context(), method, scheme+address+path, strings.NewReader(`{"value":"x"}`))
			if err != nil {
				i.t.Fatal(err)
			}
			r.Header.Set("Content-Type", "application/json")
			r.Header.Set("Ringraft-Dashboard", "1")
			status := 0
			res, err := web.Do(r)
			if err == nil {
				status = res.StatusCode
				_, _ = io.Copy(io.Discard, res.Body) // so that the connection is used again
				res.Body.Close()
			}
			saw(attempt, err != nil || status == http.StatusUnauthorized || status == http.StatusForbidden, cmp.Or[any](status, err))
		}
	}
	conn, err := transport.Dial(i.t.Context(), i.node.Native(), transport.ConnConfig{TLS: i.tls})
	for _, o := range nativeAttempts {
		res := op.Result{}
		if err == nil {
			res, err = conn.Do(i.t.Context(), &op.Request{Op: o})
		}
		saw("native "+o.Code().String(), err != nil || res.Err.Is(op.ErrForbidden), cmp.Or[any](err, res.Err))
	}
	if conn != nil {
		conn.Close()
	}
}

func errText(err error) string {
	if err == nil {
		return ""
	}
	return err.Error()
}

// TestNobodyDoesWhatTheThreatModelForbids: somebody without a key, and with each single key, tries it on all ports.
func TestNobodyDoesWhatTheThreatModelForbids(t *testing.T) {
	t.Parallel()
	ours, theirs := issuer.New(t), issuer.New(t)
	n, err := server.New(server.Config{
		Certs: ours.Issue(certs.Name{Node: "n1"}, time.Hour), Groups: 1, Redis: "127.0.0.1:0", HTTP: "127.0.0.1:0", Admin: "127.0.0.1:0",
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { n.Close() })
	if err := n.Ready(t.Context()); err != nil {
		t.Fatal(err)
	}
	user := func(m issuer.Issuer, name string, life time.Duration) string {
		return m.Issue(certs.Name{User: name}, life)
	}
	node := func(m issuer.Issuer, id string) string { return m.Issue(certs.Name{Node: id}, time.Hour) }
	ops, stolen := user(ours, "ops", time.Hour), user(ours, "ops", time.Hour)
	// knowing returns the keys of somebody who also knows our CA, and so does not notice that he is in the wrong place.
	knowing := func(dir string) string {
		ca, err := os.ReadFile(filepath.Join(ops, "ca.crt"))
		if err == nil {
			err = os.WriteFile(filepath.Join(dir, "ca.crt"), ca, 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
		return dir
	}
	with := func(dir string) *tls.Config {
		cfg := load(t, knowing(dir))
		cfg.ServerName = "127.0.0.1"
		return cfg
	}
	admin, err := client.New(t.Context(), client.Config{Endpoints: []string{n.Native()}, TLS: with(ops)})
	if err != nil {
		t.Fatal(err)
	}
	defer admin.Close()
	if _, err := admin.Set(t.Context(), "bank:1", []byte("1")); err != nil {
		t.Fatal(err)
	}
	for _, a := range []access.Account{
		{Name: "ops", Rights: access.Rights{May: access.Admin}},
		{Name: "shop", Rights: access.Rights{May: access.Scan | access.Script | access.Protect, Grants: []access.Grant{{Prefix: "shop:", Read: true, Write: true}}}},
	} {
		if err := direct.Of(admin).Change(t.Context(), clusterop.SetUser{Account: a}); err != nil {
			t.Fatal(err)
		}
	}
	cert, err := certs.Read(stolen)
	if err != nil {
		t.Fatal(err)
	}
	if err := direct.Of(admin).Change(t.Context(), clusterop.Revoke{Serial: certs.SerialOf(cert), Ends: cert.NotAfter.UnixMilli()}); err != nil {
		t.Fatal(err)
	}
	nobody := with(ops)
	nobody.GetClientCertificate = nil
	attempts := 0
	for who, cfg := range map[string]*tls.Config{
		"somebody without TLS": nil, "somebody without a key": nobody, "a user with other keys": with(user(ours, "shop", time.Hour)), "a user who was never added": with(user(ours, "eve", time.Hour)),
		"another node": with(node(ours, "n2")), "the administrator of another cluster": with(user(theirs, "ops", time.Hour)), "a node of another cluster": with(node(theirs, "n1")),
		"an administrator whose time is over": with(user(ours, "ops", -time.Minute)), "somebody with a revoked key": with(stolen),
	} {
		intruder{t, n, cfg}.try(func(attempt string, refused bool, answer any) {
			if attempts++; !refused {
				t.Errorf("%s: %s: %v", who, attempt, answer)
			}
		})
	}

	if v, err := admin.Get(t.Context(), "bank:1"); err != nil || string(v.Bytes) != "1" || v.Version != 1 {
		t.Errorf("somebody has changed the key: %+v, %v", v, err)
	}

	m, err := admin.Map(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	// call makes a call as a node would, with an empty document.
	call := func(dir, id, cluster string, kind byte) error {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		cfg := peer.Config{
			Listener: l, Self: peer.Identity{Cluster: cluster, Node: id, Incarnation: "x"}, Address: func(string) (string, bool) { return "", false }, Logger: slog.New(slog.DiscardHandler),
		}
		if dir != "" {
			if cfg.Certs, err = certs.Open(knowing(dir), cfg.Logger); err != nil {
				t.Fatal(err)
			}
		}
		network, err := peer.New(cfg)
		if err != nil {
			t.Fatal(err)
		}
		defer network.Close()
		_, err = network.CallAt(t.Context(), m.Nodes[0].Peer, append([]byte{kind}, op.EncodeDetail(struct{}{})...))
		return err
	}
	const greet, join = 1, 15 // what a node may call that has not joined
	for _, tt := range []struct{ who, dir, id, cluster string }{
		{"somebody without TLS", "", "n1", ""}, {"a user", user(ours, "n1", time.Hour), "n1", ""}, {"another node that says it is this one", node(ours, "n2"), "n1", ""}, {"another node that says it is a third", node(ours, "n2"), "n3", m.Cluster},
		{"a node that says it is a member", node(ours, "n2"), "n2", m.Cluster}, {"a node of another cluster", node(theirs, "n2"), "n2", ""}, {"a node of another cluster that says it is a member", node(theirs, "n1"), "n1", m.Cluster},
	} {
		if attempts++; call(tt.dir, tt.id, tt.cluster, greet) == nil {
			t.Errorf("%s may call", tt.who)
		}
	}
	own := node(ours, "n2")
	for kind := range byte(30) {
		err := call(own, "n2", "", kind)
		if attempts++; (err == nil) != (kind == greet || kind == join) || err != nil && !strings.Contains(err.Error(), "only members") {
			t.Errorf("a node that has not joined makes the call %d: %v", kind, err)
		}
	}
	if attempts < 60 {
		t.Errorf("only %d attempts", attempts)
	}
	intruder{t, n, with(ops)}.try(func(attempt string, refused bool, answer any) {
		if refused {
			t.Errorf("the administrator is refused, so this attempt proves nothing: %s: %v", attempt, answer)
		}
	})
}
