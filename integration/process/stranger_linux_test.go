package process

import (
	"bufio"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"go.yaml.in/yaml/v3"
	"golang.org/x/sys/unix"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/integration/testkit/cluster"
	"github.com/ringraft/ringraft/integration/testkit/livecluster"
	"github.com/ringraft/ringraft/integration/testkit/netns"
	"github.com/ringraft/ringraft/integration/testkit/short"
	"github.com/ringraft/ringraft/integration/testkit/suite"
)

// The deployments run with their usual ports, in network namespaces that the test has made.

const (
	sitePassword = "the-password-of-the-site"
	siteValue    = "a-private-value"
	// strangerPlace is the stranger's machine. The nodes have those before it.
	strangerPlace = 3
	probePatience = 2 * time.Second
)

// site is a deployment on machines of its own.
type site struct {
	*testing.T
	wire  *wire
	dir   string
	nodes []*cluster.Process
	login []string // the variables with which the owner's commands log in, on the first machine
}

func (s *site) host(machine int) string { return s.wire.Host(netns.Place(machine + 1)) }

func (s *site) command(machine int, program string, env []string, args ...string) *exec.Cmd {
	cmd := exec.Command("ip", append([]string{"netns", "exec", s.wire.Namespace(netns.Place(machine + 1)), program}, args...)...)
	cmd.Dir = filepath.Join(s.dir, strconv.Itoa(machine))
	cmd.Env = cluster.Env(env...)
	if err := os.MkdirAll(cmd.Dir, 0o700); err != nil {
		s.Fatal(err)
	}
	return cmd
}

// start starts a node on the next machine.
func (s *site) start(env []string, args ...string) {
	s.nodes = append(s.nodes, cluster.Run(s.T, s.command(len(s.nodes), livecluster.Program(s.T), env, args...)))
}

// certificates returns the directory that has node-ID for each id, and user-ops.
func (s *site) certificates(ids ...string) string {
	lines := []string{"ca", "user ops"}
	for i, id := range ids {
		lines = append(lines, "node "+id+" 127.0.0.1 "+s.host(i))
	}
	for _, line := range lines {
		out, err := s.command(0, livecluster.Program(s.T), nil, strings.Fields("cert "+line)...).CombinedOutput()
		if err != nil {
			s.Fatalf("cert %s: %v: %s", line, err, out)
		}
	}
	dir := filepath.Join(s.dir, "0", "certs")
	s.login = append(s.login, "RINGRAFT_CERTS="+dir+"/user-ops")
	return dir
}

func (s *site) usePassword() {
	s.login = append(s.login, "RINGRAFT_USER=default", "RINGRAFT_SECRET="+sitePassword)
}

func (s *site) await(args ...string) (out string) {
	s.Helper()
	suite.Eventually(s.T, strings.Join(args, " "), func() error {
		text, err := s.command(0, livecluster.Program(s.T), s.login, args...).CombinedOutput()
		out = string(text)
		if err != nil {
			return fmt.Errorf("%w: %s\n%s", err, text, cluster.Tail(s.nodes[0].Log()))
		}
		return nil
	})
	return out
}

func (s *site) read(path string) string {
	text, err := os.ReadFile("../../deploy/" + path)
	if err != nil {
		s.Fatal(err)
	}
	return string(text)
}

func (s *site) startPackage() {
	env := regexp.MustCompile(`(?m)^RINGRAFT_.*$`).FindAllString(s.read("packages/ringraft.env"), -1)
	s.start(append(env, "RINGRAFT_DATA=data"), "server")
}

func (s *site) startCompose() {
	var file struct {
		Services map[string]struct{ Environment map[string]string }
	}
	text := regexp.MustCompile(`\$\{RINGRAFT_SECRET.*}`).ReplaceAllString(s.read("docker/compose.yaml"), sitePassword)
	if err := yaml.Unmarshal([]byte(text), &file); err != nil {
		s.Fatal(err)
	}
	names := strings.NewReplacer("n1:", s.host(0)+":", "n2:", s.host(1)+":", "n3:", s.host(2)+":")
	for _, id := range []string{"n1", "n2", "n3"} {
		env := []string{"RINGRAFT_DATA=data", "RINGRAFT_BIND=0.0.0.0"} // as in the image
		for name, value := range file.Services[id].Environment {
			env = append(env, name+"="+names.Replace(value))
		}
		s.start(env, "server")
	}
	s.usePassword()
}

