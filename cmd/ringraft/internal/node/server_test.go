package node

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/ringraft/ringraft/cmd/ringraft/internal/clitest"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/configfile"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/server"
	"github.com/ringraft/ringraft/shard/storage"
)

// parseServer returns what a server would be run with.
func parseServer(t *testing.T, env map[string]string, args ...string) (server.Config, error) {
	t.Helper()
	parsed := new(server.Config)
	commands := func(con *console.Console) []*cli.Command { return []*cli.Command{serverCommand(con, parsed)} }
	con := &console.Console{Commands: commands, Stdout: new(bytes.Buffer), Stderr: new(bytes.Buffer), LookupEnv: func(name string) (string, bool) { v, ok := env[name]; return v, ok }}
	app := con.App()
	var cfg server.Config
	app.Command(console.ServerCommand).Action = func(c *cli.Context) (err error) {
		cfg, err = newServerConfig(c, parsed)
		return err
	}
	arranged, err := console.Arrange(app, append([]string{"ringraft", console.ServerCommand}, args...))
	if err != nil {
		return cfg, err
	}
	err = app.RunContext(t.Context(), arranged.Line())
	return cfg, err
}

func writeConfig(t *testing.T, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "node.yaml")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestServerTakesFlagsThenEnvironmentThenFile(t *testing.T) {
	t.Parallel()
	path := writeConfig(t, `
id: from-file
data: /file
native: 127.0.0.1:1
peer: 127.0.0.1:2
groups: 7
stop-timeout: 3s
down-after: 2s
insecure: true
min-free: 1GiB
client-memory: 2GiB
log: shared
resp-read: bounded=2s
init:
  - from-flag=127.0.0.1:2
  - n2=127.0.0.1:3
`)
	env := map[string]string{"RINGRAFT_CONFIG": path, "RINGRAFT_DATA": "/env", "RINGRAFT_ID": "from-env", "RINGRAFT_ADVERTISE_PEER": "host:9", "RINGRAFT_MEMORY": "0"}
	got, err := parseServer(t, env, "--id", "from-flag")
	want := server.Config{
		ID: "from-flag", Data: "/env", RedisRead: "bounded=2s", RedisOrder: "connection", RedisMaxWait: 5 * time.Second, Native: "127.0.0.1:1", Peer: "127.0.0.1:2", AdvertisePeer: "host:9",
		Init:   []server.Member{{ID: "from-flag", Peer: "127.0.0.1:2"}, {ID: "n2", Peer: "127.0.0.1:3"}},
		Groups: 7, LeaderPlacement: "together", Replicas: 3, Insecure: true, Log: storage.LogShared, MinFree: 1 << 30, ClientMemory: 2 << 30, StopWait: 10 * time.Second, StopTimeout: 3 * time.Second,
		Heartbeat: 500 * time.Millisecond, DownAfter: 2 * time.Second, StallAfter: 10 * time.Second,
	}
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, %v; want %+v", got, err, want)
	}
}

func TestKeepAliveHasTheSecondsOfRedis(t *testing.T) {
	t.Parallel()
	for seconds, want := range map[string]time.Duration{"30": 30 * time.Second, "0": -1} {
		cfg, err := parseServer(t, map[string]string{"RINGRAFT_TCP_KEEPALIVE": seconds})
		if err != nil || cfg.TCPKeepAlive != want {
			t.Errorf("%s: got %v, %v; want %v", seconds, cfg.TCPKeepAlive, err, want)
		}
	}
}

func TestAWitnessIsChosenByFlagEnvironmentOrFile(t *testing.T) {
	t.Parallel()
	const member = "--id n1 --data d --native :1 --peer :2"
	for args, env := range map[string]map[string]string{
		member + " --witness --memory-copies 2": nil,
		member:                                  {"RINGRAFT_WITNESS": "true", "RINGRAFT_MEMORY_COPIES": "2"},
		"":                                      {"RINGRAFT_CONFIG": writeConfig(t, "witness: true\nmemory-copies: 2\n")},
	} {
		cfg, err := parseServer(t, env, strings.Fields(args)...)
		if err != nil || !cfg.Witness || cfg.MemoryCopies != 2 {
			t.Errorf("%q, %v: witness %v, %d copies, %v", args, env, cfg.Witness, cfg.MemoryCopies, err)
		}
	}
}

