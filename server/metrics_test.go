package server

import (
	"context"
	"flag"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"strconv"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus/testutil/promlint"

	"github.com/ringraft/ringraft/client"
)

// scraped returns the metrics of a node that has served requests of every kind of client.
func scraped(t *testing.T, more ...func(*Node, *client.Client)) string {
	t.Helper()
	n, err := New(Config{Data: t.TempDir(), Init: []Member{{ID: "n1", Peer: "127.0.0.1:1"}}, Redis: anyPort, HTTP: anyPort, Admin: anyPort})
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := n.Close(); err != nil {
			t.Error(err)
		}
	}()
	ctx, cancel := context.WithTimeout(t.Context(), localPatience)
	defer cancel()
	if err := n.Ready(ctx); err != nil {
		t.Fatal(err)
	}
	cl, err := client.New(ctx, client.Config{Endpoints: []string{n.Native()}})
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	if _, err := cl.Set(ctx, "k", []byte("v")); err != nil {
		t.Fatal(err)
	}
	if _, err := cl.Get(ctx, "k"); err != nil {
		t.Fatal(err)
	}
	if _, err := cl.Acquire(ctx, "l"); err != nil {
		t.Fatal(err)
	}
	if status, _ := fetch(t, "http://"+n.HTTP()+"/k"); status != http.StatusOK {
		t.Fatalf("status %d", status)
	}
	conn, err := net.Dial("tcp", n.Redis())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if _, err := io.WriteString(conn, "INCR k\r\n"); err != nil {
		t.Fatal(err)
	}
	if _, err := conn.Read(make([]byte, 64)); err != nil {
		t.Fatal(err)
	}
	for _, prepare := range more {
		prepare(n, cl)
	}
	status, text := fetch(t, "http://"+n.Admin()+"/metrics")
	if status != http.StatusOK {
		t.Fatalf("status %d: %s", status, text)
	}
	return text
}

func fetch(t *testing.T, url string) (status int, body string) {
	t.Helper()
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	r, err := client.Get(url)
	if err != nil {
		t.Fatal(err)
	}
	defer r.Body.Close()
	b, err := io.ReadAll(r.Body)
	if err != nil {
		t.Fatal(err)
	}
	return r.StatusCode, string(b)
}

func TestScrapeTellsWhatTheNodeDoes(t *testing.T) {
	t.Parallel()
	text := scraped(t)
	for _, want := range []string{
		"ringraft_ready 1",
		`ringraft_requests_total{front="native",operation="set"} 1`,
		`ringraft_requests_total{front="native",operation="get"} 1`,
		`ringraft_requests_total{front="http",operation="get"} 1`,
		`ringraft_requests_total{front="redis",operation="incr"} 1`,
		`ringraft_request_errors_total{front="redis",operation="incr"} 1`,
		`ringraft_request_duration_seconds_count{front="redis",operation="incr"} 1`,
		`ringraft_clients{front="native"} 1`,
		`ringraft_clients{front="redis"} 1`,
		`ringraft_problems{kind="disk_full"} 0`,
		`ringraft_replica_leads{group="0"} 1`,
		`ringraft_replica_leads{group="4"} 1`,
		`ringraft_changes{kind="split"} 0`,
		"ringraft_disk_slow 0",
	} {
		if !strings.Contains(text, "\n"+want+"\n") {
			t.Errorf("no line %s", want)
		}
	}
	for name, want := range map[string]float64{"ringraft_replica_keys": 1, "ringraft_replica_locks": 1, "ringraft_replica_waits": 0} {
		if got := sum(t, text, name); got != want {
			t.Errorf("%s is %v over all groups, want %v", name, got, want)
		}
	}
	found, err := promlint.New(strings.NewReader(text)).Lint()
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range found {
		if strings.HasPrefix(p.Metric, "ringraft_") {
			t.Errorf("%s: %s", p.Metric, p.Text)
		}
	}
}

// sum adds the values of a metric over all its labels.
func sum(t *testing.T, text, name string) (total float64) {
	t.Helper()
	for line := range strings.Lines(text) {
		if strings.HasPrefix(line, name+"{") {
			value, err := strconv.ParseFloat(strings.TrimSpace(line[strings.LastIndex(line, " "):]), 64)
			if err != nil {
				t.Fatal(err)
			}
			total += value
		}
	}
	return total
}

var update = flag.Bool("update", false, "write the table of metrics in docs/reference/monitoring.md anew")

const (
	metricsStart = "<!-- metrics: go test ./server -run Documented -update -->\n"
	metricsEnd   = "<!-- end of metrics -->\n"
)

func TestMetricsAreDocumented(t *testing.T) {
	t.Parallel()
	const file = "../docs/reference/monitoring.md"
	table := "| metric | labels | meaning |\n|---|---|---|\n"
	for _, m := range allMetrics() {
		table += fmt.Sprintf("| `%s` | %s | %s |\n", m.name, strings.Join(m.labels, ", "), strings.TrimSuffix(m.help, "."))
	}
	doc, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	before, rest, start := strings.Cut(string(doc), metricsStart)
	written, after, end := strings.Cut(rest, metricsEnd)
	switch {
	case !start || !end:
		t.Fatalf("%s has no place for the table of metrics", file)
	case written == table:
	case !*update:
		t.Errorf("%s has an old table of metrics: go test ./server -run Documented -update", file)
	default:
		if err := os.WriteFile(file, []byte(before+metricsStart+table+metricsEnd+after), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}