func (s *site) startChart() {
	if _, err := exec.LookPath("helm"); err != nil {
		s.Skip("needs helm")
	}
	var set struct {
		Spec struct {
			Template struct {
				Spec struct {
					Containers []struct {
						Env []struct{ Name, Value string }
					}
				}
			}
		}
	}
	text, err := exec.Command("helm", "template", "ringraft", "../../deploy/helm/ringraft", "-s", "templates/statefulset.yaml").Output()
	if err == nil {
		err = yaml.Unmarshal(text, &set)
	}
	if err != nil {
		s.Fatal(err)
	}
	ids := []string{"ringraft-0", "ringraft-1", "ringraft-2"}
	paths := []string{"/certs/", s.certificates(ids...) + "/node-", "/data/node", "data"}
	for i, id := range ids {
		paths = append(paths, id+".ringraft-nodes.default.svc:", s.host(i)+":")
	}
	for _, id := range ids {
		env := []string{}
		for _, v := range set.Spec.Template.Spec.Containers[0].Env {
			fromKubernetes := map[string]string{"RINGRAFT_ID": id, "RINGRAFT_REQUIREPASS": sitePassword}[v.Name]
			env = append(env, v.Name+"="+fromKubernetes+strings.NewReplacer(paths...).Replace(strings.ReplaceAll(v.Value, "$(RINGRAFT_ID)", id)))
		}
		s.start(env, "server")
	}
	s.usePassword()
}

// dial connects from the stranger's machine.
func (s *site) dial(_ context.Context, network, address string) (conn net.Conn, err error) {
	var dialing sync.WaitGroup
	dialing.Go(func() {
		runtime.LockOSThread() // the thread ends with the goroutine
		var namespace *os.File
		namespace, err = os.Open("/run/netns/" + s.wire.Namespace(strangerPlace+1))
		if err != nil {
			return
		}
		defer namespace.Close()
		err = unix.Setns(int(namespace.Fd()), unix.CLONE_NEWNET)
		if err == nil {
			conn, err = net.DialTimeout(network, address, probePatience)
		}
	})
	dialing.Wait()
	return conn, err
}

// ports returns those that the first node has open.
func (s *site) ports() (ports []string) {
	for _, table := range []string{"tcp", "tcp6"} {
		text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/net/%s", s.nodes[0].Pid(), table)) // a machine may lack IPv6
		for _, match := range regexp.MustCompile(`(?m)^ *\d+: \w+:(\w+) \w+:0000 0A `).FindAllSubmatch(text, -1) {
			port, _ := strconv.ParseUint(string(match[1]), 16, 16)
			ports = append(ports, fmt.Sprint(port))
		}
	}
	slices.Sort(ports)
	return slices.Compact(ports)
}

// exchange returns the beginning of the answer to a request, or "".
func (s *site) exchange(address string, secure *tls.Config, request string) string {
	conn, err := s.dial(s.Context(), "tcp", address)
	if err != nil {
		return ""
	}
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(probePatience))
	if secure != nil {
		conn = tls.Client(conn, secure)
	}
	_, _ = io.WriteString(conn, request) // a refusal shows in the answer
	answer, _ := io.ReadAll(io.LimitReader(bufio.NewReader(conn), 1<<16))
	return string(answer)
}

// gains tries each protocol at each port, with and without TLS. It returns what has worked.
func (s *site) gains() []string {
	const ending = " HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n"
	probes := []struct{ name, request, success string }{
		{"GET", "GET secret\r\nQUIT\r\n", siteValue},
		{"GET after AUTH", "AUTH default x\r\nHELLO 3 AUTH default x\r\nRESET\r\nGET secret\r\nQUIT\r\n", siteValue},
		{"CONFIG SET", "CONFIG SET maxmemory-policy noeviction\r\nPING x\r\n*x\r\n", `\+OK`},
		{"SENTINEL FAILOVER", "SENTINEL FAILOVER mymaster\r\n*x\r\n", `\+OK|INPROG|NOGOODSLAVE|failover has failed`},
		{"HTTP", "GET /secret" + ending, siteValue},
		{"metrics", "GET /metrics" + ending, "ringraft_"},
	}
	var mu sync.Mutex
	var gains []string
	note := func(gain string, worked bool) {
		mu.Lock()
		defer mu.Unlock()
		if worked {
			gains = append(gains, gain)
		}
	}
	var trying sync.WaitGroup
	for _, port := range s.ports() {
		address := net.JoinHostPort(s.host(0), port)
		for _, secure := range []*tls.Config{nil, {InsecureSkipVerify: true}} {
			for _, p := range probes {
				trying.Go(func() {
					note(p.name+" at "+port, regexp.MustCompile(p.success).MatchString(s.exchange(address, secure, p.request)))
				})
			}
			trying.Go(func() { note("Go at "+port, s.readsNatively(address, secure)) })
		}
	}
	trying.Wait()
	note("a join", slices.Contains(s.ports(), "7411") && s.joins())
	slices.Sort(gains)
	return gains
}

func (s *site) readsNatively(address string, secure *tls.Config) bool {
	ctx, cancel := context.WithTimeout(s.Context(), probePatience)
	defer cancel()
	c, err := client.New(ctx, client.Config{Endpoints: []string{address}, Dial: s.dial, TLS: secure})
	if err != nil {
		return false
	}
	defer c.Close()
	_, err = c.Get(ctx, "secret")
	return err == nil
}

