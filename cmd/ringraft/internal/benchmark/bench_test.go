package benchmark

import (
	"bufio"
	"context"
	"encoding/json"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/ringraft/ringraft/cmd/ringraft/internal/bench"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/clitest"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/integration/testkit/proxy"
	"github.com/ringraft/ringraft/internal/net/loadgen"
	"github.com/ringraft/ringraft/internal/op"
)

// short are flags of a run that takes no longer than it must.
var short = []string{"--clients", "4", "--keys", "50", "--requests", "200", "--warmup", "10ms"}

func TestBenchPrintsItsResult(t *testing.T) {
	t.Parallel()
	s := clitest.NewShell(t)
	for _, c := range []struct {
		args   string
		target string
		reads  float64
	}{
		{"--op set", "cluster", 0},
		{"--op get --read local --connections 1", "cluster", 1},
		{"--op mixed --pipeline 2 --zipf 0.99", "cluster", 0.5},
		{"--reads 90% --rate 5000 --value-size 8-64 --ttl 1h", "cluster", 0.9},
		{"--op count --keys 1", "cluster", 0},
		{"--op incr --keys 1", "cluster", 0},
		{"--op job", "cluster", 0},
		{"--op job --pipeline 10", "cluster", 0},
		{"--op get --read local --wire --pipeline 4", "wire", 1},
		{"--op get --read bounded=1m --wire --rate 5000", "wire", 1},
	} {
		var r loadgen.Result
		args := append([]string{"bench"}, strings.Fields(c.args)...)
		s.Run(t, append(args, short...)...).Parse(t, &r)
		if r.OK != 200 || r.Errors+r.Unknown+r.Unsent != 0 || r.OpsPerS <= 0 || r.P50 <= 0 || r.Max < r.P50 || r.Seconds <= 0 {
			t.Errorf("%s: %+v", c.args, r)
		}
		if r.Load.Target != c.target || r.Load.Reads != c.reads || r.Load.Clients != 4 || r.Load.Keys != 50 || r.Load.Started.IsZero() {
			t.Errorf("%s: described as %+v", c.args, r.Load)
		}
	}
	if o := s.Run(t, "exists", "bench:0", "bench:49"); o.Out != "2\n" {
		t.Errorf("of the first and last key %q exist, want 2", o.Out)
	}
}

// Reads of what is there need no writes, and over bare connections no cluster: only
// somebody who answers them.
func TestBenchReadsWithoutPuttingKeys(t *testing.T) {
	t.Parallel()
	for _, target := range []string{"cluster", "wire"} {
		s := clitest.NewShell(t)
		var others atomic.Int64
		s.Cluster.Intercept(func(_ string, req op.Request) *proxy.Fault {
			if req.Op.Code() != op.CodeGet {
				others.Add(1)
			}
			return nil
		})
		args := []string{"bench", "--op", "get", "--read", "local", "--no-fill"}
		if target == "wire" {
			args = append(args, "--wire")
		}
		var r loadgen.Result
		s.Run(t, append(args, short...)...).Parse(t, &r)
		if r.OK != 200 || r.Load.Target != target || s.Cluster.Served(op.CodeSet) > 0 || target == "wire" && others.Load() > 0 {
			t.Errorf("%s: %+v; %d sets, %d requests beside reads", target, r, s.Cluster.Served(op.CodeSet), others.Load())
		}
	}
}

func TestBenchPrintsWhatItMeasuredWhenItIsInterrupted(t *testing.T) {
	t.Parallel()
	s := clitest.NewShell(t)
	ctx, interrupt := context.WithCancel(t.Context())
	var asked atomic.Int64
	s.Cluster.Intercept(func(string, op.Request) *proxy.Fault {
		if asked.Add(1) == 100 {
			interrupt()
		}
		return nil
	})
	var r loadgen.Result
	o := clitest.Invocation{Env: s.Env}.RunIn(ctx, t, "bench", "--op", "get", "--no-fill", "--clients", "4", "--warmup", "0s", "--duration", "24h")
	if err := json.Unmarshal([]byte(o.Out), &r); err != nil || o.Code != console.ExitFailed || r.OK < 50 || r.OK > 1000 {
		t.Errorf("exit code %d, %v, %+v; want what was answered until the interrupt: %s", o.Code, err, r, o.Err)
	}
}

