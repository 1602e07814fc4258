package deploy

import (
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/ringraft/ringraft/integration/testkit/cluster"
	"github.com/ringraft/ringraft/integration/testkit/livecluster"
	"github.com/ringraft/ringraft/integration/testkit/suite"
)

var debFlag = flag.String("deb", "", "the package for Debian that is installed in a test: `FILE`")

// TestDebianPackage installs the package, changes its settings, starts the service, upgrades it, removes it and purges it. All of this
// happens in a directory that has little more than a shell. systemd does not run there: a script notes what the package
// asks of it, and the test does that.
func TestDebianPackage(t *testing.T) {
	t.Parallel()
	if *debFlag == "" {
		t.Skip("needs a package: run .ci/run packages")
	}
	root := newRoot(t)
	root.dpkg("--install", *debFlag)
	root.asked("daemon-reload", "try-restart ringraft.service")
	root.verifyUnit()
	if stat, err := os.Stat(filepath.Join(root.dir, "etc/ringraft/credentials.env")); err != nil || stat.Mode().Perm() != 0o600 {
		t.Errorf("credentials.env: %v, %v; want a file that only root may read", stat, err)
	}

	addresses := livecluster.FreeAddresses(t, 6)
	settings := root.read("/etc/ringraft/ringraft.env")
	for i, old := range []string{"127.0.0.1:7401", "127.0.0.1:7411", "127.0.0.1:6379", "127.0.0.1:7431", "127.0.0.1:7441", "127.0.0.1:26379"} {
		settings = strings.ReplaceAll(settings, old, addresses[i])
	}
	root.write("/etc/ringraft/ringraft.env", settings)
	cli := func(args ...string) func() error {
		return func() error { return root.run("/usr/bin/ringraft", append(args, "--endpoints", addresses[0])...) }
	}
	service := root.service()
	t.Cleanup(func() {
		service.End()
		if t.Failed() {
			t.Log(service.WholeLog())
		}
	})
	service.Start()
	suite.Eventually(t, "the service takes a write", cli("set", "k", "v"))

	root.dpkg("--install", otherPackage(t, *debFlag, "1000.", func(s string) string { return s + "# newer\n" }))
	root.asked("daemon-reload", "try-restart ringraft.service")
	service.Stop()
	service.Start()
	suite.Eventually(t, "the service has its data after the upgrade", cli("get", "k"))
	if got := root.read("/etc/ringraft/ringraft.env"); got != settings {
		t.Errorf("after the upgrade the settings are\n%s", got)
	}

	service.Stop() // as the package asks for it
	root.dpkg("--remove", "ringraft")
	root.asked("disable --now ringraft.service")
	root.has("/usr/bin/ringraft", false)
	root.has("/etc/ringraft/ringraft.env", true)
	root.dpkg("--purge", "ringraft")
	root.has("/etc/ringraft/ringraft.env", false)
	root.has("/var/lib/ringraft/data", true)

	sentinel := regexp.MustCompile(`(?m)^RINGRAFT_SENTINEL=.*`)
	root.dpkg("--install", otherPackage(t, *debFlag, "0.", func(s string) string { return sentinel.ReplaceAllString(s, "") }))
	root.dpkg("--install", *debFlag)
	if got := root.read("/etc/ringraft/ringraft.env"); sentinel.MatchString(got) || !sentinel.MatchString(settings) {
		t.Errorf("want Sentinel after an install, and not after an upgrade without it:\n%s\n%s", settings, got)
	}
}

// otherPackage returns the same package with a prefix before its version, and with other settings in its configuration file.
func otherPackage(t *testing.T, deb, prefix string, settings func(string) string) string {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "other")
	command(t, "dpkg-deb", "--raw-extract", deb, dir)
	for name, change := range map[string]func(string) string{
		"DEBIAN/control":            func(s string) string { return regexp.MustCompile(`(?m)^Version: `).ReplaceAllString(s, "${0}"+prefix) },
		"etc/ringraft/ringraft.env": settings,
	} {
		path := filepath.Join(dir, name)
		text, err := os.ReadFile(path)
		if err = errors.Join(err, os.WriteFile(path, []byte(change(string(text))), 0o640)); err != nil {
			t.Fatal(err)
		}
	}
	command(t, "dpkg-deb", "-Zgzip", "-z1", "--build", dir, dir+".deb")
	return dir + ".deb"
}

func command(t *testing.T, name string, args ...string) {
	t.Helper()
	if out, err := exec.Command(name, args...).CombinedOutput(); err != nil {
		t.Fatalf("%s %q: %v\n%s", name, args, err, out)
	}
}

// systemRoot is a directory with what the scripts of a package call.
type systemRoot struct {
	t   *testing.T
	dir string
}

