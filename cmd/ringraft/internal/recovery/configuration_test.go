package recovery_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/gomodule/redigo/redis"

	"github.com/ringraft/ringraft/cmd/ringraft/internal/clitest"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/server"
)

// site is a cluster with a shell.
type site struct {
	clitest.Shell
	t     *testing.T
	redis string
}

func newSite(t *testing.T, nodes, groups int) *site {
	local := server.NewLocal(t, server.LocalConfig{Nodes: nodes, Groups: groups})
	env := map[string]string{"RINGRAFT_ENDPOINTS": strings.Join(local.Endpoints(), ","), "RINGRAFT_TIMEOUT": "2m"}
	return &site{clitest.Shell{Env: env}, t, local.Redis()[0]}
}

// must runs a command line, which must succeed and print the texts.
func (s *site) must(line string, texts ...string) {
	s.t.Helper()
	o := s.Run(s.t, strings.Fields(line)...)
	if o.Code != console.ExitDone || slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(o.Out+o.Err, text) }) {
		s.t.Fatalf("%s: %+v; want %q", line, o, texts)
	}
}

// want sends Redis commands on a new connection. The last reply must contain a text.
func (s *site) want(text string, commands ...string) {
	s.t.Helper()
	conn, err := redis.Dial("tcp", s.redis)
	if err != nil {
		s.t.Fatal(err)
	}
	defer conn.Close()
	var reply any
	for _, command := range commands {
		words := strings.Fields(command)
		reply, err = conn.Do(words[0], redis.Args{}.AddFlat(words[1:])...)
	}
	if got := fmt.Sprintf("%s %[1]v %v", reply, err); !strings.Contains(got, text) {
		s.t.Errorf("%q: %s, want %s", commands, got, text)
	}
}

func (s *site) addAdministrator(name, password string) {
	s.t.Helper()
	s.want("OK", "ACL SETUSER "+name+" on >"+password+" ~* &* +@all")
	s.Env["RINGRAFT_USER"] = name
	s.Env["RINGRAFT_SECRET"] = password
}

func (s *site) save() string {
	file := filepath.Join(s.t.TempDir(), "backup")
	s.must("snapshot save " + file)
	return file
}

func TestUsersAndSettingsComeBack(t *testing.T) {
	t.Parallel()
	old, fresh := newSite(t, 1, 2), newSite(t, 3, 1)
	old.must("set app:1 private")
	old.must("cluster config set notify-keyspace-events Ex")
	old.must("cluster config set maxmemory 64MiB")
	old.must("rule set app: --no-flush")
	old.addAdministrator("default", "first-password")
	old.want("OK", "AUTH first-password", "ACL SETUSER app on >second-password ~app:* +get")
	file := old.save()
	fresh.must("snapshot inspect "+file, `users: "app", "default"`)
	fresh.must("snapshot restore "+file, "must log in",
		`users restored: "app", "default"`, "settings restored: maxmemory 64MiB, notify-keyspace-events xE", `rules restored: "app:"`)
	fresh.want("NOAUTH", "GET app:1")
	fresh.want("private", "AUTH app second-password", "GET app:1")
	fresh.want("NOPERM", "AUTH app second-password", "DEL app:1")
	fresh.want("xE", "AUTH first-password", "CONFIG GET notify-keyspace-events")

	bare := newSite(t, 1, 1)
	bare.Run(t, "snapshot", "restore", file, "--no-users", "--no-settings").Check(t, console.ExitDone, "1 records restored\n", "")
	bare.want("private", "GET app:1")
}

func TestRestoreOverwritesNoUserOrSetting(t *testing.T) {
	t.Parallel()
	old, other := newSite(t, 1, 1), newSite(t, 1, 1)
	old.must("cluster config set maxmemory-policy allkeys-lru")
	old.addAdministrator("ops", "old-password")
	old.want("OK", "AUTH ops old-password", "ACL SETUSER default on nopass ~* +get")
	other.must("cluster config set maxmemory-policy noeviction")
	other.addAdministrator("ops", "new-password")
	other.must("snapshot restore "+old.save(), `keeps its user "ops"`, `"default" is not restored`, "keeps its maxmemory-policy")
	other.want("NOAUTH", "GET k")
	other.want("WRONGPASS", "AUTH ops old-password")
	other.want("noeviction", "AUTH ops new-password", "CONFIG GET maxmemory-policy")
}

func TestARestoreLetsNoRemovedUserIn(t *testing.T) {
	t.Parallel()
	const admin, app = "AUTH default first-password", "AUTH app second-password"
	first, successor := newSite(t, 1, 1), newSite(t, 1, 1)
	first.addAdministrator("default", "first-password")
	first.want("OK", admin, "ACL SETUSER app on >second-password ~* +get")
	file := first.save()
	successor.must("snapshot restore " + file)
	successor.Env["RINGRAFT_USER"], successor.Env["RINGRAFT_SECRET"] = "default", "first-password"
	for _, s := range []*site{first, successor} {
		s.want("OK", app)
		s.must("user remove app")
		var status struct {
			ID string `json:"cluster_id"`
		}
		s.Run(t, "cluster", "status", "-o", "json").Parse(t, &status)
		if o := s.RunWith(t, status.ID+"\n", "snapshot", "restore", "--replace", file); o.Code != console.ExitDone {
			t.Fatalf("%+v", o)
		}
		s.want("WRONGPASS", app)
		s.want("OK", admin, "ACL SETUSER app on", app)
	}
}

func TestNoQuotaEvictsRestoredRecords(t *testing.T) {
	t.Parallel()
	old, wide, strict := newSite(t, 1, 1), newSite(t, 1, 4), newSite(t, 1, 1)
	old.must("rule set cache: --evict lru --max-bytes 2MiB")
	old.want("15", "RPUSH cache:list"+strings.Repeat(" "+strings.Repeat("x", 100_000), 15))
	file := old.save()
	wide.must("snapshot restore "+file, `the quota of "cache:" is raised to 6MiB`)
	wide.want("16", "RPUSH cache:list more")

	strict.must("rule set cache: --evict lru --max-bytes 1MiB")
	strict.Run(t, "snapshot", "restore", file).Check(t, console.ExitCondition, "", "raise it to 2MiB")
}

func TestOnlyAdministratorsGetTheHashes(t *testing.T) {
	t.Parallel()
	s, file := newSite(t, 1, 1), filepath.Join(t.TempDir(), "backup")
	s.addAdministrator("ops", "first-password")
	if err := os.WriteFile(file+".part", nil, 0o644); err != nil {
		t.Fatal(err)
	}
	s.must("snapshot save " + file)
	if stat, err := os.Stat(file); err != nil || stat.Mode().Perm() != 0o600 {
		t.Errorf("the backup is %v (%v), want the mode 0600", stat, err)
	}
	var added struct{ Secret string }
	s.Run(t, "user", "add", "reader", "--reads", "app:", "-o", "json").Parse(t, &added)
	s.Env["RINGRAFT_USER"] = "reader"
	s.Env["RINGRAFT_SECRET"] = added.Secret
	if o := s.Run(t, "snapshot", "save", "-"); o.Out != "" || !strings.Contains(o.Err, "admin") {
		t.Errorf("a reader gets %+v", o)
	}
}
