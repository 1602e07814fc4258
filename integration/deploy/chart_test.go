package deploy

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"flag"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/integration/testkit/cluster"
	"github.com/ringraft/ringraft/integration/testkit/livecluster"
	"github.com/ringraft/ringraft/integration/testkit/suite"
	"github.com/ringraft/ringraft/transport/certs"
)

var chartFlag = flag.String("chart", "", "what helm template has made of the chart: `FILE`")

// manifest is what the test needs of a Kubernetes object.
type manifest struct {
	Kind     string
	Metadata struct{ Name string }
	Spec     struct {
		Template struct{ Spec podSpec }
	}
}

type podSpec struct {
	Containers []container
	Volumes    []struct {
		Projected struct {
			Sources []struct {
				Secret struct{ Items []struct{ Key, Path string } }
			}
		}
	}
}

type httpHandler struct {
	HTTPGet struct{ Path, Scheme string } `yaml:"httpGet"`
}

type variable struct {
	Name, Value string
	ValueFrom   struct {
		Secret struct{ Name, Key string } `yaml:"secretKeyRef"`
	} `yaml:"valueFrom"`
}

// content takes the name and the key of a secret for what it contains.
func (v variable) content() string { return v.Value + v.ValueFrom.Secret.Name + v.ValueFrom.Secret.Key }

type container struct {
	Command, Args  []string
	Env            []variable
	ReadinessProbe httpHandler `yaml:"readinessProbe"`
	LivenessProbe  httpHandler `yaml:"livenessProbe"`
}

// pods are processes that run what the chart says, in place of Kubernetes.
type pods struct {
	*livecluster.Cluster
	spec      podSpec
	set       container
	authority *certs.Authority
	dir       string
	addresses map[string]string // of names and ports in the chart
}

// TestChart forms a cluster, adds its users, restarts all nodes as a rolling upgrade does, lets another node join, renews its certificate and
// removes it. All nodes have the command line, the environment and the files of the chart.
func TestChart(t *testing.T) {
	t.Parallel()
	if *chartFlag == "" {
		t.Skip("needs what helm template prints: run .ci/run chart")
	}
	chart := readChart(t, *chartFlag)
	p := newPods(t, chart["StatefulSet"])
	for range 3 {
		p.add()
	}
	for _, n := range p.Nodes {
		n.Start()
	}
	for _, n := range p.Nodes {
		p.awaitReady(n)
	}
	admin := filepath.Join(p.dir, "admin")
	if err := p.authority.Issue(admin, certs.Name{User: "ops"}, nil, time.Hour); err != nil {
		t.Fatal(err)
	}
	for range 2 { // it can be repeated
		p.runJob(chart["ringraft-users"], admin)
	}
	var err error
	if p.TLS, err = client.LoadCerts(admin, nil); err != nil {
		t.Fatal(err)
	}
	p.Connect()
	p.checkPlainRedisNeedsThePassword()
	suite.Eventually(t, "the range lists a master and its replicas", p.checkRange)
	stop := p.write()
	for i := range p.Nodes {
		n := p.Nodes[len(p.Nodes)-1-i] // in the order of Kubernetes
		n.Stop()
		n.Start()
		p.awaitReady(n)
	}
	stop()
	p.checkNoSecondPodStops()
	p.loseVolumes()
	joined := p.add()
	joined.Start()
	p.awaitReady(joined)

	renewed := p.issue(joined)
	suite.Eventually(t, "the running node has its new certificate", func() error {
		answer, err := askPod(t.Context(), joined, p.set.LivenessProbe)
		if err == nil && !answer.TLS.PeerCertificates[0].Equal(renewed) {
			err = errors.New("it has the old one")
		}
		return err
	})
	p.runJob(chart["ringraft-scale-down"], admin)
	p.awaitIdle(joined, 1)
	joined.Stop()
	joined.Start()
	p.awaitIdle(joined, 2)
	p.uninstall()
}