func TestServerWithoutFlagsIsOneRedis(t *testing.T) {
	t.Parallel()
	got, err := parseServer(t, nil)
	if err != nil || got.Redis != "127.0.0.1:6379" || got.RedisMode != "standalone" || got.Data == "" || !slices.Equal(got.Init, []server.Member{{ID: got.ID, Peer: got.Peer}}) {
		t.Errorf("without flags: %+v, %v", got, err)
	}
	image := map[string]string{"RINGRAFT_DATA": "/data/node", "RINGRAFT_BIND": "0.0.0.0"}
	got, err = parseServer(t, image, "--maxmemory", "2gb")
	if err != nil || got.Redis != "0.0.0.0:6379" || got.Peer != "127.0.0.1:7411" || got.Data != "/data/node" || got.MaxMemory != 2<<30 || got.Groups != 1 {
		t.Errorf("in the image: %+v, %v", got, err)
	}
	got, err = parseServer(t, image, "--id", "n1", "--native", "127.0.0.1:1", "--peer", "127.0.0.1:2")
	if err != nil || got.Redis != "" || got.RedisMode != "" || got.Init != nil {
		t.Errorf("in the image, with an id: %+v, %v", got, err)
	}
}

func TestOneAddressGivesAllPorts(t *testing.T) {
	t.Parallel()
	got, err := parseServer(t, nil, strings.Fields("--address 10.0.0.2 --init a=10.0.0.1,b=10.0.0.2,c=10.0.0.3:1 --http none --admin :9")...)
	const want = "b ringraft-data 10.0.0.2:6379 10.0.0.2:26379 10.0.0.2:7401 10.0.0.2:7411  :9 [{a 10.0.0.1:7411} {b 10.0.0.2:7411} {c 10.0.0.3:1}] 1 true\n"
	text := fmt.Sprintln(got.ID, got.Data, got.Redis, got.Sentinel, got.Native, got.Peer, got.HTTP, got.Admin, got.Init, got.Groups, got.ProcessMemory > 0)
	if err != nil || text != want {
		t.Errorf("got %q, %v; want %q", text, err, want)
	}
}

func TestSmallStandaloneClustersHaveOneGroup(t *testing.T) {
	t.Parallel()
	const three = "--id a --data /d --native 127.0.0.1:1 --peer 127.0.0.1:2 --resp 127.0.0.1:3 --init a=127.0.0.1:2,b=127.0.0.1:4,c=127.0.0.1:5"
	for flags, want := range map[string]int{
		"":                                1,
		three:                             1,
		three + " --sentinel 127.0.0.1:6": 1,
		three + " --resp-mode standalone": 1,
		three + " --resp-mode standalone --groups 4":                                4,
		three + ",d=127.0.0.1:6 --resp-mode standalone":                             1,
		three + ",d=127.0.0.1:6,e=127.0.0.1:7,f=127.0.0.1:8 --resp-mode standalone": 4,
		three + ",d=127.0.0.1:6,e=127.0.0.1:7 --resp-cluster 127.0.0.1:8":           5,
	} {
		if got, err := parseServer(t, nil, strings.Fields(flags)...); err != nil || got.Groups != want {
			t.Errorf("%s: %d groups, %v; want %d", flags, got.Groups, err, want)
		}
	}
}

func TestServerRefusesFiles(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ name, text, message string }{
		{"an unknown key", "id: n1\nnativ: 127.0.0.1:1\n", `line 2: "nativ"`},
		{"a key twice", "id: n1\nid: n2\n", `"id" is given twice`},
		{"a bad value", "groups: many\n", "groups"},
		{"a mapping as a value", "init: {n1: a}\n", "init"},
		{"a list of lists", "init: [[a]]\n", "init"},
		{"a null", "zone: null\n", "line 1: zone: is null"},
		{"two documents", "id: n1\n---\nzone: a\n", "second YAML document"},
		{"not a mapping", "- id\n", "not a mapping"},
		{"no YAML", "id: [\n", "line"},
		{"another file", "config: other.yaml\n", `"config"`},
		{"a file too long", strings.Repeat("#", configfile.MaxSize+1), "longer"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			path := writeConfig(t, c.text)
			_, err := parseServer(t, nil, "--config", path)
			if console.ExitCode(err) != console.ExitUsage || !strings.Contains(err.Error(), c.message) || !strings.Contains(err.Error(), path) {
				t.Errorf("err = %v; want one with %q and the path", err, c.message)
			}
		})
	}
	if _, err := parseServer(t, nil, "--config", "/no/such/file"); console.ExitCode(err) != console.ExitUsage {
		t.Errorf("a file that is not there: err = %v", err)
	}
}

func TestAConfigFileMayBeSavedByAnyEditor(t *testing.T) {
	t.Parallel()
	for name, text := range map[string]string{
		"BOM and CRLF": "\ufeffid: n1\r\n", "CR": "# Größe\rid: n1\r", "UTF-16": "\xff\xfei\x00d\x00:\x00 \x00n\x001\x00", "markers": "---\nid: n1\n---\n",
	} {
		if got, err := configfile.Parse([]byte(text)); err != nil || len(got) != 1 || got[0].Flag != "id" || got[0].Value != "n1" {
			t.Errorf("%s: %+v, %v; want the id n1", name, got, err)
		}
	}
	_, err := configfile.Parse([]byte("id: n1\n# Gr\xf6\xdfe\n"))
	if want := "line 2 is not UTF-8; save the file as UTF-8"; fmt.Sprint(err) != want {
		t.Errorf("Windows-1252: %v; want %s", err, want)
	}
}

