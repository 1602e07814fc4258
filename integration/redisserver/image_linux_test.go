package redisserver

import (
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
)

// These tests are not parallel: a script cannot run while another test's fork holds it open for writing.

func (s *site) writeScript(name, content string) {
	s.write(name, content)
	s.check(os.Chmod(s.path(name), 0o755))
}

// newImage installs the entry point, with the site's directory as its volume.
func newImage(t *testing.T) *site {
	s := newSite(t)
	script, err := os.ReadFile("../../deploy/docker/entrypoint.sh")
	s.check(err)
	s.writeScript("bin/entrypoint", strings.Replace(string(script), "volume=/data", "volume="+s.dir, 1))
	s.check(os.Symlink("entrypoint", s.path("bin/redis-server")))
	s.env = []string{"PATH=" + s.path("bin") + ":" + s.bin + ":" + os.Getenv("PATH"), "RINGRAFT_DATA=" + s.path("node"), "RINGRAFT_BIND=0.0.0.0"}
	return s
}

// stubRingraft prints its user and its arguments.
func (s *site) stubRingraft() {
	s.writeScript("bin/ringraft", "#!/bin/sh\n[ \"$1\" != help ] || exec "+s.bin+"/ringraft \"$@\"\necho \"user $(id -u) <$*>\"\n")
}

func TestEntryPointChoosesTheProgram(t *testing.T) {
	s := newImage(t)
	s.exec(s.path("bin/entrypoint"), "redis-server", "--version").exits(true, "Redis server v=7.4")
	s.stubRingraft()
	run := func(args, want string) { s.exec(s.path("bin/entrypoint"), strings.Fields(args)...).exits(true, want) }
	for _, args := range []string{"server", "server --insecure", "cluster status", "set k v", "--version", "--timeout 5s -o=json get k", "servr"} {
		run(args, "<"+args+">")
	}
	for _, args := range []string{"--maxmemory 256mb", "/etc/redis.conf", "-", "--timeout 300", "--timeout 1 --port 1", "--user app on"} {
		run(args, "<redis-server "+args+">")
	}
	run("valkey-server --port 1", "<redis-server --port 1>")
	run("sh -c redis-server", "<redis-server>")
}

func TestEntryPointTakesOverAVolumeOfRedis(t *testing.T) {
	_, noSetpriv := exec.LookPath("setpriv")
	_, noClient := exec.LookPath("redis-cli")
	if os.Getuid() != 0 || noSetpriv != nil || noClient != nil {
		t.Skip("needs root, setpriv and redis-cli")
	}
	s := newImage(t)
	s.runRedis()
	s.check(exec.Command("chown", "-R", "999:999", s.dir).Run())
	s.check(os.Chmod(s.path("dump.rdb"), 0o600))
	s.check(os.Chmod(s.dir, 0o755))
	s.user = &syscall.Credential{Gid: 65532}
	p := s.exec(s.path("bin/entrypoint"), "--port", s.port, "--save", "", "--requirepass", "x").ready()
	for check, want := range map[string]string{
		"redis-cli -a x get from":                    "dump",
		"REDISCLI_AUTH=x redis-cli ping | grep PONG": "PONG",
		"redis-cli -a x --raw incr ping":             "1\n",
		"stat -c %u " + s.path("node"):               "999",
	} {
		newSite(t).exec("sh", "-c", strings.Replace(check, "redis-cli", "redis-cli -p "+s.port, 1)).exits(true, want)
	}
	p.stop(syscall.SIGTERM)
	p.exits(true, "stopped")

	s.stubRingraft()
	s.exec(s.path("bin/entrypoint"), "server").exits(true, "user 999")
	s.check(os.RemoveAll(s.path("node")))
	s.exec(s.path("bin/entrypoint"), "server").exits(true, "user 65532")
	s.user = &syscall.Credential{Uid: 65532, Gid: 65532} // as in the default image
	s.exec(s.path("bin/entrypoint"), "redis-server").exits(true, "--user 999:999")
	s.exec(s.path("bin/entrypoint"), "server").exits(true, "user 65532")
}