func newRoot(t *testing.T) systemRoot {
	t.Helper()
	r := systemRoot{t, t.TempDir()}
	for _, dir := range []string{"bin", "sbin", "lib", "lib64"} {
		if err := errors.Join(os.MkdirAll(filepath.Join(r.dir, "usr", dir), 0o755), os.Symlink("usr/"+dir, filepath.Join(r.dir, dir))); err != nil {
			t.Fatal(err)
		}
	}
	for _, dir := range []string{"etc", "run/systemd/system", "var/lib/dpkg/info", "var/lib/dpkg/updates", "dev", "proc", "tmp"} {
		if err := os.MkdirAll(filepath.Join(r.dir, dir), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	r.write("/var/lib/dpkg/status", "")
	r.write("/proc/meminfo", "MemTotal: 4194304 kB\n") // for --memory auto
	r.write("/etc/passwd", "root:x:0:0:root:/:/bin/sh\n")
	r.write("/etc/group", "root:x:0:\n")
	r.program("/usr/bin/systemctl", "#!/bin/sh\necho \"$*\" >>/asked\n")
	for _, name := range []string{"sh", "grep", "sed", "rm", "chgrp", "chown", "getent", "useradd", "systemd-sysusers"} {
		path, err := exec.LookPath(name)
		if err != nil {
			continue // the scripts call useradd if there is no systemd-sysusers
		}
		libraries, err := exec.Command("ldd", path).Output()
		if err != nil {
			t.Fatalf("ldd %s: %v", path, err)
		}
		for _, file := range append(regexp.MustCompile(`/\S+`).FindAllString(string(libraries), -1), path) {
			content, err := os.ReadFile(file)
			if err = errors.Join(err, os.MkdirAll(filepath.Join(r.dir, filepath.Dir(file)), 0o755)); err != nil {
				t.Fatal(err)
			}
			r.program(file, string(content))
		}
	}
	return r
}

func (r systemRoot) read(path string) string {
	r.t.Helper()
	text, err := os.ReadFile(filepath.Join(r.dir, path))
	if err != nil {
		r.t.Fatal(err)
	}
	return string(text)
}

func (r systemRoot) write(path, text string) {
	r.t.Helper()
	if err := os.WriteFile(filepath.Join(r.dir, path), []byte(text), 0o644); err != nil {
		r.t.Fatal(err)
	}
}

// program writes a file that can be run.
func (r systemRoot) program(path, text string) {
	r.t.Helper()
	r.write(path, text)
	if err := os.Chmod(filepath.Join(r.dir, path), 0o755); err != nil {
		r.t.Fatal(err)
	}
}

func (r systemRoot) has(path string, want bool) {
	r.t.Helper()
	if _, err := os.Stat(filepath.Join(r.dir, path)); errors.Is(err, fs.ErrNotExist) == want {
		r.t.Errorf("%s: %v; it should exist: %v", path, err, want)
	}
}

func (r systemRoot) dpkg(args ...string) {
	r.t.Helper()
	command(r.t, "dpkg", append([]string{"--root=" + r.dir, "--force-confold"}, args...)...)
}

// asked checks what the package has asked of systemd since the last call.
func (r systemRoot) asked(want ...string) {
	r.t.Helper()
	if got := strings.TrimSpace(r.read("/asked")); got != strings.Join(want, "\n") {
		r.t.Errorf("the package asks systemd for\n%s\nwant %q", got, want)
	}
	r.write("/asked", "")
}

// run runs a program of the directory.
func (r systemRoot) run(path string, args ...string) error {
	cmd := exec.Command(path, args...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Chroot: r.dir}
	cmd.Dir = "/"
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s %q: %w: %s", path, args, err, out)
	}
	return nil
}

// verifyUnit lets systemd read the installed unit. It complains of nothing, also not of a misspelt line.
func (r systemRoot) verifyUnit() {
	r.t.Helper()
	if _, err := exec.LookPath("systemd-analyze"); err != nil {
		r.t.Log("the unit is not checked: there is no systemd-analyze")
		return
	}
	for _, target := range []string{"sysinit", "basic", "shutdown", "network-online", "multi-user"} {
		r.write("/usr/lib/systemd/system/"+target+".target", "[Unit]\nDescription="+target+"\n")
	}
	if out, err := exec.Command("systemd-analyze", "verify", "--man=no", "--root="+r.dir, "ringraft.service").CombinedOutput(); err != nil || len(out) > 0 {
		r.t.Errorf("systemd-analyze verify: %v\n%s", err, out)
	}
}

// service returns the process that the installed unit describes, with its user, settings and directory.
func (r systemRoot) service() *livecluster.Node {
	r.t.Helper()
	unit := r.read("/usr/lib/systemd/system/ringraft.service")
	field := func(name string) string {
		found := regexp.MustCompile(`(?m)^` + name + `=(.+)$`).FindStringSubmatch(unit)
		if found == nil {
			r.t.Fatalf("the unit has no %s", name)
		}
		return found[1]
	}
	state := "/var/lib/" + field("StateDirectory")
	if err := errors.Join(os.MkdirAll(filepath.Join(r.dir, state), 0o700), r.run("/usr/bin/chown", field("User"), state)); err != nil {
		r.t.Fatal(err)
	}
	settings := regexp.MustCompile(`(?m)^[A-Z_]+=.*$`).FindAllString(r.read(field("EnvironmentFile")), -1)
	start := strings.Fields(field("ExecStart"))
	return &livecluster.Node{T: r.t, Node: cluster.Node{
		ID: "n1", LogFile: filepath.Join(r.dir, "log"), Program: start[0], Args: start[1:],
		Wrapper: slices.Concat([]string{"env", "RINGRAFT_STOP_WITH_STDIN=true"}, settings, []string{"chroot", "--userspec=" + field("User") + ":" + field("Group"), r.dir}),
	}}
}
