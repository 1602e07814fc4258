package server

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

func startReady(t *testing.T, cfg Config) *Node {
	t.Helper()
	cfg.Groups = 1
	n, err := New(cfg)
	succeed(t, err)
	t.Cleanup(func() { succeed(t, n.Close()) })
	succeed(t, n.Ready(t.Context()))
	return n
}

func succeed(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// The name is short, because it is a part of the socket's path.
func TestUnix(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "s")
	refused := func(want string) {
		t.Helper()
		_, err := New(Config{UnixSocket: path, Redis: anyPort, RedisAlso: []string{anyPort}})
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Fatalf("got %v, want %q", err, want)
		}
	}
	succeed(t, os.WriteFile(path, nil, 0o600))
	refused("not a socket")
	succeed(t, os.Remove(path))
	other, err := net.ListenUnix("unix", &net.UnixAddr{Name: path})
	succeed(t, err)
	refused("another process")
	other.SetUnlinkOnClose(false)
	other.Close()

	n := startReady(t, Config{UnixSocket: path, UnixSocketPerm: 0o660, RedisMode: standaloneMode})
	file, err := os.Stat(path)
	succeed(t, err)
	if file.Mode().Perm() != 0o660 {
		t.Errorf("the mode is %v, want 660", file.Mode())
	}
	conn, err := net.Dial("unix", path)
	succeed(t, err)
	defer conn.Close()
	succeed(t, conn.SetDeadline(time.Now().Add(localPatience)))
	lines := bufio.NewScanner(conn)
	for i := range 50 { // enough for an event loop to take over
		fmt.Fprintln(conn, "INCR n")
		readLine(t, lines, fmt.Sprint(":", i+1))
	}
	fmt.Fprintln(conn, "RPUSH l job\nBLPOP l 0\nROLE\nCLIENT LIST\nQUIT")
	rest, _ := io.ReadAll(conn)
	for _, want := range []string{"job", "master", " addr=" + path + ":0 laddr=" + path + ":0 ", " flags=U "} {
		if !strings.Contains(string(rest), want) {
			t.Errorf("got %q, want %q in it", rest, want)
		}
	}
	conn.Close()
	succeed(t, n.Close())
	if _, err := os.Lstat(path); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the socket after the stop: %v", err)
	}
}

func TestAnOpenRedisPortNeedsAChoice(t *testing.T) {
	t.Parallel()
	const all = "0.0.0.0:1"
	for name, test := range map[string]struct {
		cfg  Config
		want string
	}{
		"the node's TLS":         {Config{Certs: "d"}, "protected"},
		"no TLS":                 {Config{Certs: "d", RedisTLS: "off"}, "protected"},
		"a password":             {Config{Certs: "d", RedisTLS: "off", RequirePass: "p"}, "protected"},
		"insecure":               {Config{Certs: "d", RedisTLS: "off", Insecure: true}, "open"},
		"a plain port":           {Config{Certs: "d", RedisPlain: []string{all}, RedisClientAuth: "yes"}, "protected"},
		"another certificate":    {Config{Certs: "d", RedisCert: "c", RedisKey: "k"}, "protected"},
		"only that":              {Config{RedisCert: "c", RedisKey: "k"}, "refused"},
		"client certificates":    {Config{RedisCert: "c", RedisKey: "k", RedisCA: "a", RedisClientAuth: "yes"}, "protected"},
		"a password without TLS": {Config{Insecure: true, RequirePass: "p"}, "protected"},
		"no protected mode":      {Config{Certs: "d", ProtectedMode: "no"}, "open"},
	} {
		test.cfg.Redis = all
		cfg, err := test.cfg.withDefaults()
		got := "open"
		if !cfg.isUnprotected() {
			got = "protected"
		}
		if err != nil {
			got = "refused"
		}
		if got != test.want {
			t.Errorf("%s: %s (%v), want %s", name, got, err, test.want)
		}
	}
}
