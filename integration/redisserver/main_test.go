// Package redisserver tests the program in place of redis-server, with real processes.
package redisserver

import (
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/gomodule/redigo/redis"
)

const patience = time.Minute

// bin has the program as ringraft and as redis-server. TestMain sets it.
var bin string

func TestMain(m *testing.M) {
	flag.Parse()
	if testing.Short() {
		return // linking the program takes seconds
	}
	var err error
	bin, err = os.MkdirTemp("", "ringraft-bin-")
	if err != nil {
		panic(err)
	}
	defer os.RemoveAll(bin)
	build := exec.Command("go", "build", "-buildvcs=false", "-ldflags=-w", "-o", bin, "github.com/ringraft/ringraft/cmd/ringraft")
	build.Stderr = os.Stderr
	if err := errors.Join(build.Run(), os.Chmod(bin, 0o755), os.Symlink("ringraft", bin+"/redis-server")); err != nil {
		panic(err)
	}
	m.Run()
}

// site is a directory and a port, at which servers run one after the other.
type site struct {
	*testing.T
	dir  string
	port string
	env  []string
	user *syscall.Credential
}

func newSite(t *testing.T) *site {
	dir, err := os.MkdirTemp("", "site") // short enough for a socket
	s := &site{T: t, dir: dir}
	s.check(err)
	t.Cleanup(func() { os.RemoveAll(dir) })
	s.port = s.freePort()
	return s
}

func (s *site) check(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

// takenPorts has those that freePort has returned.
var takenPorts sync.Map

// freePort stays below the ports that the system gives out, since another socket could get such a port before the server listens.
func (s *site) freePort() string {
	const first, count = 20_000, 6000
	for range 1000 {
		port := fmt.Sprint(first + rand.IntN(count))
		if _, taken := takenPorts.LoadOrStore(port, nil); taken {
			continue
		}
		l, err := net.Listen("tcp", "127.0.0.1:"+port)
		if err == nil {
			s.check(l.Close())
			return port
		}
	}
	s.Fatal("no port is free")
	return ""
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
	cmd   *exec.Cmd
	ended chan struct{}
}

func (s *site) exec(program string, args ...string) *process {
	output, err := os.Create(s.path("output"))
	s.check(err)
	defer output.Close()
	p := &process{site: s, cmd: exec.Command(program, args...), ended: make(chan struct{})}
	p.cmd.Dir = s.dir
	p.cmd.Env = append(os.Environ(), s.env...)
	p.cmd.Stdin = strings.NewReader(s.read("input"))
	p.cmd.Stdout = output
	p.cmd.Stderr = output
	p.cmd.SysProcAttr = &syscall.SysProcAttr{Credential: s.user}
	s.check(p.cmd.Start())
	go func() {
		_ = p.cmd.Wait()
		close(p.ended)
	}()
	s.Cleanup(func() { p.stop(os.Kill) })
	return p
}

// start runs redis-server at the site's port.
func (s *site) start(args string) *process {
	return s.exec(bin+"/redis-server", strings.Fields(args+" --port "+s.port)...)
}

func (s *site) startPlainServer() *process {
	return s.exec(bin+"/ringraft", "server", "--port", s.port, "--native", "127.0.0.1:0", "--peer", "127.0.0.1:"+s.freePort())
}

func (p *process) hasEnded() bool {
	select {
	case <-p.ended:
		return true
	default:
		return false
	}
}

func (p *process) prints(text string) *process {
	p.Helper()
	p.eventually(text, func() bool { return p.hasEnded() || strings.Contains(p.read("output"), text) })
	if !strings.Contains(p.read("output"), text) {
		p.Fatalf("%q: got %s, want %q", p.cmd.Args, p.read("output"), text)
	}
	return p
}

func (p *process) ready() *process {
	p.Helper()
	return p.prints("Ready to accept connections")
}

func (p *process) exits(success bool, text string) {
	p.Helper()
	p.eventually("the exit", p.hasEnded)
	p.prints(text)
	if p.cmd.ProcessState.Success() != success {
		p.Fatalf("%v: %s", p.cmd.ProcessState, p.read("output"))
	}
}

func (p *process) stop(signal os.Signal) {
	_ = p.cmd.Process.Signal(signal) // it may have ended
	p.eventually("the exit", p.hasEnded)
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
