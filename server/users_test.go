package server_test

import (
	"bufio"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/client/direct"
	"github.com/ringraft/ringraft/integration/testkit/issuer"
	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/server"
	"github.com/ringraft/ringraft/transport"
	"github.com/ringraft/ringraft/transport/certs"
)

// securedCluster has the users ops, an administrator, and shop, who may use keys and locks that start with "shop:", and scan, and more. It
// returns their secrets. The key "bank:1" has the value "gold".
func securedCluster(t *testing.T, more ...access.Account) (cluster *server.Local, secrets map[string]string) {
	t.Helper()
	cluster = server.NewLocal(t, server.LocalConfig{Nodes: 3})
	anybody := connect(t, cluster.Endpoints())
	for _, key := range []string{"bank:1", "shop:1"} {
		if _, err := anybody.Set(t.Context(), key, []byte("gold")); err != nil {
			t.Fatal(err)
		}
	}
	secrets = addUsers(t, cluster.Endpoints()[0], append([]access.Account{
		{Name: "shop", Rights: access.Rights{May: access.Scan, Grants: []access.Grant{{Prefix: "shop:", Read: true, Write: true}}}},
	}, more...)...)
	return cluster, secrets
}

// addUsers gives a cluster the administrator ops, and then these users. It returns their secrets.
func addUsers(t *testing.T, endpoint string, accounts ...access.Account) (secrets map[string]string) {
	t.Helper()
	secrets = map[string]string{}
	admin := connect(t, []string{endpoint})
	for _, a := range append([]access.Account{{Name: "ops", Rights: access.Rights{May: access.Admin}}}, accounts...) {
		text, kept := access.NewSecret()
		secrets[a.Name], a.Secrets = text, []access.Secret{kept}
		if err := direct.Of(admin).Change(t.Context(), clusterop.SetUser{Account: a}); err != nil {
			t.Fatal(err)
		}
		if a.Name == "ops" {
			var err error
			if admin, err = client.New(t.Context(), client.Config{Endpoints: []string{endpoint}, User: "ops", Secret: text}); err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { admin.Close() })
		}
	}
	return secrets
}

