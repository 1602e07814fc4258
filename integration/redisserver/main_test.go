// Package redisserver tests the program in place of redis-server, with real processes.
package redisserver

import (
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/ringraft/ringraft/integration/testkit/cluster"
)

const patience = time.Minute

func TestMain(m *testing.M) {
	flag.Parse()
	if testing.Short() {
		return // linking the program takes seconds
	}
	defer cluster.RemovePrograms()
	m.Run()
}

// site is a directory and a port, at which servers run one after the other.
type site struct {
	*testing.T
	dir   string
	bin   string // a directory with the program as ringraft and as redis-server
	ports *cluster.Ports
	port  string
	env   []string
	user  *syscall.Credential
}

func newSite(t *testing.T) *site {
	dir, err := os.MkdirTemp("", "site") // short enough for a socket
	s := &site{T: t, dir: dir, bin: filepath.Dir(cluster.Program(t)), ports: cluster.ReservePorts(t)}
	s.check(err)
	t.Cleanup(func() { os.RemoveAll(dir) })
	s.port = s.ports.Next()
	if err := os.Symlink("ringraft", s.bin+"/redis-server"); !errors.Is(err, fs.ErrExist) {
		s.check(err)
	}
	return s
}

func (s *site) check(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

func (s *site) path(name string) string { return filepath.Join(s.dir, name) }

func (s *site) write(name, content string) {
	s.check(os.MkdirAll(filepath.Dir(s.path(name)), 0o755))
	s.check(os.WriteFile(s.path(name), []byte(content), 0o600))
}

// read returns "" for a missing file.
func (s *site) read(name string) string {
	content, _ := os.ReadFile(s.path(name))
	return string(content)
}

func (s *site) eventually(what string, done func() bool) {
	s.Helper()
	deadline := time.After(patience)
	for !done() {
		select {
		case <-deadline:
			s.Fatalf("waited in vain for %s; output: %s", what, s.read("output"))
		case <-time.After(10 * time.Millisecond):
		}
	}
}

// process writes to its site's file output.
type process struct {
	*site
	*cluster.Process
}

func (s *site) exec(program string, args ...string) *process {
	s.Helper()
	s.write("output", "")
	cmd := exec.Command(program, args...)
	cmd.Dir = s.dir
	cmd.Env = cluster.Env(s.env...)
	cmd.Stdin = strings.NewReader(s.read("input"))
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: s.user}
	p, err := cluster.Start(cmd, s.path("output"))
	s.check(err)
	s.Cleanup(p.Kill)
	return &process{s, p}
}

// start runs redis-server at the site's port.
func (s *site) start(args string) *process {
	return s.exec(s.bin+"/redis-server", strings.Fields(args+" --port "+s.port)...)
}

func (s *site) startPlainServer() *process {
	return s.exec(s.bin+"/ringraft", "server", "--port", s.port, "--native", "127.0.0.1:0", "--peer", s.ports.NextAddress())
}

func (p *process) prints(text string) *process {
	p.Helper()
	p.check(p.AwaitLog(patience, text))
	return p
}

func (p *process) ready() *process {
	p.Helper()
	return p.prints("Ready to accept connections")
}

func (p *process) exits(success bool, text string) {
	p.Helper()
	code, err := p.Wait(patience)
	p.check(err)
	p.prints(text)
	if (code == 0) != success {
		p.Fatalf("%v: %s", p.Cmd.ProcessState, p.read("output"))
	}
}

func (p *process) stop(signal os.Signal) {
	p.Helper()
	_ = p.Signal(signal) // it may have ended
	_, err := p.Wait(patience)
	p.check(err)
}

// dial connects as soon as the port is open.
func (s *site) dial(network, address string) (conn redis.Conn) {
	s.Helper()
	s.eventually(address, func() bool {
		var err error
		conn, err = redis.Dial(network, address, redis.DialReadTimeout(patience))
		return err == nil
	})
	s.Cleanup(func() { conn.Close() })
	return conn
}

// expect runs lines of the form "COMMAND => part of the reply" on a new connection.
func (s *site) expect(lines ...string) {
	s.Helper()
	s.expectOn(s.dial("tcp", "127.0.0.1:"+s.port), lines...)
}

func (s *site) expectOn(conn redis.Conn, lines ...string) {
	s.Helper()
	for _, line := range lines {
		command, want, _ := strings.Cut(line, " => ")
		words := strings.Fields(command)
		reply, err := conn.Do(words[0], redis.Args{}.AddFlat(words[1:])...)
		got := fmt.Sprintf("%s", reply)
		if n, ok := reply.(int64); ok {
			got = fmt.Sprintf("(%d)", n)
		}
		if !strings.Contains(got, want) {
			s.Errorf("%s: got %s, %v; want %s", command, got, err, want)
		}
	}
}
