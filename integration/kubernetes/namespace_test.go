package kubernetes_test

import (
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
)

// namespace belongs to one test. Its shell has it as the default of kubectl and helm, and a temporary directory with the chart.
type namespace struct {
	shell
	name string
}

// newNamespace creates a namespace that admits only pods of the level "restricted".
func newNamespace(t *testing.T) namespace {
	t.Helper()
	needRig(t)
	dir := t.TempDir()
	program := filepath.Join(filepath.Dir(*image), "ringraft-linux-"+runtime.GOARCH) // "make image" leaves it there
	shell{}.script(t, `
		kubectl config view --flatten >"$1/kubeconfig"
		ln -s "$PWD/deploy" "$1/deploy"
		ln -s "$(realpath -e "$2")" "$1/ringraft"`, dir, program)
	n := namespace{
		shell: shell{dir: dir, env: []string{"KUBECONFIG=" + dir + "/kubeconfig", "PATH=" + dir + ":" + os.Getenv("PATH")}},
		name:  strings.ToLower(t.Name() + "-" + rand.Text()[:4]),
	}
	n.kubectl(t, "config", "set-context", "--current", "--namespace", n.name)
	n.apply(t, `{apiVersion: v1, kind: Namespace, metadata: {name: `+n.name+`, labels: {pod-security.kubernetes.io/enforce: restricted}}}`)
	t.Cleanup(func() {
		if t.Failed() {
			n.logPods(t)
		}
		n.kubectl(t, "delete", "namespace", n.name, "--wait=false")
		n.kubectl(t, "delete", "pods", "--all", "--grace-period=1", "--wait=false")
	})
	return n
}

func (n namespace) logPods(t *testing.T) {
	t.Log(n.script(t, `
		kubectl get pods -o wide
		kubectl events --types Warning | tail -n 15
		for pod in $(kubectl get pods -o name); do
			kubectl logs "$pod" --all-containers --prefix --tail 30 || true
		done`))
}

func (n namespace) kubectl(t *testing.T, args ...string) string {
	t.Helper()
	return n.run(t, append([]string{"kubectl"}, args...)...)
}

func (n namespace) apply(t *testing.T, manifest string) {
	t.Helper()
	n.script(t, `kubectl apply -f - <<<"$1"`, "---\n"+manifest)
}

// field returns a JSONPath of an object such as pod/ringraft-0, or "" if there is no such object.
func (n namespace) field(t *testing.T, object, path string) string {
	t.Helper()
	return n.kubectl(t, "get", object, "--ignore-not-found", "-o", "jsonpath={"+path+"}")
}

func (n namespace) awaitField(t *testing.T, object, path, want string) {
	t.Helper()
	eventually(t, fmt.Sprintf("%s of %s is %q", path, object, want), func() error {
		if got := n.field(t, object, path); got != want {
			return fmt.Errorf("it is %q", got)
		}
		return nil
	})
}

func (n namespace) secret(t *testing.T, name, key string) string {
	t.Helper()
	encoded := n.field(t, "secret/"+name, ".data."+strings.ReplaceAll(key, ".", `\.`))
	value, err := base64.StdEncoding.DecodeString(encoded)
	if err != nil || len(value) == 0 {
		t.Fatalf("the Secret %s has no key %s: %v", name, key, err)
	}
	return string(value)
}

func (n namespace) setPassword(t *testing.T, secret, password string) {
	t.Helper()
	n.apply(t, fmt.Sprintf(`{apiVersion: v1, kind: Secret, metadata: {name: %s}, stringData: {password: %q}}`, secret, password))
}

// setQuota creates a ResourceQuota that is named after its resource, and waits until it holds.
func (n namespace) setQuota(t *testing.T, resource, limit string) {
	t.Helper()
	n.kubectl(t, "create", "quota", resource, "--hard", resource+"="+limit)
	n.awaitField(t, "quota/"+resource, ".status.hard."+resource, limit)
}

// machines returns the machine of each pod.
func (n namespace) machines(t *testing.T) map[string]string {
	t.Helper()
	machines := map[string]string{}
	pairs := n.kubectl(t, "get", "pods", "-o", "jsonpath={range .items[*]}{.metadata.name}={.spec.nodeName} {end}")
	for pair := range strings.FieldsSeq(pairs) {
		pod, machine, _ := strings.Cut(pair, "=")
		machines[pod] = machine
	}
	return machines
}

// podUIDs changes when a pod of a StatefulSet is replaced, added or removed.
func (n namespace) podUIDs(t *testing.T) string {
	t.Helper()
	return n.kubectl(t, "get", "pods", "-l", "statefulset.kubernetes.io/pod-name", "-o", "jsonpath={.items[*].metadata.uid}")
}