// TestRedisClientsDoWhatTheyMay tries commands as somebody without a name, and as users. An answer that is "" must not be an error.
func TestRedisClientsDoWhatTheyMay(t *testing.T) {
	t.Parallel()
	cluster, secrets := securedCluster(t)
	login, ops := "AUTH shop "+secrets["shop"], "AUTH ops "+secrets["ops"]
	for _, tt := range []struct{ commands, want string }{
		{"GET shop:1", "-NOAUTH"}, {"SET shop:1 x", "-NOAUTH"}, {"PING", "-NOAUTH"}, {"INFO", "-NOAUTH"}, {"CONFIG GET *", "-NOAUTH"}, {"CLIENT LIST", "-NOAUTH"},
		{"MULTI", "-NOAUTH"}, {"KEYS *", "-NOAUTH"}, {"EVAL return(1) 0", "-NOAUTH"}, {"FLUSHALL", "-NOAUTH"}, {"SUBSCRIBE x", "-"},
		{"AUTH wrong", "-WRONGPASS"}, {"AUTH shop wrong", "-WRONGPASS"}, {"AUTH ops " + secrets["shop"], "-WRONGPASS"}, {"AUTH nobody " + secrets["shop"], "-WRONGPASS"},
		{"HELLO 3 AUTH shop wrong", "-WRONGPASS"}, {"HELLO 2 AUTH shop " + secrets["shop"] + "|GET shop:1", "$4 gold"},
		{login + "|GET shop:1", "$4 gold"}, {login + "|RESET|GET shop:1", "-NOAUTH"}, {login + "|ACL WHOAMI", "$4 shop"},
		{login + "|GET bank:1", "-NOPERM"}, {login + "|MGET shop:1 bank:1", "-NOPERM"}, {login + "|STRLEN bank:1", "-NOPERM"}, {login + "|EXISTS bank:1", "-NOPERM"},
		{login + "|SET bank:1 x", "-NOPERM"}, {login + "|INCR bank:1", "-NOPERM"}, {login + "|APPEND bank:1 x", "-NOPERM"}, {login + "|DEL bank:1", "-NOPERM"}, {login + "|EXPIRE bank:1 1", "-NOPERM"},
		{login + "|RENAME bank:1 shop:2", "-NOPERM"}, {login + "|COPY bank:1 shop:2", "-NOPERM"}, {login + "|RENAME shop:1 bank:2", "-NOPERM"}, {login + "|GETDEL bank:1", "-NOPERM"},
		{login + "|MSET shop:1 x bank:1 x", "-NOPERM"}, {login + "|GETRANGE bank:1 0 1", "-NOPERM"}, {login + "|WATCH bank:1", "-NOPERM"}, {login + "|OBJECT ENCODING bank:1", "-NOPERM"},
		{login + "|EVAL \"return(redis.call('get','bank:1'))\" 0", "-NOPERM"}, {login + "|SCRIPT FLUSH", "-NOPERM"}, {login + "|CONFIG SET max-bytes 1GiB", "-NOPERM"}, {login + "|CLIENT KILL ID 1", "-NOPERM"},
		{login + "|CLIENT LIST", "-NOPERM"}, {login + "|SLOWLOG GET", "-NOPERM"}, {login + "|MULTI|GET bank:1|EXEC", "-EXECABORT"},
		{login + "|WATCH shop:none", "+OK"}, {login + "|KEYS *", "*1 $6"}, {login + "|SET shop:1 gold", "+OK"}, {login + "|INCR shop:n", ":1"},
		{login + "|ACL SETUSER shop allkeys", "-NOPERM"}, {login + "|ACL LIST", "-NOPERM"}, {login + "|ACL DELUSER ops", "-NOPERM"},
		{login + "|PUBLISH shop:news x", ":0"}, {login + "|PUBSUB CHANNELS", "*0"}, // before the subscribers: a node takes a moment to notice that one has left
		{login + "|HELLO 3|SUBSCRIBE shop:news", ">3 $9"}, {login + "|HELLO 3|PSUBSCRIBE shop:*", ">3 $10"},
		{login + "|SUBSCRIBE shop:news bank:news", "-NOPERM"}, {login + "|SSUBSCRIBE bank:news", "-NOPERM"}, {login + "|PSUBSCRIBE *", "-NOPERM"}, {login + "|PSUBSCRIBE [s]hop:*", "-NOPERM"},
		{login + "|PUBLISH bank:news x", "-NOPERM"}, {login + "|SPUBLISH bank:news x", "-NOPERM"}, {login + "|PUBSUB NUMSUB bank:news", "-NOPERM"}, {login + "|MULTI|PUBLISH bank:news x|EXEC", "-EXECABORT"},
		{ops + "|ACL SETUSER brief on >short +@read ~*", "+OK"}, {ops + "|ACL SETUSER guest +flushal", "-ERR"}, {ops + "|ACL DELUSER ops", "-ERR"},
		{ops + "|ACL SETUSER guest on >correct-horse-battery ~shop:* +@read", "+OK"}, {"AUTH guest correct-horse-battery|GET shop:1", "$4 gold"},
		{"AUTH guest correct-horse-battery|SET shop:1 x", "-NOPERM"}, {"AUTH guest correct-horse-battery|GET bank:1", "-NOPERM"},
		{ops + "|ACL SETUSER guest %R~bank:*", "+OK"}, {"AUTH guest correct-horse-battery|GET bank:1", "$4 gold"},
		{ops + "|ACL SETUSER guest +@scripting", "+OK"}, {"AUTH guest correct-horse-battery|EVAL \"return(redis.call('slowlog','len'))\" 0", "-NOPERM"}, {ops + "|ACL DELUSER guest", ":1"}, {"AUTH guest correct-horse-battery", "-WRONGPASS"},
		{ops + "|GET bank:1", "$4 gold"}, {ops + "|EVAL \"return(redis.call('get','bank:1'))\" 0", "$4 gold"},
	} {
		commands := strings.Split(tt.commands, "|")
		if got := lastOverRedis(t, cluster.Redis()[1], commands); !strings.HasPrefix(got, tt.want) {
			t.Errorf("%s: %q, want %q", strings.Replace(tt.commands, secrets["shop"], "…", 1), got, tt.want)
		}
	}
}

