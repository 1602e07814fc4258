package deploy

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/integration/testkit/short"
	"github.com/ringraft/ringraft/server"
)

const chartDir = "../../deploy/helm/ringraft"

func TestChartValues(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	if _, err := exec.LookPath("helm"); err != nil {
		t.Skip("needs helm: run .ci/run chart")
	}
	t.Run("right", checkChartValues)
	t.Run("wrong", checkWrongChartValues)
	t.Run("recovery", checkRecoveryJob)
	t.Run("witness", checkWitnessPod)
}

// checkChartValues renders the chart with other values than those of TestChart.
func checkChartValues(t *testing.T) {
	t.Parallel()
	const memory, clients = "RINGRAFT_MEMORY, value: ", "RINGRAFT_CLIENT_MEMORY, value: "
	if out, err := exec.Command("helm", "template", chartDir, "--is-upgrade", "--set", "protectedMode=false").CombinedOutput(); err != nil || strings.Contains(string(out), "26379") || !strings.Contains(string(out), "storage: 10Gi") {
		t.Errorf("an upgrade must not add Sentinels or change volumes: %v\n%s", err, out)
	}
	for name, c := range map[string]struct {
		values    string
		has, lack []string
	}{
		"defaults": {"", []string{
			memory + `"3072MiB"`, clients + `"512MiB"`, "ringraft.default.svc.cluster.local,",
			// Kubernetes refuses an upgrade that changes one of these.
			"podManagementPolicy: Parallel", "serviceName: ringraft-nodes", "- metadata: {name: data}",
			`image: "ringraft:` + strings.TrimPrefix(server.Version(), "v") + `"`,
			"storage: 15Gi", "{name: tmp, mountPath: /tmp}", "{name: tmp, emptyDir: {}}",
		}, []string{"subPath", "WARNING", "RINGRAFT_ARCHIVE", "envFrom", "NetworkPolicy", "cert-manager", "memory: 2Gi", "7000", "RINGRAFT_SLOTS", "matchExpressions", "kind: Job"}},
		"priorities": {"replicaPriorities: {zone-a: 10, ringraft-2: 0}", []string{`RINGRAFT_REPLICA_PRIORITY, value: "ringraft-2=0,zone-a=10"`}, nil},
		"the cluster port": {
			"{redisCluster: {enabled: true}, networkPolicy: {enabled: true}}",
			[]string{`RESP_CLUSTER, value: "0.0.0.0:7000"`, "containerPort: 7000", "targetPort: redis-cluster", "{port: 7000}"}, []string{"RINGRAFT_SLOTS", "WARNING", "7001"},
		},
		"a range of cluster ports": {
			"{redisCluster: {enabled: true, ports: 3}, networkPolicy: {enabled: true}}",
			[]string{
				`RESP_CLUSTER, value: "0.0.0.0:7000-7002"`, "{name: redis-cluster, containerPort: 7000}", "{name: cluster-7002, containerPort: 7002}",
				"targetPort: redis-cluster", "{port: 7000}, {port: 7001}, {port: 7002}]", "ports 7000-7002 of each pod",
			}, []string{"7003", "WARNING"},
		},
		"the cluster port of 1.3.0, reused": {"redisCluster: {enabled: true, ports: null}", []string{`RESP_CLUSTER, value: "0.0.0.0:7000"`}, []string{"7001"}},
		"a witness": {
			"{nodes: 2, initialNodes: 2, witness: {enabled: true}, password: {generate: true}, certs: {certManager: {enabled: true}}}",
			[]string{"name: ringraft-witness\n", ",ringraft-witness-0=ringraft-witness-0.ringraft-nodes.default.svc:7411", "ringraft:///node/ringraft-witness-0", "path: ringraft-witness-0/tls.key"},
			[]string{"WARNING", "saves memory only", "ringraft-2.ringraft-nodes.default.svc:7411"},
		},
		"one node waits for no other": {
			"{nodes: 1, initialNodes: 1, password: {generate: true}}", []string{`JOIN, value: "ringraft-0.ringraft-nodes.default.svc:7411"`}, nil,
		},
		"a witness that joins": {"{witness: {enabled: true, resources: null}, password: {generate: true}}", []string{memory + `"256MiB"`, "seq 0 2) witness-0", "saves memory only"}, []string{"ringraft-witness-0="}},
		"more patience":        {"downAfter: 3s", []string{`RINGRAFT_DOWN_AFTER, value: "3s"`}, []string{"WARNING"}},
		"compression":          {"compress: true", []string{`RINGRAFT_COMPRESS, value: "true"`}, []string{"WARNING"}},
		"two copies in memory": {"memoryCopies: 2", []string{`RINGRAFT_MEMORY_COPIES, value: "2"`}, []string{"witness", "WARNING"}},
		"Redis's slots":        {"{slots: redis, redisCluster: null}", []string{`RINGRAFT_SLOTS, value: "redis"`}, []string{"7000", "WARNING"}},
		"the values of 1.0.0, reused": {
			"{resources: {limits: {memory: 2Gi}}, maxBytes: null, password: null, redisTLS: null, networkPolicy: null, certs: {certManager: null}, envFrom: null, archive: null, clusterDomain: null, terminationGracePeriodSeconds: null}",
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
				`ARCHIVE_MAX_BYTES, value: "50000000000"`, `ARCHIVE_RECIPIENT, value: "age1a,age1b"`, `"secretRef":{"name":"keys"}`,
			}, nil,
		},
		"an archive that is turned off": {`archive: {location: none}`, []string{`RINGRAFT_ARCHIVE, value: "none"`}, nil},
		"a rebuild": {
			`archive: {location: "s3://bucket", restore: true, identitySecret: private}`,
			[]string{`ARCHIVE_RESTORE, value: "true"`, `ARCHIVE_IDENTITY, value: "/identity/key"`, `secretName: "private"`}, nil,
		},
		"nodes without the private key": {`archive: {location: "s3://bucket", identitySecret: private}`, nil, []string{"identity", "ARCHIVE_RESTORE"}},
		"a role": {
			"{serviceAccountName: backups, podLabels: {azure.workload.identity/use: true, app.kubernetes.io/name: other}}",
			[]string{`serviceAccountName: "backups"`, `azure.workload.identity/use: "true"`}, []string{"name: other", "WARNING"},
		},
		"one recipient": {
			`archive: {location: "s3://bucket", recipient: age1a}`,
			[]string{`ARCHIVE_RECIPIENT, value: "age1a"`}, []string{"ARCHIVE_KEEP", "envFrom"},
		},
		"own flags": {
			"environment: {RINGRAFT_CLIENT_MEMORY: 1GiB, RINGRAFT_MIN_FREE: 100000000, GOMEMLIMIT: 2GiB}",
			[]string{memory + `"3072MiB"`, clients + `"1GiB"`, `value: "100000000"`, `GOMEMLIMIT, value: "2GiB"`}, nil,
		},
		"a larger limit": {"resources: {limits: {memory: 8Gi}}", []string{"storage: 40Gi", "cpu: \"1\"\n              memory: 8Gi"}, []string{"WARNING"}},
		"a small disk":   {"storage: {size: 10Gi}", []string{"storage: 10Gi", "needs up to 15Gi"}, nil},
		"a variable from a secret": {
			"environment: {RINGRAFT_REQUIREPASS: {valueFrom: {secretKeyRef: {name: s, key: k}}}}",
			[]string{`RINGRAFT_REQUIREPASS, valueFrom: {"secretKeyRef":{"key":"k","name":"s"}}`}, []string{"map["},
		},
		"the company's certificate": {
			`{password: {secret: p}, redisTLS: {secret: company, minVersion: "1.2"}}`,
			[]string{`RESP_CERT, value: "/redis-tls/tls.crt"`, `MIN_TLS, value: "1.2"`, `secretName: "company"`, "mountPath: /redis-tls"}, nil,
		},
		"cert-manager": {
			"{certs: {certManager: {enabled: true}}, users: [{name: ops, may: admin}], serviceMonitor: {enabled: true}}",
			[]string{"selfSigned", "ringraft:///node/ringraft-2", "ringraft:///user/ops", "secretName: ringraft-2-tls", " name: ringraft-2-tls", "{key: tls.key, path: ringraft-2/tls.key}"},
			[]string{"ringraft-certs", "node/ringraft-3"},
		},
		"an own issuer": {"certs: {certManager: {enabled: true, issuerRef: {name: vault}}}", []string{`issuerRef: {"name":"vault"}`}, []string{"selfSigned"}},
		"a network policy": {
			"networkPolicy: {enabled: true, clients: [{ipBlock: {cidr: 192.0.2.0/24}}]}",
			[]string{"192.0.2.0/24\"}}]\n      ports: [{port: 6379}", "[{\"podSelector\":{}}]\n      ports: [{port: 7441}]"}, []string{"{port: 7411}"},
		},
		"scheduling and volumes": {
			"{insecure: true, affinity: {nodeAffinity: {}}, priorityClassName: high, extraVolumes: [{name: ca, configMap: {name: ca}}], extraVolumeMounts: [{name: ca, mountPath: /ca}]}",
			[]string{"nodeAffinity", `priorityClassName: "high"`, "- configMap:", "mountPath: /ca"}, nil,
		},
		"the job for users runs where the nodes do": {
			"{users: [{name: ops, may: admin}], nodeSelector: {pool: cache}, tolerations: [{key: cache}]}",
			[]string{"pool: cache\n      tolerations:\n        - key: cache\n      containers:\n        - command:"}, nil,
		},
		"a number in quotes": {`nodes: "5"`, []string{"replicas: 5", "seq 0 4"}, []string{"WARNING"}},
		// Another name would leave the volumes of an existing release behind.
		"unknown values": {
			"{fullnameOverride: renamed, storage: {class: a}, users: [{name: ops, may: admin, password: x}]}",
			[]string{"ignores these values: fullnameOverride, storage.class, users[0].password."}, []string{"renamed"},
		},
		"a new install":   {"", []string{`RINGRAFT_SENTINEL_NAME, value: "mymaster"`, "port: 26379"}, nil},
		"no environment":  {"environment: null", []string{"RINGRAFT_REQUIREPASS"}, nil},
		"two masters":     {"sentinel: {name: [sessions, 7]}", []string{`RINGRAFT_SENTINEL_NAME, value: "sessions,7"`}, nil},
		"no Sentinel":     {"sentinel: {enabled: false}", nil, []string{"26379"}},
		"own --memory":    {"environment: {RINGRAFT_MEMORY: 1GiB}", []string{memory + `"1GiB"`}, nil},
		"digits":          {"{image: {tag: 20261226}, users: [{name: 7, may: admin}]}", []string{`"ringraft:20261226"`, "name: ringraft\n          image: \"ringraft:20261226\"", `\"name\":\"7\"`}, nil},
		"metrics":         {"serviceMonitor: {enabled: true}", []string{"jobLabel: app.kubernetes.io/name"}, nil},
		"no certificates": {"insecure: true", []string{`/readyz, port: admin, scheme: HTTP}`}, []string{"/certs"}},
		"a stop":          {"", []string{`RINGRAFT_STOP_WAIT, value: "86370s"`}, []string{"preStop"}},
		"a short grace":   {"terminationGracePeriodSeconds: 40", []string{`RINGRAFT_STOP_WAIT, value: "20s"`}, nil},
		"an older image":  {"image: {tag: 1.5.0}", []string{`"/readyz?stop=wait", port: admin, scheme: HTTPS}`}, nil},
		"a later image":   {"image: {tag: 1.10.0}", nil, []string{"preStop"}},
	} {
		out, err := renderChart(t, c.values)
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

func renderChart(t *testing.T, text string) ([]byte, error) {
	t.Helper()
	values := filepath.Join(t.TempDir(), "values.yaml")
	if err := os.WriteFile(values, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return exec.Command("helm", "install", "ringraft", chartDir, "--namespace", "default", "--dry-run=client", "--values", values).CombinedOutput()
}

func checkWrongChartValues(t *testing.T) {
	t.Parallel()
	for values, cause := range map[string]string{
		"environment: {RINGRAFT_REQUIREPASS: {secretKeyRef: {name: s, key: k}}}":       "valueFrom",
		"environment: {RINGRAFT_REQUIREPASS: {valueFrom: {secretKeyRef: {name: s}}}}":  "key",
		"environment: [{name: A, value: b}]":                                           "environment",
		"archive: {restore: true}":                                                     "archive.location",
		"{nodes: 1, initialNodes: 1, witness: {enabled: true}, password: {secret: p}}": "two nodes",
		"redisCluster: {enabled: true, ports: 402}":                                    "the limit is",
		"redisCluster: {enabled: true, ports: 7000-7015}":                              "ports",
		"downAfter: 3000":                    "downAfter",
		"memoryCopies: 1":                    "memoryCopies",
		"password: hunter2":                  "password",
		`insecure: "false"`:                  "insecure",
		"resources: {limits: {memory: 3GB}}": "3GB is no size",
		"networkPolicy: {enabled: true, clients: [{app: shop}]}":  "app",
		"{redisTLS: {enabled: false}, protectedMode: false}":      "password.secret",
		"password: {generate: false}":                             "protectedMode",
		"{insecure: true, redisTLS: {enabled: true}}":             "needs a certificate",
		"{insecure: true, certs: {certManager: {enabled: true}}}": "insecure",
	} {
		out, err := renderChart(t, values)
		if err == nil || !strings.Contains(string(out), cause) {
			t.Errorf("%s: got %v and %.300s, want an error with %q", values, err, out, cause)
		}
	}
}

// checkWitnessPod gives the nodes all that a witness must not get.
func checkWitnessPod(t *testing.T) {
	t.Parallel()
	out, err := renderChart(t, `{nodes: 2, initialNodes: 2, witness: {enabled: true, nodeSelector: {pool: small}}, resources: {limits: {memory: 8Gi}}, password: {generate: true},
  environment: {RINGRAFT_MAXMEMORY: 4gb, RINGRAFT_MEMORY: 7GiB, RINGRAFT_LOG_FORMAT: json}, archive: {location: "s3://bucket", restore: true, identitySecret: private}}`)
	nodes, witness, _ := strings.Cut(string(out), "name: ringraft-witness\n")
	witness, _, _ = strings.Cut(witness, "NOTES:")
	if err != nil || strings.Contains(nodes, "RINGRAFT_WITNESS") {
		t.Fatalf("%v\n%s", err, out)
	}
	for text, want := range map[string]bool{
		`RINGRAFT_WITNESS, value: "true"`: true, `RINGRAFT_MEMORY, value: "256MiB"`: true, "memory: 256Mi": true, "storage: 40Gi": true, "pool: small": true,
		"RINGRAFT_LOG_FORMAT": true, "RINGRAFT_ARCHIVE,": true, "name: sentinel,": true,
		"RINGRAFT_MAXMEMORY,": false, "CLIENT_MEMORY": false, "ARCHIVE_RESTORE": false, "identity": false, "name: redis,": false, "8Gi": false,
	} {
		if strings.Contains(witness, text) != want {
			t.Errorf("the witness has %q: %v, want %v", text, !want, want)
		}
	}
}

// checkRecoveryJob renders the Job as docs/reference/kubernetes.md says.
func checkRecoveryJob(t *testing.T) {
	t.Parallel()
	const values = `{password: {secret: p}, serviceAccountName: backups, podLabels: {team: shop}, archive: {location: "s3://bucket", secret: keys, identitySecret: private},
		environment: {AWS_REGION: eu-west-1, RINGRAFT_MEMORY: 1GiB}}`
	render := func(flags ...string) ([]byte, error) {
		helm := exec.Command("helm", append([]string{"template", "ringraft", chartDir, "--namespace", "default", "--values", "-", "--show-only", "templates/recovery.yaml",
			"--set-json", `recovery.args=["undo","$(a)","--db",3,"--to","before-flush"]`}, flags...)...)
		helm.Stdin = strings.NewReader(strings.ReplaceAll(values, "\t", " "))
		return helm.CombinedOutput()
	}
	out, err := render()
	for _, want := range []string{
		`args: ["undo","$$(a)","--db","3","--to","before-flush"]`, `RINGRAFT_IDENTITY, value: "/identity/key"`, "backoffLimit: 0", "generateName: ringraft-recovery-",
		"ringraft-2.ringraft-nodes.default.svc:7401", `RINGRAFT_USER, value: "default"`, `AWS_REGION, value: "eu-west-1"`, `"secretRef":{"name":"keys"}`,
		`serviceAccountName: "backups"`, "team: shop", "items: [{key: ca.crt, path: ca.crt}]", `"limits":{"memory":"3Gi"}`,
	} {
		if err != nil || !strings.Contains(string(out), want) {
			t.Fatalf("the Job lacks %q: %v\n%s", want, err, out)
		}
	}
	if strings.Contains(string(out), "RINGRAFT_MEMORY") || strings.Contains(string(out), "app.kubernetes.io/name: ringraft\n") {
		t.Errorf("the Job has a flag or the label of the nodes:\n%s", out)
	}
	if out, err := render("--is-upgrade"); err == nil || !strings.Contains(string(out), "would run again") {
		t.Errorf("an upgrade with a Job: %v\n%s", err, out)
	}
}
