package integration

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// checkChartValues renders the chart with other values than those of TestChart.
func checkChartValues(t *testing.T) {
	t.Parallel()
	const memory, clients = "RINGRAFT_MEMORY, value: ", "RINGRAFT_CLIENT_MEMORY, value: "
	if out, err := exec.Command("helm", "template", "../deploy/helm/ringraft", "--is-upgrade").CombinedOutput(); err != nil || strings.Contains(string(out), "26379") {
		t.Errorf("an upgrade must not add Sentinels: %v\n%s", err, out)
	}
	for name, c := range map[string]struct {
		values    string
		has, lack []string
	}{
		"defaults": {"", []string{
			memory + `"3072MiB"`, clients + `"512MiB"`, "ringraft.default.svc.cluster.local,",
			// Kubernetes refuses an upgrade that changes one of these.
			"podManagementPolicy: Parallel", "serviceName: ringraft-nodes", "- metadata: {name: data}", "resources: {requests: {storage: 10Gi}}",
		}, []string{"subPath", "WARNING", "RINGRAFT_ARCHIVE", "envFrom"}},
		"the values of 1.0.0, reused": {
			"{resources: {limits: {memory: 2Gi}}, maxBytes: null, archive: null, clusterDomain: null, terminationGracePeriodSeconds: null}",
			[]string{memory + `"2048MiB"`, clients + `"256MiB"`, "svc.cluster.local,", "terminationGracePeriodSeconds: 86400"}, []string{"WARNING"},
		},
		"too little memory": {"{maxBytes: 256MiB, resources: {requests: {memory: 1Gi}, limits: {memory: 1Gi}}}", []string{memory + `"1024MiB"`, "needs 1828Mi"}, nil},
		"larger groups":     {"maxBytes: 1GB", []string{memory + `"3072MiB"`, "WARNING"}, nil},
		"more nodes":        {"{maxBytes: 512m, nodes: 17}", []string{"ringraft-16/tls.key"}, []string{"WARNING"}},
		"other units":       {"resources: {limits: {memory: 4.5G}}", []string{memory + `"4291MiB"`}, nil},
		"bytes":             {"resources: {limits: {memory: 4294967296}}", []string{memory + `"4096MiB"`}, nil},
		"only a request":    {"resources: {limits: null}", []string{memory + `"2048MiB"`}, nil},
		"no resources":      {"resources: null", nil, []string{memory}},
		"an archive": {
			`archive: {location: "s3://bucket/a?endpoint=localhost&region=r", keep: 30d, maxBytes: 50000000000, recipient: [age1a, age1b], secret: keys}`,
			[]string{
				`RINGRAFT_ARCHIVE, value: "s3://bucket/a?endpoint=localhost&region=r"`, `ARCHIVE_KEEP, value: "30d"`,
				`ARCHIVE_MAX_BYTES, value: "50000000000"`, `ARCHIVE_RECIPIENT, value: "age1a,age1b"`, `secretRef: {name: "keys"}`,
			}, nil,
		},
		"one recipient": {
			`archive: {location: "s3://bucket", recipient: age1a}`,
			[]string{`ARCHIVE_RECIPIENT, value: "age1a"`}, []string{"ARCHIVE_KEEP", "envFrom"},
		},
		"own flags": {
			"environment: {RINGRAFT_CLIENT_MEMORY: 1GiB, RINGRAFT_MIN_FREE: 100000000, GOMEMLIMIT: 2GiB}",
			[]string{memory + `"3072MiB"`, clients + `"1GiB"`, `value: "100000000"`, `GOMEMLIMIT, value: "2GiB"`}, nil,
		},
		"a new install":   {"", []string{`RINGRAFT_SENTINEL_NAME, value: "mymaster"`, "port: 26379"}, nil},
		"no Sentinel":     {"sentinel: {enabled: false}", nil, []string{"26379"}},
		"own --memory":    {"environment: {RINGRAFT_MEMORY: 1GiB}", []string{memory + `"1GiB"`}, nil},
		"digits":          {"{image: {tag: 20261226}, users: [{name: 7, may: admin}]}", []string{`"ringraft:20261226"`, "image: ringraft:20261226", `- "7"`}, nil},
		"metrics":         {"serviceMonitor: {enabled: true}", []string{"jobLabel: app.kubernetes.io/name"}, nil},
		"no certificates": {"insecure: true", []string{`"/readyz?stop=wait", port: admin, scheme: HTTP}`}, []string{"/certs"}},
	} {
		values := filepath.Join(t.TempDir(), "values.yaml")
		if err := os.WriteFile(values, []byte(c.values), 0o600); err != nil {
			t.Fatal(err)
		}
		out, err := exec.Command("helm", "install", "ringraft", "../deploy/helm/ringraft", "--namespace", "default", "--dry-run=client", "--values", values).CombinedOutput()
		if err != nil {
			t.Errorf("%s: %v\n%s", name, err, out)
			continue
		}
		for want, texts := range map[bool][]string{true: c.has, false: c.lack} {
			for _, text := range texts {
				if strings.Contains(string(out), text) != want {
					t.Errorf("%s: the chart has %q: %v, want %v", name, text, !want, want)
				}
			}
		}
	}
}