func TestBenchResultHasItsDocumentedFields(t *testing.T) {
	t.Parallel()
	var doc map[string]any
	clitest.NewShell(t).Run(t, append([]string{"bench"}, short...)...).Parse(t, &doc)
	documented, err := os.ReadFile("../../../../docs/reference/benchmarks.md")
	if err != nil {
		t.Fatal(err)
	}
	fields := doc["load"].(map[string]any)
	for name := range doc {
		fields[name] = nil
	}
	for name := range doc["series"].([]any)[0].(map[string]any) {
		fields[name] = nil
	}
	for name := range fields {
		if !strings.Contains(string(documented), "`"+name+"`") {
			t.Errorf("docs/reference/benchmarks.md does not tell what %s is", name)
		}
	}
}

func TestBenchPrintsTextAndWritesAReport(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "report.html")
	o := clitest.NewShell(t).Run(t, append([]string{"bench", "-o", "text", "--report", path}, short...)...)
	if o.Code != console.ExitDone || !strings.Contains(o.Out, "200 / 0 / 0 / 0") {
		t.Errorf("exit code %d: %s%s", o.Code, o.Out, o.Err)
	}
	html, err := os.ReadFile(path)
	if err != nil || !strings.Contains(string(html), "<polyline") {
		t.Errorf("the report holds %.200s, %v", html, err)
	}
}

func TestBenchRefusesBadFlags(t *testing.T) {
	t.Parallel()
	for args, message := range map[string]string{
		"--no-fill":                       "--no-fill needs reads",
		"--op add":                        "--op is \"add\"; it must be one of set, get, mixed",
		"--reads 101%":                    "--reads is \"101%\"; it must be a number between 0% and 100%",
		"--reads x":                       "--reads is \"x\"",
		"--reads NaN":                     "--reads is \"NaN\"",
		"--op get --reads 50%":            "--reads needs --op mixed",
		"--clients 0":                     "--clients is 0; it must be between 1 and 65536",
		"--pipeline 1025":                 "--pipeline is 1025; it must be between 1 and 1024",
		"--clients 1000 --pipeline 100":   "--clients times --pipeline is 100000; it must be at most 65536",
		"--connections 65":                "--connections is 65; it must be between 1 and 64",
		"--keys 0":                        "--keys is 0; it must be between 1 and 100000000",
		"--zipf 5.1":                      "--zipf: the exponent is 5.1; it must lie between 0 and 5",
		"--value-size 20-10":              "--value-size has the range \"20-10\"",
		"--value-size 16777217":           "between 0 and 16777216",
		"--ttl 0s":                        "--ttl is 0s; it must be between 1ms",
		"--rate=-1":                       "--rate is -1; it must be between 0.1 and 10000000, or be 0",
		"--rate 0.05":                     "--rate is 0.05",
		"--backlog 5":                     "--backlog needs --rate",
		"--rate 10 --backlog 0":           "--backlog is 0; it must be between 1 and 10000000",
		"--requests 0":                    "--requests is 0; it must be between 1",
		"--duration 1ms":                  "--duration is 1ms; it must be between 10ms and 24h0m0s",
		"--warmup 2h":                     "--warmup is 2h0m0s; it must be between 0s and 1h0m0s",
		"--timeout 0s":                    "--timeout is 0s",
		"--read eventual":                 "no read level",
		"--wire":                          "--wire needs --op get, and --read fresh, local or bounded=AGE",
		"--wire --op get --read session":  "--wire needs --op get, and --read fresh, local or bounded=AGE",
		"--wire --reads 99% --read local": "--wire needs --op get",
		"--wire --resp h:1":               "--wire and --resp cannot be used together",
		"--resp h":                        "--resp has \"h\"; it must be a list HOST:PORT,HOST:PORT",
		"--resp ,h:1":                     "--resp has \"\"",
		"--resp h:1 --connections 2":      "--connections cannot be used with --wire",
		"--resp h:1 --resp-wait 65":       "--resp-wait is 65; it must be between 0 and 64",
		"--resp-wait 1":                   "--resp-wait needs --resp",
		"extra":                           "there is no command \"extra\"",
		"compare a.json":                  "takes A.json B.json, got 1 arguments",
		"--wire --op get --read local --endpoints nowhere": "--endpoints has \"nowhere\"",
	} {
		clitest.Invocation{}.Run(t, append([]string{"bench"}, strings.Fields(args)...)...).Check(t, console.ExitUsage, "", message)
	}
}