// joins starts the stranger's own node.
func (s *site) joins() bool {
	args := []string{"server", "--id", "intruder", "--address", s.host(strangerPlace), "--join", s.host(0), "--insecure", "--memory", "256MiB"}
	node := cluster.Run(s.T, s.command(strangerPlace, livecluster.Program(s.T), nil, args...))
	defer node.Kill()
	isMember := func() bool {
		status, _ := s.command(0, livecluster.Program(s.T), s.login, "cluster", "status").Output() // two nodes are degraded
		return strings.Contains(string(status), "intruder")
	}
	refusal := regexp.MustCompile("is protected|introduction: EOF|connection refused")
	suite.Eventually(s.T, "the stranger's node has an answer", func() error {
		if !refusal.MatchString(node.Log()) && !isMember() {
			return fmt.Errorf("its log: %s", cluster.Tail(node.Log()))
		}
		return nil
	})
	return isMember()
}

func newSite(t *testing.T) *site {
	livecluster.WaitForTurn(t)
	return &site{T: t, wire: newWire(t, strangerPlace+1), dir: t.TempDir()}
}

func TestAStrangerGetsIntoNoDeployment(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	const open = "a node that is told to be open"
	for name, start := range map[string]func(*site){
		"server":       func(s *site) { s.start(nil, "server") },
		"redis-server": func(s *site) { s.start(nil, "redis-server") },
		"package":      (*site).startPackage,
		"compose":      (*site).startCompose,
		"chart":        (*site).startChart,
		"image": func(s *site) {
			s.start([]string{"RINGRAFT_BIND=0.0.0.0", "RINGRAFT_REQUIREPASS=" + sitePassword}, "server")
			s.usePassword()
		},
		"only certificates": func(s *site) {
			s.start(nil, "server", "--address", s.host(0), "--init", "n1="+s.host(0), "--certs", s.certificates("n1")+"/node-n1")
			s.login = append(s.login, "RINGRAFT_ENDPOINTS="+s.host(0)+":7401")
		},
		open: func(s *site) {
			s.start(nil, "server", "--address", s.host(0), "--init", "n1="+s.host(0), "--insecure", "--sentinel", s.host(0)+":26379")
			s.login = append(s.login, "RINGRAFT_ENDPOINTS="+s.host(0)+":7401")
		},
	} {
		t.Run(name, func(t *testing.T) { // one at a time: each chooses free subnets
			s := newSite(t)
			start(s)
			s.await("set", "secret", siteValue)
			var want []string
			if name == open {
				want = []string{"CONFIG SET at 6379", "GET after AUTH at 6379", "GET at 6379", "Go at 7401", "HTTP at 7431", "SENTINEL FAILOVER at 26379", "a join", "metrics at 7441"}
			}
			if got := s.gains(); !slices.Equal(got, want) {
				t.Errorf("at the ports %v, a stranger succeeds with %q; want %q", s.ports(), got, want)
			}
		})
	}
	t.Run("an open node of release 1.5", checkOpenNodeNeedsAChoice)
}

// checkOpenNodeNeedsAChoice: the update must not lock its clients out unasked.
func checkOpenNodeNeedsAChoice(t *testing.T) {
	released := cluster.ProgramAt(t, release150)
	s := newSite(t)
	args := []string{
		"server", "--id", "n1", "--data", "data", "--certs", s.certificates("n1") + "/node-n1", "--init", "n1=" + s.host(0) + ":7411",
		"--native", s.host(0) + ":7401", "--peer", s.host(0) + ":7411", "--resp", s.host(0) + ":6379",
	}
	s.login = append(s.login, "RINGRAFT_ENDPOINTS="+s.host(0)+":7401")
	s.nodes = append(s.nodes, cluster.Run(t, s.command(0, released, nil, args...)))
	s.await("set", "secret", siteValue)
	if check := s.await("cluster", "upgrade-check"); !strings.Contains(check, "--protected-mode no") {
		t.Errorf("upgrade-check does not name the choice:\n%s", check)
	}
	restart := func(flags ...string) {
		_, _ = s.nodes[0].Stop(time.Minute) // it may have ended
		s.nodes = nil
		s.start(nil, append(args, flags...)...)
	}
	reads := func() bool {
		s.await("get", "secret")
		var reply string
		suite.Eventually(t, "the Redis port serves", func() error {
			reply = s.exchange(s.host(0)+":6379", &tls.Config{InsecureSkipVerify: true}, "GET secret\r\nQUIT\r\n")
			if reply == "" || strings.HasPrefix(reply, "-LOADING") {
				return fmt.Errorf("it answers %q", reply)
			}
			return nil
		})
		return strings.Contains(reply, siteValue)
	}
	restart()
	code, err := s.nodes[0].Wait(time.Minute)
	if err != nil || code == 0 || !strings.Contains(s.nodes[0].Log(), "--requirepass-file") {
		t.Fatalf("exit code %d, %v; want a refusal:\n%s", code, err, s.nodes[0].Log())
	}
	restart("--protected-mode", "no")
	if !reads() {
		t.Error("the node has not stayed open")
	}
	restart("--requirepass", sitePassword)
	s.usePassword()
	if reads() {
		t.Error("the node has stayed open")
	}
}
