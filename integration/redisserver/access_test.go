package redisserver

import (
	"crypto/tls"
	"fmt"
	"os"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/integration/testkit/issuer"
	"github.com/ringraft/ringraft/transport/certs"
)

func (s *site) native() string {
	return regexp.MustCompile(`redis-server" .*native=(\S+)`).FindStringSubmatch(s.read("output"))[1]
}

// listensOn counts the TCP ports of the process, if the system has /proc.
func (p *process) listensOn(want int) {
	p.Helper()
	proc := fmt.Sprint("/proc/", p.Pid())
	files, err := os.ReadDir(proc + "/fd")
	if err != nil {
		return
	}
	own := map[string]bool{}
	for _, f := range files {
		target, _ := os.Readlink(proc + "/fd/" + f.Name())
		own[target] = true
	}
	v4, _ := os.ReadFile(proc + "/net/tcp")
	v6, _ := os.ReadFile(proc + "/net/tcp6")
	listening := map[string]bool{}
	for line := range strings.Lines(string(v4) + string(v6)) {
		fields := strings.Fields(line)
		if fields[3] == "0A" && own["socket:["+fields[9]+"]"] {
			listening[fields[1]] = true
		}
	}
	if len(listening) != want {
		p.Errorf("the process listens on %v, want %d ports", listening, want)
	}
}

func TestAnOpenPortNeedsAChoice(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.start("--bind 0.0.0.0 --user app on >x").exits(false, "protected-mode no")
	s.start("").ready().prints("only this machine").stop(os.Kill)
	s.env = []string{"RINGRAFT_BIND=0.0.0.0"} // as in the image
	s.start("").exits(false, "protected-mode no")
	s.start("--protected-mode no").ready()
	s.expect("PING => PONG")
}

func TestUsersFollowEditsOfTheFile(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.write("users.acl", "user default off\nuser app on >x ~app:* +@all -@dangerous\n")
	p := s.start("--aclfile users.acl")
	s.expect("CONFIG GET * => NOAUTH") // the first client
	p.ready()
	s.expect("AUTH ringraft-locked x => WRONGPASS", "AUTH app x => OK", "SET app:1 v => OK", "GET other => NOPERM", "FLUSHALL => NOPERM",
		"PUBLISH app:1 v => NOPERM")
	newSite(t).exec(s.bin+"/ringraft", "get", "app:1", "--endpoints", s.native()).exits(false, "log")
	p.stop(os.Kill)

	for _, password := range []string{"y", "other"} {
		p = s.start("--requirepass y")
		s.expect("CONFIG GET * => NOAUTH")
		p.ready()
		s.expect("AUTH app x => WRONGPASS", "AUTH "+password+" => OK", "ACL USERS => [default]", "CONFIG SET requirepass other => OK")
		p.stop(syscall.SIGTERM)
	}

	s.start("--requirepass z --user app on hunter2").exits(false, "argument 3: user: a rule is not supported")
	if strings.Contains(s.read("output"), "hunter2") {
		t.Error("the error shows a password")
	}
	s.start("").ready()
	s.expect("GET app:1 => v")
}

func TestASocketAndTLSHaveNoWayAround(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	ca := issuer.New(t)
	tlsPort := s.port
	s.port = "0"
	s.write("appendonly.aof", appendOnlyFile("SET k loaded"))
	p := s.start("--appendonly yes --unixsocket socket --unixsocketperm 600").ready()
	p.listensOn(0)
	s.expectOn(s.dial("unix", s.path("socket")), "GET k => loaded")
	socket, err := os.Stat(s.path("socket"))
	if err != nil || socket.Mode().Perm() != 0o600 {
		t.Errorf("the socket: %v, %v", socket, err)
	}
	p.stop(os.Kill)

	s.start(fmt.Sprintf("--bind 127.0.0.1 --tls-port %s --tls-cert-file %[2]s/tls.crt --tls-key-file %[2]s/tls.key --tls-ca-cert-file %[2]s/ca.crt",
		tlsPort, ca.Issue(certs.Name{Node: "any"}, time.Hour, "127.0.0.1"))).ready().listensOn(1)
	certified, err := client.LoadCerts(ca.Issue(certs.Name{User: "app"}, time.Hour), nil)
	s.check(err)
	for cfg, admitted := range map[*tls.Config]bool{certified: true, {RootCAs: certified.RootCAs}: false} {
		conn, err := redis.Dial("tcp", "127.0.0.1:"+tlsPort, redis.DialUseTLS(true), redis.DialTLSConfig(cfg))
		if err == nil {
			_, err = conn.Do("PING")
			conn.Close()
		}
		if (err == nil) != admitted {
			t.Errorf("with a certificate: %v; got %v", admitted, err)
		}
	}
}
