package server

import (
	"bytes"
	"errors"
	"io"
	"log/slog"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/ringraft/ringraft/internal/op"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func TestConfigErrorsNameTheField(t *testing.T) {
	t.Parallel()
	for field, cfg := range map[string]Config{
		"ID":              {ID: "a/b"},
		"Init":            {Init: []Member{{ID: "n1", Peer: "127.0.0.1"}}},
		"Groups":          {Groups: -1},
		"Replicas":        {Replicas: 8},
		"MemoryCopies":    {MemoryCopies: 1},
		"Witness":         {Witness: true},
		"MaxMemory":       {Witness: true, MaxMemory: 1 << 30},
		"Native":          {Native: "127.0.0.1:99999"},
		"Peer":            {Peer: "10.0.0.1:1"},
		"Redis":           {Redis: ":6379"},
		"HTTP":            {HTTP: "127.0.0.1"},
		"Admin":           {Admin: "10.0.0.1:7441"},
		"AdvertiseNative": {Native: ":0", Insecure: true},
		"Insecure":        {Insecure: true, Certs: "certs"},
		"AdvertisePeer":   {AdvertisePeer: "0.0.0.0:1"},
		"AdvertiseRedis":  {AdvertiseRedis: "host:1"},
		"RedisMaxWait":    {RedisMaxWait: -1},
		"TCPKeepAlive":    {TCPKeepAlive: 60},
		"RedisOrder":      {RedisOrder: "group"},
		"RedisRead":       {RedisRead: "newest"},
		"HTTPOrigins":     {HTTPOrigins: []string{"app.example"}},
		"HTTPHosts":       {HTTPHosts: []string{"https://cache.example"}},
		"MinFree":         {MinFree: -1},
		"ClientMemory":    {ClientMemory: 1 << 20},
		"Memory":          {Memory: -1},
		"StopTimeout":     {StopTimeout: time.Millisecond},
		"DownAfter":       {DownAfter: time.Millisecond},
		"Heartbeat":       {Heartbeat: time.Hour},
		"StallAfter":      {StallAfter: -1},
	} {
		node, err := New(cfg)
		var wrong *ConfigError
		if node != nil || !errors.As(err, &wrong) || wrong.Field != field || !errors.Is(err, op.ErrRefused) || !strings.HasPrefix(err.Error(), field+" ") {
			t.Errorf("%+v: %v, want an error that names %s", cfg, err, field)
		}
	}
}

func TestPortThatIsTakenIsNamed(t *testing.T) {
	t.Parallel()
	l, err := net.Listen("tcp", anyPort)
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	_, err = New(Config{Redis: l.Addr().String()})
	var wrong *ConfigError
	if !errors.As(err, &wrong) || wrong.Field != "Redis" || errors.Is(err, op.ErrRefused) {
		t.Errorf("%v, want what the system says of Redis", err)
	}
}

func TestRedisClientsAreToldOfAHost(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ redis, advertised, host string }{
		{"", "", ""}, {"127.0.0.1:0", "", "127.0.0.1"}, {"0.0.0.0:0", "", "cache1"}, {":0", "", "cache1"}, {"[::]:0", "", "cache1"}, {":0", "h:7", "h"},
	} {
		n, err := New(Config{Native: "0.0.0.0:0", AdvertiseNative: "cache1:11", Redis: c.redis, AdvertiseRedis: c.advertised, Insecure: true})
		if err != nil {
			t.Fatal(err)
		}
		if host, port, _ := net.SplitHostPort(n.Redis()); host != c.host || port == "0" {
			t.Errorf("%+v: clients are told %q", c, n.Redis())
		}
		if err := n.Close(); err != nil {
			t.Error(err)
		}
	}
}

// TestRedisClientsReadAtTheLevelOfTheirNode, if they ask for none.
func TestRedisClientsReadAtTheLevelOfTheirNode(t *testing.T) {
	t.Parallel()
	for level, want := range map[string]string{"": "$5\r\nfresh\r\n", "bounded=2s": "$12\r\nbounded 2000\r\n"} {
		n := alone(t, Config{RedisRead: level}, parts{})
		conn, err := net.Dial("tcp", n.Redis())
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		if _, err := io.WriteString(conn, "READMODE\r\nQUIT\r\n"); err != nil {
			t.Fatal(err)
		}
		if got, err := io.ReadAll(conn); err != nil || string(got) != want+"+OK\r\n" {
			t.Errorf("RedisRead %q: clients read at %q, %v", level, got, err)
		}
	}
}

// TestHTTPClientsCallANodeByItsAdvertisedNames, and by those of HTTPHosts.
func TestHTTPClientsCallANodeByItsAdvertisedNames(t *testing.T) {
	t.Parallel()
	cfg := Config{AdvertiseNative: "cache1:11", AdvertisePeer: "127.0.0.1:2", HTTPHosts: []string{"lb.example", "svc"}}
	if got, want := cfg.knownHosts(), []string{"lb.example", "svc", "cache1", "127.0.0.1"}; !slices.Equal(got, want) {
		t.Errorf("%q, want %q", got, want)
	}
}

func TestNodeSaysThatItIsInsecure(t *testing.T) {
	t.Parallel()
	for _, insecure := range []bool{false, true} {
		var log bytes.Buffer
		n, err := New(Config{Insecure: insecure, Logger: slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelWarn}))})
		if err != nil {
			t.Fatal(err)
		}
		if err := n.Close(); err != nil {
			t.Error(err)
		}
		if warned := strings.Contains(log.String(), "nothing is encrypted"); warned != insecure {
			t.Errorf("with Insecure %v the log is %q", insecure, log.String())
		}
	}
}

// TestNodesOfAClusterCanBeStartedAlike: those that Init lists form the cluster, and others join it.
func TestNodesOfAClusterCanBeStartedAlike(t *testing.T) {
	t.Parallel()
	for id, joins := range map[string]bool{"n1": false, "n2": true} {
		cfg := Config{ID: id, Init: []Member{{ID: "n1", Peer: "127.0.0.1:1"}}, Join: []string{"127.0.0.1:1"}}
		if err := cfg.checkInit(); err != nil || len(cfg.Join) == 0 || (len(cfg.Init) > 0) == joins {
			t.Errorf("%s: Init %v, Join %v, %v", id, cfg.Init, cfg.Join, err)
		}
	}
}