func TestServerFlagsHaveBounds(t *testing.T) {
	t.Parallel()
	const good = "--id n1 --data /d --native 127.0.0.1:1 --peer [::1]:2"
	switch cfg, err := parseServer(t, nil, strings.Fields(good)...); {
	case err != nil:
		t.Fatal(err)
	case cfg.Redis != "" || cfg.HTTP != "":
		t.Errorf("without their flags there are fronts at %q and %q", cfg.Redis, cfg.HTTP)
	}
	for _, c := range []struct{ args, message string }{
		{"--join 127.0.0.1:1", "--id, --data, --native, --peer are required"},
		{"--bind 0.0.0.0", "requirepass"},
		{good + " --requirepass secret --http 0.0.0.0:1", "--insecure"},
		{good + " --requirepass " + strings.Repeat("x", 513), "--requirepass (not shown)"},
		{good + " --maxmemory 1.5gb", "--maxmemory"},
		{"--witness", "two data nodes"},
		{good + " --witness --init n1=[::1]:2,n2=[::1]:3", "two data nodes"},
		{good + " --witness --init n1=[::1]:2,n2=[::1]:3,n3=[::1]:4 --replicas 1", "--replicas 1: a witness needs at least 3"},
		{good + " --witness --maxmemory 1gb", "only to the data nodes"},
		{good + " --witness --archive /a --archive-restore", "only to the data nodes"},
		{good + " --memory-copies 0", "--memory-copies is 0"},
		{good + " --memory-copies 1", "between 2 and 3"},
		{good + " --memory-copies 2 --replicas 5", "between 3 and 5"},
		{good + " --maxmemory-policy oldest", "--maxmemory-policy oldest"},
		{good + " --appendonly maybe", "yes or no"},
		{good + " --port 65536", "--port"},
		{good + " --port 4 --resp 127.0.0.1:3", "leave one"},
		{good + " --unixsocketperm 778", "octal"},
		{good + " --requirepass a --requirepass-file b", "both"},
		{good + " --port 3 --resp-also 0.0.0.0:4", "--resp-also 0.0.0.0:4"},
		{good + " --resp-tls on", "add --resp-cert"},
		{good + " --resp-cert c", "add --resp-key"},
		{good + " --resp-cert c --resp-key k --resp-client-auth yes", "add --resp-ca"},
		{good + " --certs d --resp-tls off --resp-client-auth yes", "TLS is off"},
		{good + " --resp-min-tls 1.1", "--resp-min-tls"},
		{good + " --resp-mode sentinel", "--resp-mode"},
		{good + " --sentinel 127.0.0.1:3", "add --resp"},
		{good + " --sentinel-name cache", "add --sentinel"},
		{good + " --sentinel-script /bin/true", "add --sentinel"},
		{good + " --resp 127.0.0.1:3 --sentinel 127.0.0.1:4 --sentinel-script /no/such/file", "--sentinel-script /no/such/file: "},
		{good + " --resp 127.0.0.1:3 --sentinel 127.0.0.1:4 --sentinel-webhook ftp://host/secret", "--sentinel-webhook (not shown): "},
		{good + " --resp 127.0.0.1:3 --sentinel 26379", "--sentinel 26379"},
		{good + " --resp 127.0.0.1:3 --sentinel 0.0.0.0:4", "--insecure"},
		{good + " --resp 127.0.0.1:3 --sentinel 127.0.0.1:4 --resp-mode cluster", "--resp-mode"},
		{good + " --resp 127.0.0.1:3 --sentinel 127.0.0.1:4 --sentinel-name a,,b", "--sentinel-name a,,b: "},
		{good + " --resp 127.0.0.1:3 --sentinel 127.0.0.1:4 --sentinel-name a,b,a", "a twice"},
		{good + " --resp 127.0.0.1:3 --sentinel 127.0.0.1:4 --sentinel-name a,b,c,d,e,f,g,h,i,j,k,l,m,n,o,p,q", "16 names"},
		{"--id n1 --native 127.0.0.1:1 --peer 127.0.0.1:2", "--data is required"},
		{"--id a/b --data /d --native 127.0.0.1:1 --peer 127.0.0.1:2", "--id"},
		{"--id n1 --data /d --peer 127.0.0.1:2 --native 127.0.0.1", "--native"},
		{"--id n1 --data /d --peer 127.0.0.1:2 --native 127.0.0.1:99999", "--native"},
		{"--id n1 --data /d --peer 127.0.0.1:2 --native 0.0.0.0:1", "--insecure"},
		{"--id n1 --data /d --peer 127.0.0.1:2 --native :1", "--insecure"},
		{"--id n1 --data /d --peer 127.0.0.1:2 --native example.org:1", "--insecure"},
		{"--id n1 --data /d --native localhost:1 --peer 10.0.0.1:2", "--peer"},
		{"--id n1 --data /d --native 0.0.0.0:1 --peer 127.0.0.1:2 --insecure", "--advertise-native"},
		{good + " --advertise-peer :2", "--advertise-peer"},
		{good + " --advertise-resp host:1", "--advertise-resp"},
		{good + " --resp 127.0.0.1:1 --advertise-resp :1", "--advertise-resp"},
		{good + " --http 127.0.0.1", "--http"},
		{good + " --http 0.0.0.0:1", "--insecure"},
		{good + " --http-origins app.example", "--http-origins"},
		{good + " --http-origins https://a.example,https://b.example/path", "--http-origins"},
		{good + " --http-hosts https://cache.example", "--http-hosts"},
		{good + " --http-hosts a.example,", "--http-hosts"},
		{good + " --init n1", "--init"},
		{good + " --init n1=127.0.0.1:x", "--init"},
		{good + " --protected-mode off", "--protected-mode"},
		{"--address 127.0.0.1:1", "--address"},
		{good + " --init a/b=127.0.0.1:1", "--init"},
		{good + " --leader-placement one", "--leader-placement"},
		{good + " --groups 0", "--groups"},
		{good + " --log tape", "--log"},
		{good + " --replicas 8", "--replicas"},
		{good + " --min-free 0", "--min-free"},
		{good + " --tcp-keepalive -1", "--tcp-keepalive"},
		{good + " --tcp-keepalive 9999999999999", "--tcp-keepalive"},
		{good + " --resp-max-wait 0", "--resp-max-wait"},
		{good + " --resp-max-wait -1s", "--resp-max-wait"},
		{good + " --resp-order group", "--resp-order"},
		{good + " --resp-read newest", "--resp-read"},
		{good + " --min-free 64XB", "--min-free"},
		{good + " --client-memory 1MiB", "--client-memory"},
		{good + " --client-memory much", "--client-memory"},
		{good + " --down-after 0s", "--down-after"},
		{good + " --stop-timeout 0s", "--stop-timeout"},
		{good + " --stop-wait -1s", "--stop-wait"},
		{good + " --log-level loud", "--log-level"},
		{good + " --log-format xml", "--log-format"},
		{good + " extra", "takes"},
	} {
		t.Run(c.args, func(t *testing.T) {
			t.Parallel()
			clitest.Invocation{}.Run(t, append([]string{console.ServerCommand}, strings.Fields(c.args)...)...).Check(t, console.ExitUsage, "", c.message)
		})
	}
}

