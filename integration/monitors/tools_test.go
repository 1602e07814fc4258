package monitors

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/integration/testkit/cluster"
	"github.com/ringraft/ringraft/integration/testkit/livecluster"
	"github.com/ringraft/ringraft/integration/testkit/suite"
)

// prometheus scrapes one redis_exporter for each node, and evaluates testdata/alerts.yaml.
type prometheus struct{ address string }

func startPrometheus(t *testing.T, nodes []*livecluster.Node) prometheus {
	t.Helper()
	addresses := livecluster.FreeAddresses(t, len(nodes)+1)
	exporters := addresses[1:]
	for i, node := range nodes {
		run(t, "prometheus-redis-exporter", "-web.listen-address", exporters[i], "-redis.addr", node.RESP,
			"-redis.user", monitorUser, "-redis.password", monitorPassword, "-connection-timeout", "1s")
	}
	rules, err := filepath.Abs("testdata/alerts.yaml")
	if err != nil {
		t.Fatal(err)
	}
	config, err := json.Marshal(map[string]any{ // JSON is YAML
		"global":         map[string]string{"scrape_interval": "500ms", "evaluation_interval": "500ms"},
		"rule_files":     []string{rules},
		"scrape_configs": []any{map[string]any{"job_name": "redis", "static_configs": []any{map[string]any{"targets": exporters}}}},
	})
	if err != nil {
		t.Fatal(err)
	}
	run(t, "prometheus", "--config.file", writeFile(t, string(config)), "--storage.tsdb.path", t.TempDir(), "--web.listen-address", addresses[0])
	return prometheus{addresses[0]}
}

func run(t *testing.T, program string, args ...string) {
	t.Helper()
	cluster.Run(t, exec.Command(program, args...))
}

func writeFile(t *testing.T, content string) (path string) {
	t.Helper()
	path = filepath.Join(t.TempDir(), "config")
	err := os.WriteFile(path, []byte(content), 0o600)
	if err != nil {
		t.Fatal(err)
	}
	return path
}

// get decodes the data of an answer of the HTTP API.
func (p prometheus) get(path string, data any) error {
	response, err := http.Get("http://" + p.address + "/api/v1/" + path)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	return json.NewDecoder(response.Body).Decode(&struct{ Data any }{data})
}

func (p prometheus) firing() (names []string, err error) {
	var data struct {
		Alerts []struct{ Labels map[string]string }
	}
	err = p.get("alerts", &data)
	for _, alert := range data.Alerts {
		names = append(names, alert.Labels["alertname"])
	}
	return names, err
}

// awaitAlerts waits until each of the alerts has fired. cause may be nil, and is called until then.
func (p prometheus) awaitAlerts(t *testing.T, cause func(), wanted ...string) {
	t.Helper()
	suite.Eventually(t, "alerts fire", func() error {
		if cause != nil {
			cause()
		}
		firing, err := p.firing()
		wanted = slices.DeleteFunc(wanted, func(name string) bool { return slices.Contains(firing, name) })
		if err == nil && len(wanted) > 0 {
			err = fmt.Errorf("%v are missing in %v", wanted, firing)
		}
		return err
	})
}

// awaitQuiet waits until all nodes are scraped, and no alert fires. It empties the slow logs, since any command can be slow on a busy
// machine, and would then stay the last slow one.
func (p prometheus) awaitQuiet(t *testing.T, nodes []*livecluster.Node) {
	t.Helper()
	suite.Eventually(t, "all alerts end", func() error {
		for _, node := range nodes {
			say(t, node, "SLOWLOG RESET")
		}
		var up struct{ Result []any }
		err := p.get("query?query=redis_up", &up)
		if err != nil {
			return err
		}
		firing, err := p.firing()
		if err == nil && (len(firing) > 0 || len(up.Result) < len(nodes)) {
			err = fmt.Errorf("%v fire, and %d nodes are scraped", firing, len(up.Result))
		}
		return err
	})
}

// askTelegraf runs its input for Redis once, and returns the fields of its measurement "redis".
func askTelegraf(t *testing.T, node *livecluster.Node) map[string]any {
	t.Helper()
	config := fmt.Sprintf("[[inputs.redis]]\nservers = [%q]\nusername = %q\npassword = %q\n[[outputs.file]]\ndata_format = \"json\"\n",
		"tcp://"+node.RESP, monitorUser, monitorPassword)
	cmd := exec.CommandContext(t.Context(), "telegraf", "--once", "--quiet", "--config", writeFile(t, config))
	var messages strings.Builder
	cmd.Stderr = &messages
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("telegraf: %v: %s", err, &messages)
	}
	for line := range bytes.Lines(out) {
		var measurement struct {
			Name   string
			Fields map[string]any
		}
		err := json.Unmarshal(line, &measurement)
		if err != nil {
			t.Fatalf("telegraf prints %q: %v", line, err)
		}
		if measurement.Name == "redis" {
			return measurement.Fields
		}
	}
	t.Fatalf("telegraf has measured nothing: %s%s", out, &messages)
	return nil
}