// TestChartWithAWitness forms a cluster of two nodes and a witness. Then it updates both StatefulSets at once, as Kubernetes does.
func TestChartWithAWitness(t *testing.T) {
	t.Parallel()
	if *chartFlag == "" {
		t.Skip("needs helm: run .ci/run chart")
	}
	rendered, err := exec.Command("helm", "template", "ringraft", chartDir, "--set", "nodes=2,initialNodes=2,witness.enabled=true,password.generate=false,protectedMode=true").Output()
	file := filepath.Join(t.TempDir(), "chart.yaml")
	if err = errors.Join(err, os.WriteFile(file, rendered, 0o600)); err != nil {
		t.Fatal(err)
	}
	chart := readChart(t, file)
	p := newPods(t, chart["StatefulSet"])
	p.add()
	p.add()
	p.spec = chart["Witness"]
	p.set = p.spec.Containers[0]
	witness := p.addPod("ringraft-witness-0")
	for _, n := range p.Nodes {
		n.Start()
	}
	for _, n := range p.Nodes {
		p.awaitReady(n)
	}
	user := filepath.Join(p.dir, "user")
	err = p.authority.Issue(user, certs.Name{User: "ops"}, nil, time.Hour)
	if err == nil {
		p.TLS, err = client.LoadCerts(user, nil)
	}
	if err != nil {
		t.Fatal(err)
	}
	p.Connect()
	m, err := p.Client.Map(t.Context())
	if err != nil || !m.Nodes.IsWitness(witness.ID) || m.MaxMemory() < 1<<30 {
		t.Fatalf("the nodes are %+v, with maxmemory %d, %v; want a witness, and the limit of the others", m.Nodes, m.MaxMemory(), err)
	}

	stop := p.write()
	defer stop()
	var stopped atomic.Int32
	var updates sync.WaitGroup
	for _, set := range [][]*livecluster.Node{{p.Nodes[1], p.Nodes[0]}, {witness}} {
		updates.Go(func() {
			for _, n := range set {
				n.Stop()
				if stopped.Add(1) > 1 {
					t.Errorf("%s has stopped while another pod is stopped", n.ID)
				}
				_, err := p.Client.Set(t.Context(), "without "+n.ID, nil)
				if err != nil {
					t.Errorf("while %s is stopped: %v", n.ID, err)
				}
				stopped.Add(-1)
				n.Start()
				p.awaitReady(n)
			}
		})
	}
	updates.Wait()
}

// runJob runs the command of a Job with its variables, and with the certificates in a directory.
func (p *pods) runJob(spec podSpec, certs string) {
	p.T.Helper()
	bin := p.T.TempDir()
	if err := os.Symlink(livecluster.Program(p.T), filepath.Join(bin, "ringraft")); err != nil {
		p.T.Fatal(err)
	}
	c := spec.Containers[0]
	job := exec.Command("env", c.Command...)
	for _, e := range c.Env {
		job.Env = append(job.Env, e.Name+"="+e.content())
	}
	job.Env = append(job.Env, "PATH="+bin+":"+os.Getenv("PATH"), "RINGRAFT_ENDPOINTS="+p.Nodes[0].Native, "RINGRAFT_CERTS="+certs)
	out, err := job.CombinedOutput()
	if err != nil {
		p.T.Fatalf("%q: %v\n%s", c.Command, err, out)
	}
}

func (p *pods) checkPlainRedisNeedsThePassword() {
	p.T.Helper()
	conn, err := net.Dial("tcp", p.addresses["ringraft-0.ringraft-nodes.default.svc:6379"])
	if err != nil {
		p.T.Fatal(err)
	}
	defer conn.Close()
	fmt.Fprint(conn, "GET k\r\nAUTH redispassword\r\nGET k\r\nQUIT\r\n")
	got, _ := io.ReadAll(conn)
	if !strings.HasPrefix(string(got), "-NOAUTH") || !strings.HasSuffix(string(got), "+OK\r\n$-1\r\n+OK\r\n") {
		p.T.Errorf("got %q, want NOAUTH, and then a login", got)
	}
}

func (p *pods) checkRange() error {
	seed, _, _ := strings.Cut(p.addresses["ringraft-0.ringraft-nodes.default.svc:7000-7001"], "-")
	conn, err := net.Dial("tcp", seed)
	if err != nil {
		return err
	}
	defer conn.Close()
	fmt.Fprint(conn, "AUTH redispassword\r\nCLUSTER NODES\r\nQUIT\r\n")
	got, _ := io.ReadAll(conn)
	masters := strings.Count(string(got), "master ")
	if masters == 0 || strings.Count(string(got), "slave ") != 2*masters {
		return fmt.Errorf("the nodes are %q", got)
	}
	return nil
}

// loseVolumes empties one pod, which needs no command. Then it empties two, and follows the manual.
func (p *pods) loseVolumes() {
	p.Cluster.Set("kept", "1")
	p.Nodes[1].Kill()
	p.Nodes[1].Wipe()
	p.Nodes[1].Start()
	p.awaitReady(p.Nodes[1])
	p.WaitCaughtUp()

	for _, n := range p.Nodes[1:] {
		n.Kill()
		n.Wipe()
	}
	for _, n := range p.Nodes[1:] {
		n.Start()
		suite.Eventually(p.T, n.ID+" waits", func() error { return n.LogHas("no majority") })
		p.await(n, p.set.LivenessProbe)
	}
	p.stopTogether(p.Nodes) // kubectl scale --replicas 0
	survivor := p.Nodes[0]
	recovery := exec.Command(livecluster.Program(p.T), p.recoveryArgs(survivor)...)
	recovery.Stdin = strings.NewReader(survivor.ID + "\n")
	if out, err := recovery.CombinedOutput(); err != nil {
		p.T.Fatalf("%q: %v\n%s", recovery.Args, err, out)
	}
	for _, n := range p.Nodes {
		n.Start()
	}
	for _, n := range p.Nodes {
		p.awaitReady(n)
	}
	p.WaitCaughtUp()
	p.Want("kept", "1")
}