// TestEveryFieldOfAServerHasAFlag, by which errors name it.
func TestEveryFieldOfAServerHasAFlag(t *testing.T) {
	t.Parallel()
	flags := serverFlags(new(server.Config))
	for field := range reflect.TypeFor[server.Config]().Fields() {
		if !field.IsExported() {
			continue
		}
		named := slices.ContainsFunc(flags, func(f cli.Flag) bool { return "--"+f.Names()[0] == flagOf(field.Name) })
		if !named && field.Name != "Clock" && field.Name != "Logger" && field.Name != "NoPeerPort" {
			t.Errorf("%s: there is no flag %s", field.Name, flagOf(field.Name))
		}
	}
}

func TestTheLogIsTextInATerminal(t *testing.T) {
	t.Parallel()
	var screen bytes.Buffer
	con := &console.Console{Stderr: &screen, ErrTerminal: true}
	defer con.GuardTerminals()()
	newLogger(con, levelOf("info"), "json").Info("refused", "user", "\u009b\u202e")
	if !strings.Contains(screen.String(), `"user":"\u009b\u202e"`) {
		t.Errorf("the log is %q", &screen)
	}
}

func TestServerKnowsItsMemory(t *testing.T) {
	t.Parallel()
	const member = "--id n1 --data d --native :1 --peer :2"
	for args, known := range map[string]bool{"": true, "--memory 0": false, "--maxmemory 1gb": false, member: true, member + " --peer 127.0.0.1:2": false, member + " --memory auto": true} {
		if cfg, err := parseServer(t, nil, strings.Fields(args)...); err != nil || cfg.ProcessMemory > 0 != known {
			t.Errorf("%q: %d bytes, %v", args, cfg.ProcessMemory, err)
		}
	}
}