// TestTheSlowLogHasNoSecrets, though a login with a password takes long.
func TestTheSlowLogHasNoSecrets(t *testing.T) {
	t.Parallel()
	cluster, secrets := securedCluster(t)
	const password = "correct-horse-battery"
	got := lastOverRedis(t, cluster.Redis()[0], []string{
		"AUTH ops " + secrets["ops"], "CONFIG SET slowlog-log-slower-than 0", "GET shop:1", "ACL SETUSER guest on >" + password, "AUTH guest " + password,
		"HELLO 2 AUTH guest " + password, "AUTH ops " + secrets["ops"], "SLOWLOG GET 100",
	})
	if !strings.Contains(got, "shop:1") || strings.Contains(got, password) || strings.Contains(got, secrets["ops"]) {
		t.Errorf("the slow log is %s", got)
	}
}

// lastOverRedis returns the lines of the answer to the last command.
func lastOverRedis(t *testing.T, address string, commands []string) string {
	t.Helper()
	conn, err := net.Dial("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	in := bufio.NewReader(conn)
	for i, command := range commands {
		end := fmt.Sprint("end of ", i)
		fmt.Fprintf(conn, "%s\r\nECHO \"%s\"\r\n", command, end)
		var lines []string
		for {
			text, err := in.ReadString('\n')
			if text = strings.TrimSuffix(text, "\r\n"); err != nil || text == end || len(lines) > 0 && (text == "+QUEUED" || strings.HasPrefix(text, "-ERR Can't execute 'echo'") || strings.HasPrefix(text, "-NOAUTH") || strings.HasSuffix(text, "the 'echo' command")) {
				break // after an error, the server may have closed the connection
			}
			lines = append(lines, text)
		}
		if i == len(commands)-1 {
			return strings.Join(lines, " ")
		}
	}
	return ""
}

// TestHTTPClientsDoWhatTheyMay tries requests as somebody without a name, and as users. Users choose their idempotency keys without
// knowing those of others.
func TestHTTPClientsDoWhatTheyMay(t *testing.T) {
	t.Parallel()
	cluster, secrets := securedCluster(t)
	for _, tt := range []struct {
		user, method, path, body string
		want                     int
	}{
		{"", "GET", "/shop:1", "", 401}, {"", "PUT", "/shop:1", "x", 401}, {"", "GET", "/-/scan", "", 401}, {"", "POST", "/-/transactions", `{}`, 401}, {"", "GET", "/-/openapi.json", "", 200},
		{"wrong", "GET", "/shop:1", "", 401},
		{"shop", "GET", "/shop:1", "", 200}, {"shop", "PUT", "/shop:1", "x", 200}, {"shop", "GET", "/bank:1", "", 403}, {"shop", "PUT", "/bank:1", "x", 403}, {"shop", "DELETE", "/bank:1", "", 403},
		{"ops", "GET", "/bank:1", "", 200}, {"ops", "PUT", "/shop:1", "y", 200},
	} {
		r, err := http.NewRequestWithContext(t.Context(), tt.method, "http://"+cluster.HTTP()[2]+tt.path, strings.NewReader(tt.body))
		if err != nil {
			t.Fatal(err)
		}
		r.Header.Set("Idempotency-Key", tt.path)
		if tt.user != "" {
			r.SetBasicAuth(tt.user, secrets[tt.user])
		}
		res, err := http.DefaultClient.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		text, _ := io.ReadAll(res.Body)
		res.Body.Close()
		if res.StatusCode != tt.want && !(tt.want == 200 && res.StatusCode < 300) {
			t.Errorf("%s %s as %q: %s %s, want %d", tt.method, tt.path, tt.user, res.Status, text, tt.want)
		}
	}
}

// TestSessionsBelongToTheirUser: otherwise a user could take the place of another one's next write.
func TestSessionsBelongToTheirUser(t *testing.T) {
	t.Parallel()
	cluster, secrets := securedCluster(t)
	// ask sends a request of a user to the node that leads.
	ask := func(name string, req op.Request) op.Result {
		t.Helper()
		for _, address := range cluster.Endpoints() {
			conn, err := transport.Dial(t.Context(), address, transport.ConnConfig{})
			if err != nil {
				t.Fatal(err)
			}
			defer conn.Close()
			if res, err := conn.Do(t.Context(), &op.Request{Op: clusterop.Login{Name: name, Secret: secrets[name]}}); err != nil || res.Err != nil {
				t.Fatal(res.Err, err)
			}
			res, err := conn.Do(t.Context(), &req)
			if err != nil {
				t.Fatal(err)
			}
			if res.Err.Next() != op.AskElsewhere {
				return res
			}
		}
		t.Fatal("no node leads")
		return op.Result{}
	}
	key := []byte("shop:1")
	open := op.Request{Op: op.OpenSession{OnSlot: op.XXHash.SlotOf(key), TTL: 60_000}}
	theirs, own := ask("ops", open), ask("shop", open)
	if theirs.Err != nil || own.Err != nil {
		t.Fatal(theirs.Err, own.Err)
	}
	write := op.Request{Session: uint64(own.Number), Sequence: 1, Op: op.Set{Key: key, Value: []byte("x")}}
	if res := ask("shop", write); res.Err != nil {
		t.Errorf("a write in the own session: %v", res.Err)
	}
	write.Session = uint64(theirs.Number)
	if res := ask("shop", write); !res.Err.Is(op.ErrForbidden) {
		t.Errorf("a write in another user's session: %+v", res)
	}
}

// TestACertificateIsALogin: whoever has the certificate of a user needs no secret, on any port.
func TestACertificateIsALogin(t *testing.T) {
	t.Parallel()
	m := issuer.New(t)
	n := start(t, m.Issue(certs.Name{Node: "n1"}, time.Hour))
	tlsOf := func(user string) *tls.Config { return load(t, m.Issue(certs.Name{User: user}, time.Hour)) }
	connectAs := func(user string) *client.Client {
		c, err := client.New(t.Context(), client.Config{Endpoints: []string{n.Native()}, TLS: tlsOf(user)})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { c.Close() })
		return c
	}
	ops := connectAs("ops")
	if _, err := ops.Set(t.Context(), "shop:1", []byte("gold")); err != nil {
		t.Fatal(err)
	}
	for _, a := range []access.Account{
		{Name: "ops", Rights: access.Rights{May: access.Admin}},
		{Name: "shop", Rights: access.Rights{Grants: []access.Grant{{Prefix: "shop:", Read: true}}}},
	} {
		if err := direct.Of(ops).Change(t.Context(), clusterop.SetUser{Account: a}); err != nil {
			t.Fatal(err)
		}
	}
	shop := connectAs("shop")
	if v, err := shop.Get(t.Context(), "shop:1"); err != nil || string(v.Bytes) != "gold" {
		t.Errorf("%q, %v", v.Bytes, err)
	}
	if _, err := shop.Set(t.Context(), "shop:1", nil); !errors.Is(err, op.ErrForbidden) {
		t.Errorf("a write by a reader: %v", err)
	}
	if _, err := client.New(t.Context(), client.Config{Endpoints: []string{n.Native()}, TLS: tlsOf("nobody")}); !errors.Is(err, op.ErrForbidden) {
		t.Errorf("a certificate of a user whom the cluster does not have: %v", err)
	}
	cfg := tlsOf("shop")
	cfg.ServerName = "127.0.0.1"
	conn, err := tls.Dial("tcp", n.Redis(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	answer := make([]byte, 64)
	if _, err = io.WriteString(conn, "GET shop:1\r\n"); err == nil {
		_, err = conn.Read(answer)
	}
	if err != nil || !strings.HasPrefix(string(answer), "$4\r\n") {
		t.Errorf("Redis: %q, %v", answer, err)
	}
	web := http.Client{Transport: &http.Transport{TLSClientConfig: cfg, DisableKeepAlives: true}}
	r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "https://"+n.HTTP()+"/shop:1", http.NoBody)
	if err != nil {
		t.Fatal(err)
	}
	res, err := web.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	if res.StatusCode != http.StatusOK {
		t.Errorf("HTTP: %s", res.Status)
	}
}