// recoveryArgs returns the arguments of the pod that the manual runs on the volume of a node.
func (p *pods) recoveryArgs(n *livecluster.Node) []string {
	page, err := os.ReadFile("../../docs/reference/kubernetes.md")
	_, text, _ := strings.Cut(string(page), "```yaml\n# recover.yaml")
	text, _, _ = strings.Cut(text, "```")
	var pod struct{ Spec podSpec }
	err = errors.Join(err, yaml.Unmarshal([]byte(strings.ReplaceAll(text, "/data/node", n.Data)), &pod))
	if err != nil || len(pod.Spec.Containers) != 1 {
		p.T.Fatalf("the manual has no pod for the recovery: %v", err)
	}
	return pod.Spec.Containers[0].Args
}

// uninstall tells all pods to stop. The first one is gone before the others hear of it.
func (p *pods) uninstall() {
	p.Nodes[0].Stop()
	p.stopTogether(p.Nodes[1:])
}

func (p *pods) stopTogether(nodes []*livecluster.Node) {
	p.T.Helper()
	for _, n := range nodes {
		n.Signal(syscall.SIGTERM)
	}
	for _, n := range nodes {
		if code := n.Wait(); code != 0 {
			p.T.Errorf("%s has exit code %d", n.ID, code)
		}
	}
}

// checkNoSecondPodStops does what an upgrade does while the first pod is down: it tells the last one to stop.
func (p *pods) checkNoSecondPodStops() {
	p.T.Helper()
	down, next := p.Nodes[0], p.Nodes[len(p.Nodes)-1]
	down.Kill()
	next.Signal(syscall.SIGTERM)
	err := next.AwaitLog(suite.Timeout, "since "+down.ID+" is stopping or down")
	if err != nil {
		p.T.Fatal(err)
	}
	p.awaitReady(next)
	p.Cluster.Set("written", "while the pod waits")
	down.Start()
	if code := next.Wait(); code != 0 {
		p.T.Fatalf("%s has exit code %d", next.ID, code)
	}
	next.Start()
	p.awaitReady(next)
	p.awaitReady(down)
}

// awaitIdle waits until a removed node has given up so many times. Kubernetes must then have no reason to restart it, or to keep it.
func (p *pods) awaitIdle(n *livecluster.Node, times int) {
	p.T.Helper()
	suite.Eventually(p.T, n.ID+" knows that it was removed", func() error {
		if strings.Count(n.WholeLog(), "stopped for good") < times {
			return errors.New("its log does not say so")
		}
		return nil
	})
	p.await(n, p.set.LivenessProbe)
	if _, err := askPod(p.T.Context(), n, p.set.ReadinessProbe); err == nil {
		p.T.Errorf("%s is ready, although it was removed", n.ID)
	}
}

// write writes until stop is called, and fails the test if a write fails.
func (p *pods) write() (stop func()) {
	ctx, cancel := context.WithCancel(p.T.Context())
	var writer sync.WaitGroup
	writer.Go(func() {
		for i := 0; ctx.Err() == nil; i++ {
			if _, err := p.Client.Set(p.T.Context(), fmt.Sprint("key", i%100), nil); err != nil {
				p.T.Errorf("write %d: %v", i, err)
				return
			}
		}
	})
	return func() { cancel(); writer.Wait() }
}

func readChart(t *testing.T, path string) map[string]podSpec {
	t.Helper()
	f, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	found := map[string]podSpec{}
	decoder := yaml.NewDecoder(f)
	for {
		var m manifest
		if err := decoder.Decode(&m); errors.Is(err, io.EOF) {
			return found
		} else if err != nil {
			t.Fatal(err)
		}
		if strings.HasSuffix(m.Metadata.Name, "-witness") {
			m.Kind = "Witness"
		}
		if m.Kind == "Job" {
			m.Kind = m.Metadata.Name
		}
		found[m.Kind] = m.Spec.Template.Spec
	}
}

