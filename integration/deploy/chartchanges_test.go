package deploy

// These tests render the chart for a release that already has objects. integration/kubernetes runs such changes in real pods.

import (
	"encoding/base64"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// lookupInValues replaces the chart's view of Kubernetes. It finds objects in the value global.objects, as KIND/NAME.
const lookupInValues = `{{- define "existing" -}}
{{ get (first .).Values.global.objects (printf "%s/%s" (index . 2) (index . 3)) | default dict | toJson }}
{{- end }}`

const release130 = "e0f8e567"

// chartChange is an install or upgrade, and its result.
type chartChange struct {
	install   bool
	offline   bool   // Helm cannot see Kubernetes
	objects   string // entries of a map in YAML
	values    string // the same
	asItIs    bool   // otherwise protectedMode is true, so that an upgrade needs no login
	has, lack []string
	refusal   string
}

func appliedUsers(fields string) string {
	return "fields: " + base64.StdEncoding.EncodeToString([]byte(fields))
}

func chartChanges() map[string]chartChange {
	const (
		five = "StatefulSet/ringraft: {metadata: {managedFields: [{manager: helm, operation: Apply}]}, spec: {replicas: 5}, status: {readyReplicas: 5, updatedReplicas: 5}}, " +
			"PersistentVolumeClaim/data-ringraft-2: {spec: {}}, PersistentVolumeClaim/data-ringraft-3: {spec: {volumeName: v3}}, PersistentVolumeClaim/data-ringraft-4: {spec: {}}"
		labelled = "StatefulSet/ringraft: {spec: {replicas: 2, template: {metadata: {labels: {ringraft/role: data}}}}, status: {updatedReplicas: %d}}"
		witness  = "nodes: 2, initialNodes: 2, witness: {enabled: true}"
		byRole   = "ringraft/role: data\n  ports:"
		generate = "certs: {generate: true}, password: {generate: true}"
		ops      = "{name: ops, may: admin}"
		drain    = "name: ringraft-scale-down"
		claim    = "kind: PersistentVolumeClaim"
	)
	users := "Secret/ringraft-applied-users: {data: {" + appliedUsers(`{"ops":["may"],"shop":["maxRate","writes"]}`) + "}}"
	return map[string]chartChange{
		"fewer nodes": {
			objects: five, values: "nodes: 3",
			has: []string{drain, "data-ringraft-3", "data-ringraft-4", `spec: {"volumeName":"v3"}`, `"memory":"128Mi"`}, lack: []string{"data-ringraft-2", "data-ringraft-5"},
		},
		"no server-side apply": {objects: strings.Replace(five, "Apply", "Update", 1), values: "nodes: 3", has: []string{drain}, lack: []string{claim}},
		"more nodes":           {objects: five, values: "nodes: 12", has: []string{"pre-rollback", "shrink 12 "}, lack: []string{drain, claim}},
		"a stop":               {objects: five, values: "nodes: 0, witness: {enabled: true}, users: [" + ops + "]", lack: []string{"kind: Job", claim, "replicas: 1"}},
		"no drain":             {objects: five, values: "scaleDown: {enabled: false}", lack: []string{"shrink", claim}},
		"volumes that stay":    {objects: five, values: "scaleDown: {deleteVolumes: false}", has: []string{drain}, lack: []string{claim}},
		"new Secrets":          {install: true, values: generate, has: []string{"  ca.key: ", "  password: "}, lack: []string{"ringraft-certs"}},
		"a second CA":          {objects: five, values: generate, refusal: "would not trust"},
		"two sources of TLS":   {values: "certs: {generate: true, secret: own}", refusal: "replaces"},
		"Secrets that exist": {
			objects: five + ", Secret/ringraft-ca-key: {data: {ca.crt: Q0E=, ca.key: a2V5}}, Secret/ringraft-password: {kind: Secret}", values: generate,
			has: []string{"ca.crt: Q0E="}, lack: []string{"  ca.key: ", "  password: "},
		},

		"a sync":                            {offline: true, install: true, values: generate, has: []string{"createSecrets", "ringraft-ca-key"}, lack: []string{"kind: Secret", "operator: NotIn"}},
		"the first Secrets of a sync":       {offline: true, install: true, values: generate + ", helmTemplate: {createSecrets: true}", has: []string{"  ca.key: ", "  password: "}},
		"an install that a sync can follow": {install: true, values: "nodes: 3", lack: []string{"operator: NotIn"}},
		"a sync of an installed release": {
			offline: true, install: true, values: "helmTemplate: {selectorExcludesWitness: true}, storage: {size: 15Gi}, resources: {limits: {memory: 4Gi}}",
			has: []string{"operator: NotIn", "storage: 15Gi"},
		},

		"an open release": {asItIs: true, objects: five, values: "nodes: 5", refusal: "protectedMode=false"},
		"a sync of an open release with one node": {
			asItIs: true, offline: true, install: true, values: "nodes: 1, initialNodes: 1, replicas: 1", refusal: "protectedMode=false",
		},
		"a release that stays open": {
			asItIs: true, objects: five, values: "nodes: 5, protectedMode: false", has: []string{`PROTECTED_MODE, value: "no"`}, lack: []string{"REQUIREPASS"},
		},
		"a first install": {
			asItIs: true, install: true, values: "password: {generate: null}, serviceMonitor: {enabled: true}",
			has: []string{"  password: ", "RINGRAFT_REQUIREPASS", "basicAuth"},
		},
		"a password that the install has made": {
			asItIs: true, values: "password: {generate: null}", has: []string{"RINGRAFT_REQUIREPASS"}, lack: []string{"  password: "},
			objects: "Secret/ringraft-password: {kind: Secret}, StatefulSet/ringraft: {spec: {template: {spec: {containers: " +
				"[{env: [{name: RINGRAFT_REQUIREPASS, valueFrom: {secretKeyRef: {name: ringraft-password}}}]}]}}}}",
		},

		"users without a record": {values: "users: [" + ops + ", {name: shop}]", has: []string{`{"may":"","name":"shop","reads":"","writes":""}`}},
		"deleted fields":         {objects: users, values: "users: [" + ops + ", {name: shop}]", has: []string{`{"max_rate":0,"name":"shop","writes":""}`}},
		"all fields": {
			objects: users,
			values:  "users: [" + ops + `, {name: shop, writes: "$(a)", off: true, maxRate: 20000000, maxMemory: 8MiB, maxConnections: 2, maxScriptMs: 3, password: {secret: s}}]`,
			has: []string{
				`{"max_connections":2,"max_memory":"8MiB","max_rate":20000000,"max_script_ms":3,"name":"shop","off":true,"password_variable":"PASSWORD_1","writes":"$$(a)"}`,
				`PASSWORD_1, valueFrom: {"secretKeyRef":{"key":"password","name":"s"}}`,
			},
			lack: []string{"user set"},
		},
		"an unlisted user": {
			objects: users, values: "users: [" + ops + "]", has: []string{appliedUsers(`{"ops":["may"],"shop":["maxRate","writes"]}`)}, lack: []string{`"remove"`},
		},
		"a pruned user": {
			objects: users, values: "pruneUsers: true, users: [" + ops + "]", has: []string{`{"name":"shop","remove":true}`, appliedUsers(`{"ops":["may"]}`)},
		},
		"all users pruned":         {objects: users, values: "pruneUsers: true, password: {secret: p}", has: []string{`{"name":"ops","remove":true}`}},
		"no administrator":         {objects: users, values: "pruneUsers: true", refusal: "last administrator"},
		"a disabled administrator": {values: "users: [{name: ops, may: admin, off: true}]", refusal: "cannot be off"},
		"a login by certificate": {
			values: "users: [" + ops + "]", has: []string{`"--certs","/certs/$(RINGRAFT_ID)"`, `RINGRAFT_CERTS, value: "/certs/admin"`, "path: admin/tls.key"},
		},

		"new selectors":            {install: true, values: witness, has: []string{"operator: NotIn", byRole}},
		"selectors of 1.3":         {objects: five, values: witness, lack: []string{"operator: NotIn", byRole}},
		"a pod without its role":   {objects: fmt.Sprintf(labelled, 1), values: witness, lack: []string{byRole}},
		"all pods have their role": {objects: fmt.Sprintf(labelled, 2), values: witness, has: []string{byRole}, lack: []string{"operator: NotIn"}},
		"selectors that stay": {
			objects: "StatefulSet/ringraft: {spec: {selector: {matchExpressions: [a]}}}, Service/ringraft: {spec: {selector: {ringraft/role: data}}}",
			values:  witness, has: []string{"operator: NotIn", byRole},
		},

		"machines":    {values: "nodes: 3", has: []string{"nodeTaintsPolicy: Honor", "minReadySeconds: 35", `RINGRAFT_MACHINE, valueFrom: {"fieldRef":{"fieldPath":"spec.nodeName"}}`}},
		"an own zone": {values: `environment: {RINGRAFT_ZONE: a, RINGRAFT_MACHINE: ""}`, has: []string{`ZONE, value: "a"`}, lack: []string{"metadata.labels", "spec.nodeName"}},
		"an own spread": {
			values: "topologySpreadConstraints: [{topologyKey: rack, maxSkew: 2, whenUnsatisfiable: DoNotSchedule}]",
			has:    []string{"topologyKey: rack", "maxSkew: 2", "labelSelector:"}, lack: []string{"kubernetes.io/hostname"},
		},
		"a load balancer": {
			values: "service: {type: LoadBalancer, annotations: {internal: true}}, certs: {generate: true, hosts: [cache.example]}",
			has:    []string{"type: LoadBalancer", `"internal": "true"`, "'cache.example' --dir"},
		},
		"alerts": {values: "prometheusRule: {enabled: true, labels: {team: ops}}", has: []string{"alert: RingraftNoMajority", "{{ $labels.instance }}", "team: ops"}},
	}
}

// TestChartChanges also renders each change with the defaults of chart 1.3.0, as --reuse-values does.
func TestChartChanges(t *testing.T) {
	t.Parallel()
	if *chartFlag == "" {
		t.Skip("needs helm: run .ci/run chart")
	}
	current := copyChart(t)
	reused := copyChart(t)
	defaults, err := exec.Command("git", "show", release130+":deploy/helm/ringraft/values.yaml").Output()
	err = errors.Join(err, os.WriteFile(filepath.Join(reused, "values.yaml"), defaults, 0o600))
	if err != nil {
		t.Fatal(err)
	}
	for name, c := range chartChanges() {
		t.Run(name, func(t *testing.T) { c.check(t, current) })
		t.Run(name+", reused", func(t *testing.T) { c.check(t, reused) })
	}
}

// copyChart returns the directory of a chart with lookupInValues.
func copyChart(t *testing.T) string {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "ringraft")
	out, err := exec.Command("cp", "-RL", chartDir, dir).CombinedOutput()
	err = errors.Join(err, os.WriteFile(filepath.Join(dir, "templates", "_lookup.tpl"), []byte(lookupInValues), 0o600))
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return dir
}

func (c chartChange) check(t *testing.T, chart string) {
	helm := exec.Command("helm", "template", "ringraft", chart, "--values", "-", fmt.Sprintf("--is-upgrade=%t", !c.install))
	objects := "Service/: {items: []}, " + c.objects
	if c.offline {
		objects = ""
	}
	if !c.asItIs {
		helm.Args = append(helm.Args, "--set", "protectedMode=true")
	}
	helm.Stdin = strings.NewReader(fmt.Sprintf("{%s, global: {objects: {%s}}}", c.values, objects))
	out, err := helm.CombinedOutput()
	rendered := strings.ReplaceAll(string(out), `\"`, `"`)
	if (err != nil) != (c.refusal != "") || !strings.Contains(rendered, c.refusal) {
		t.Fatalf("got %v and %.500s, want the refusal %q", err, out, c.refusal)
	}
	for want, texts := range map[bool][]string{true: c.has, false: c.lack} {
		for _, text := range texts {
			if strings.Contains(rendered, text) != want {
				t.Errorf("the chart has %q: %v, want %v", text, !want, want)
			}
		}
	}
}