func TestBenchFlagsAreCompletedOnce(t *testing.T) {
	t.Parallel()
	o := clitest.Invocation{}.Run(t, console.CompletionFlag, "bench", "--")
	names := strings.Fields(o.Out)
	seen := map[string]bool{}
	for _, name := range names {
		if seen[name] {
			t.Errorf("%s is offered twice", name)
		}
		seen[name] = true
	}
	if !seen["--rate"] || !seen["--endpoints"] {
		t.Errorf("offered %q", names)
	}
}

func TestBenchTellsThatNothingIsThere(t *testing.T) {
	t.Parallel()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	address := l.Addr().String()
	l.Close()
	for _, args := range [][]string{{"--endpoints", address}, {"--resp", address}} {
		args = append([]string{"bench", "--warmup", "0s", "--requests", "1", "--timeout", "100ms", "-o", "text"}, args...)
		if o := (clitest.Invocation{}).Run(t, args...); o.Code != console.ExitUnavailable || !strings.Contains(o.Err, address) {
			t.Errorf("%q: exit code %d, %s", args, o.Code, o.Err)
		}
	}
}

// respServer answers every command with OK, and WAIT with 1, until the test ends.
func respServer(t *testing.T) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var wg sync.WaitGroup
	wg.Go(func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			wg.Go(func() {
				defer conn.Close()
				lines := bufio.NewScanner(conn)
				for lines.Scan() { // the load closes when it ends
					switch lines.Text() {
					case "SET":
						_, _ = conn.Write([]byte("+OK\r\n"))
					case "WAIT":
						_, _ = conn.Write([]byte(":1\r\n"))
					}
				}
			})
		}
	})
	t.Cleanup(func() { l.Close(); wg.Wait() })
	return l.Addr().String()
}

func TestBenchMeasuresRESPServers(t *testing.T) {
	t.Parallel()
	var r loadgen.Result
	args := append([]string{"bench", "--resp", respServer(t), "--value-size", "16", "--pipeline", "4"}, short...)
	clitest.Invocation{}.Run(t, append(args, "--resp-wait", "1")...).Parse(t, &r)
	if r.OK != 200 || r.Errors+r.Unknown != 0 || r.Load.Target != "resp" || r.Load.Wait != 1 || r.Load.Level != "" {
		t.Errorf("%+v", r)
	}
	o := clitest.Invocation{}.Run(t, append(args, "--resp-wait", "2", "-o", "text")...)
	if o.Code != console.ExitUnavailable || !strings.Contains(o.Err, "1 of 2 replicas have the write") {
		t.Errorf("with too few replicas: exit code %d, %s", o.Code, o.Err)
	}
}

func writeResult(t *testing.T, r loadgen.Result) string {
	t.Helper()
	b, err := json.Marshal(r)
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(t.TempDir(), "result.json")
	if err := os.WriteFile(path, b, 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestBenchCompares(t *testing.T) {
	t.Parallel()
	a := writeResult(t, loadgen.Result{OpsPerS: 1000, P50: 2, P99: 10, Seconds: 1})
	b := writeResult(t, loadgen.Result{OpsPerS: 2500, P50: 1.9, P99: 20, Seconds: 1})
	o := clitest.Invocation{}.Run(t, "bench", "compare", a, b)
	for _, want := range []string{"ops_per_s", "2.50", "better", "0.95", "tie", "2.00", "worse"} {
		if o.Code != console.ExitDone || !strings.Contains(o.Out, want) {
			t.Errorf("exit code %d, %q is missing in:\n%s%s", o.Code, want, o.Out, o.Err)
		}
	}
	var list []bench.Comparison
	clitest.Invocation{}.Run(t, "bench", "compare", a, b, "-o", "json").Parse(t, &list)
	if len(list) != 10 || list[0] != (bench.Comparison{Figure: "ops_per_s", A: 1000, B: 2500, Ratio: 2.5, Verdict: bench.Better}) {
		t.Errorf("compared %+v", list)
	}
}

func TestBenchComparesResultsOnly(t *testing.T) {
	t.Parallel()
	good := writeResult(t, loadgen.Result{OpsPerS: 1000, Seconds: 1})
	for content, message := range map[string]string{"nonsense": "is not a bench result", "{}": "is not a bench result", "": "is not a bench result"} {
		path := filepath.Join(t.TempDir(), "bad.json")
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		clitest.Invocation{}.Run(t, "bench", "compare", good, path).Check(t, console.ExitFailed, "", message)
	}
	clitest.Invocation{}.Run(t, "bench", "compare", "/nowhere/a.json", good).Check(t, console.ExitFailed, "", "/nowhere/a.json")
}
