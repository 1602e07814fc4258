package kubernetes_test

import (
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/gomodule/redigo/redis"
)

// Values, as --set takes them.
const (
	generatedSecrets = "certs.generate=true,password.generate=true"
	// With these, several releases fit on the rig at a time.
	smallPods = "resources.requests.cpu=200m,resources.limits.memory=1Gi,witness.resources.requests.cpu=200m"
)

// release is an install of the chart, named ringraft as in the manual.
type release struct {
	namespace
	tls      *tls.Config
	password string // of the default user
}

// install runs one helm install with generated Secrets, and waits until all pods are ready.
func (n namespace) install(t *testing.T, values ...string) *release {
	t.Helper()
	n.run(t, "helm", "install", "ringraft", chart, "--set", strings.Join(append(values, generatedSecrets), ","))
	r := &release{
		namespace: n,
		tls:       trusting(t, n.secret(t, "ringraft-ca-cert", "ca.crt")),
		password:  n.secret(t, "ringraft-password", "password"),
	}
	r.awaitPods(t)
	return r
}

// installWithOwnCertificates expects the manual's Secrets, and their files in certs. Its clients log in with the certificate of ops.
func (n namespace) installWithOwnCertificates(t *testing.T, chart string, values ...string) *release {
	t.Helper()
	values = append([]string{smallPods, "users[0].name=ops,users[0].may=admin"}, values...)
	n.run(t, "helm", "install", "ringraft", chart, "--set", strings.Join(values, ","))
	ops, err := tls.LoadX509KeyPair(n.dir+"/certs/user-ops/tls.crt", n.dir+"/certs/user-ops/tls.key")
	if err != nil {
		t.Fatal(err)
	}
	r := &release{namespace: n, tls: trusting(t, n.secret(t, "ringraft-certs", "ca.crt"))}
	r.tls.Certificates = []tls.Certificate{ops}
	r.awaitPods(t)
	return r
}

func trusting(t *testing.T, authority string) *tls.Config {
	t.Helper()
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM([]byte(authority)) {
		t.Fatalf("ca.crt has no certificate: %q", authority)
	}
	return &tls.Config{RootCAs: pool}
}

func (r *release) tryUpgrade(flags ...string) error {
	_, err := r.try(append([]string{"helm", "upgrade", "ringraft", chart, "--reuse-values"}, flags...)...)
	return err
}

func (r *release) upgrade(t *testing.T, flags ...string) {
	t.Helper()
	if err := r.tryUpgrade(flags...); err != nil {
		t.Fatal(err)
	}
	r.awaitPods(t)
}

// awaitPods waits until each StatefulSet has exactly its pods, ready and in the newest revision.
func (r *release) awaitPods(t *testing.T) {
	t.Helper()
	eventually(t, "all pods are ready", func() error {
		var sets struct {
			Items []struct {
				Metadata struct{ Generation int }
				Spec     struct{ Replicas int }
				Status   struct{ ObservedGeneration, Replicas, ReadyReplicas, UpdatedReplicas int }
			}
		}
		decode(t, r.kubectl(t, "get", "statefulsets", "-o", "json"), &sets)
		for _, set := range sets.Items {
			got := set.Status
			want := set.Spec.Replicas
			complete := got.Replicas == want && got.ReadyReplicas == want && got.UpdatedReplicas == want
			if !complete || got.ObservedGeneration != set.Metadata.Generation {
				return fmt.Errorf("a StatefulSet has %+v, want %d pods", got, want)
			}
		}
		return nil
	})
}

// withholdPods keeps Kubernetes from recreating deleted pods, until resume is called.
func (r *release) withholdPods(t *testing.T) (resume func()) {
	t.Helper()
	r.setQuota(t, "pods", "0")
	resume = sync.OnceFunc(func() {
		r.kubectl(t, "delete", "quota", "pods")
		r.kubectl(t, "annotate", "statefulset", "ringraft", "--overwrite", "resumed="+rand.Text()) // it ends the controller's backoff
	})
	t.Cleanup(resume)
	return resume
}

// ringraft runs a command in the first pod.
func (r *release) ringraft(t *testing.T, args ...string) string {
	t.Helper()
	return r.run(t, inFirstPod(args...)...)
}

// awaitCommand repeats a command in the first pod until it succeeds.
func (r *release) awaitCommand(t *testing.T, args ...string) {
	t.Helper()
	eventually(t, "a command succeeds", func() error {
		_, err := r.try(inFirstPod(args...)...)
		return err
	})
}

func inFirstPod(args ...string) []string {
	return append([]string{"kubectl", "exec", "ringraft-0", "--", "ringraft"}, args...)
}

func (r *release) serviceHost() string { return "ringraft." + r.name + ".svc" }

func (r *release) podHost(pod string) string { return pod + ".ringraft-nodes." + r.name + ".svc" }

func (r *release) dial(address string, options ...redis.DialOption) (redis.Conn, error) {
	const patience = 2 * time.Second
	options = append(options, redis.DialUseTLS(true), redis.DialTLSConfig(r.tls),
		redis.DialConnectTimeout(patience), redis.DialTLSHandshakeTimeout(patience), redis.DialReadTimeout(5*patience))
	return redis.Dial("tcp", address, options...)
}

func (r *release) dialService() (redis.Conn, error) {
	return r.dial(r.serviceHost()+":6379", redis.DialPassword(r.password))
}

func (r *release) dialMaster() (redis.Conn, error) {
	sentinel, err := r.dial(r.serviceHost() + ":26379")
	if err != nil {
		return nil, err
	}
	defer sentinel.Close()
	master, err := redis.Strings(sentinel.Do("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster"))
	if err != nil {
		return nil, err
	}
	return r.dial(net.JoinHostPort(master[0], master[1]), redis.DialPassword(r.password))
}

// do sends one command through the Service, and returns its reply or its error as text. Without a password, it does not log in.
func (r *release) do(user, password, command string, args ...any) string {
	conn, err := r.dial(r.serviceHost()+":6379", redis.DialUsername(user), redis.DialPassword(password))
	if err != nil {
		return err.Error()
	}
	defer conn.Close()
	reply, err := redis.String(conn.Do(command, args...))
	if err != nil {
		return err.Error()
	}
	return reply
}

// awaitReply repeats a command until its reply begins with want. A change of users reaches the nodes one by one.
func (r *release) awaitReply(t *testing.T, want, user, password, command string, args ...any) {
	t.Helper()
	eventually(t, fmt.Sprintf("%s %v of the user %q gets %s", command, args, user, want), func() error {
		if got := r.do(user, password, command, args...); !strings.HasPrefix(got, want) {
			return fmt.Errorf("it gets %s", got)
		}
		return nil
	})
}

func decode(t *testing.T, document string, into any) {
	t.Helper()
	if err := json.Unmarshal([]byte(document), into); err != nil {
		t.Fatalf("%v in %s", err, document)
	}
}

func chartVersion(t *testing.T) string {
	t.Helper()
	return shell{}.run(t, "sed", "-n", "s/^version: //p", chart+"/Chart.yaml")
}