func newPods(t *testing.T, spec podSpec) *pods {
	t.Helper()
	p := &pods{Cluster: livecluster.New(t, 0), spec: spec, set: spec.Containers[0], dir: t.TempDir(), addresses: map[string]string{}}
	err := certs.NewAuthority(p.dir, time.Hour)
	if err == nil {
		p.authority, err = certs.OpenAuthority(p.dir)
	}
	if err != nil {
		t.Fatal(err)
	}
	ports := cluster.ReservePorts(t)
	for _, i := range []string{"0", "1", "2", "3", "witness-0"} {
		addresses := append(livecluster.FreeAddresses(t, 6), ports.NextAddress()+"-"+ports.Next())
		for j, port := range []string{"7401", "7411", "6379", "26379", "7431", "7441", "7000-7001"} {
			p.addresses[fmt.Sprintf("ringraft-%s.ringraft-nodes.default.svc:%s", i, port)] = addresses[j]
		}
	}
	return p
}

// add adds the next node, and does not start it.
func (p *pods) add() *livecluster.Node {
	p.T.Helper()
	return p.addPod(fmt.Sprint("ringraft-", len(p.Nodes)))
}

func (p *pods) addPod(id string) *livecluster.Node {
	p.T.Helper()
	at := func(port string) string { return p.addresses[id+".ringraft-nodes.default.svc:"+port] }
	dir := filepath.Join(p.dir, id)
	launcher := []string{"env", "RINGRAFT_ID=" + id}
	for _, e := range p.set.Env {
		value := strings.NewReplacer("$(RINGRAFT_ID)", id, "/data/", dir+"/", "/certs", filepath.Join(dir, "certs")).Replace(e.content())
		for name, address := range p.addresses {
			value = strings.ReplaceAll(value, name, address)
		}
		if _, port, ok := strings.Cut(value, "0.0.0.0:"); ok {
			value = at(port)
		}
		if e.Name != "RINGRAFT_ID" {
			launcher = append(launcher, e.Name+"="+value)
		}
	}
	n := &livecluster.Node{T: p.T, HTTP: at("7441"), Node: cluster.Node{
		ID: id, Native: at("7401"), Peer: at("7411"), LogFile: dir + ".log", Data: filepath.Join(dir, "node"),
		Wrapper: launcher, Args: append(p.set.Args, "--stop-with-stdin", "--stop-delay", "10ms"),
	}}
	p.issue(n)
	p.Nodes = append(p.Nodes, n)
	return n
}

// issue puts a new certificate for a node into the secret, and from there into its volume, as Kubernetes does.
func (p *pods) issue(n *livecluster.Node) *x509.Certificate {
	p.T.Helper()
	host, _, _ := net.SplitHostPort(n.Native)
	issued := filepath.Join(p.T.TempDir(), "issued")
	err := p.authority.Issue(issued, certs.Name{Node: n.ID}, []string{host}, time.Hour)
	secret := map[string]string{"ca.crt": "ca.crt", n.ID + ".crt": "tls.crt", n.ID + ".key": "tls.key"}
	for _, source := range p.spec.Volumes[0].Projected.Sources {
		for _, item := range source.Secret.Items {
			if file, ok := secret[item.Key]; ok {
				path := filepath.Join(p.dir, n.ID, "certs", item.Path)
				content, readErr := os.ReadFile(filepath.Join(issued, file))
				err = errors.Join(err, readErr, os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, content, 0o600))
			}
		}
	}
	pair, loadErr := tls.LoadX509KeyPair(filepath.Join(issued, "tls.crt"), filepath.Join(issued, "tls.key"))
	if err = errors.Join(err, loadErr); err != nil {
		p.T.Fatal(err)
	}
	return pair.Leaf
}

func (p *pods) awaitReady(n *livecluster.Node) {
	p.T.Helper()
	p.await(n, p.set.ReadinessProbe)
}

// await repeats a probe until it succeeds.
func (p *pods) await(n *livecluster.Node, h httpHandler) {
	p.T.Helper()
	suite.Eventually(p.T, n.ID+" answers "+h.HTTPGet.Path, func() error {
		ctx, cancel := context.WithTimeout(p.T.Context(), 5*time.Second)
		defer cancel()
		_, err := askPod(ctx, n, h)
		return err
	})
}

// askPod does what Kubernetes does for a probe. The answer's body is closed.
func askPod(ctx context.Context, n *livecluster.Node, h httpHandler) (*http.Response, error) {
	web := http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, DisableKeepAlives: true}}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, strings.ToLower(h.HTTPGet.Scheme)+"://"+n.HTTP+h.HTTPGet.Path, nil)
	if err != nil {
		return nil, err
	}
	answer, err := web.Do(request)
	if err != nil {
		return nil, err
	}
	defer answer.Body.Close()
	if answer.StatusCode != http.StatusOK {
		text, err := io.ReadAll(answer.Body)
		return nil, errors.Join(fmt.Errorf("%s: %s", answer.Status, text), err)
	}
	return answer, nil
}
