package netns

import (
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
)

// Place is an end of the star. The hosts have the places from 1 on.
type Place int

// Test is the place of the test's own process, and of the clients that it starts.
const Test Place = 0

// places is how many subnets a network may have.
const places = 8

// The priorities of the router's rules.
const (
	cutRule    = "100"
	returnRule = "200" // for packets that come back from the impairer
	impairRule = "300"
)

// Network is a star of namespaces. Only the test's goroutine may change it.
type Network struct {
	t        *testing.T
	prefix   string // of the namespaces' names
	router   string // a namespace
	octet    int    // the first of the third octets in use
	rules    [][]string
	impairer *impairer // nil before the first fault
}

// New makes a network of up to seven hosts. The test is skipped where that is not permitted.
func New(t *testing.T, hosts int) *Network {
	t.Helper()
	if _, err := exec.LookPath("ip"); err != nil {
		t.Skip("needs the command ip, of iproute2")
	}
	w := &Network{t: t, octet: freeOctet(t)}
	w.prefix = fmt.Sprintf("rr%d-%d", os.Getpid()%100_000, w.octet/places)
	w.router = w.prefix + "r"
	out, err := exec.Command("ip", "netns", "add", w.router).CombinedOutput()
	if err != nil {
		t.Skipf("needs the right to make network namespaces: %v: %s", err, out)
	}
	t.Cleanup(func() { w.ip("netns", "del", w.router) })
	w.ip("netns", "exec", w.router, "sysctl", "-qw", "net.ipv4.ip_forward=1", "net.ipv4.conf.all.rp_filter=0", "net.ipv4.conf.default.rp_filter=0")
	w.link(Test)
	for p := Place(1); p <= Place(hosts); p++ {
		w.ip("netns", "add", w.Namespace(p))
		t.Cleanup(func() { w.ip("netns", "del", w.Namespace(p)) })
		w.link(p)
		w.ip("route", "add", w.address(p, 0)+"/24", "via", w.address(Test, 1))
	}
	return w
}

// freeOctet returns the first third octet of subnets that no other network on this machine uses.
func freeOctet(t *testing.T) int {
	t.Helper()
	addresses, err := net.InterfaceAddrs()
	if err != nil {
		t.Fatal(err)
	}
	for _, i := range rand.Perm(256 / places) {
		own := fmt.Sprintf("198.18.%d.", i*places)
		if !slices.ContainsFunc(addresses, func(a net.Addr) bool { return strings.HasPrefix(a.String(), own) }) {
			return i * places
		}
	}
	t.Fatal("all subnets are in use: remove old namespaces, see ip netns")
	return 0
}

// Host returns the IP address of a place.
func (w *Network) Host(p Place) string { return w.address(p, 2) }

// Wrapper returns a command that runs its arguments at a host.
func (w *Network) Wrapper(p Place) []string { return []string{"ip", "netns", "exec", w.Namespace(p)} }

// Namespace returns the name of a host's namespace.
func (w *Network) Namespace(p Place) string { return fmt.Sprintf("%sn%d", w.prefix, p) }

func (w *Network) address(p Place, host int) string {
	return fmt.Sprintf("198.18.%d.%d", w.octet+int(p), host)
}

// link connects a place to the router.
func (w *Network) link(p Place) {
	w.t.Helper()
	inside, outside := fmt.Sprintf("%s-%di", w.prefix, p), fmt.Sprintf("%s-%do", w.prefix, p)
	w.ip("link", "add", inside, "type", "veth", "peer", "name", outside, "netns", w.router)
	w.ip("-n", w.router, "addr", "add", w.address(p, 1)+"/24", "dev", outside)
	w.ip("-n", w.router, "link", "set", outside, "up")
	if p == Test {
		w.ip("addr", "add", w.Host(p)+"/24", "dev", inside)
		w.ip("link", "set", inside, "up")
		return
	}
	namespace := w.Namespace(p)
	w.ip("link", "set", inside, "netns", namespace)
	w.ip("-n", namespace, "addr", "add", w.Host(p)+"/24", "dev", inside)
	w.ip("-n", namespace, "link", "set", inside, "up")
	w.ip("-n", namespace, "link", "set", "lo", "up")
	w.ip("-n", namespace, "route", "add", "default", "via", w.address(p, 1))
}

func (w *Network) ip(args ...string) {
	w.t.Helper()
	out, err := exec.Command("ip", args...).CombinedOutput()
	if err != nil {
		w.t.Fatalf("ip %s: %v: %s", strings.Join(args, " "), err, out)
	}
}

// addRule adds a rule to the router, until Heal.
func (w *Network) addRule(rule ...string) {
	w.t.Helper()
	if slices.ContainsFunc(w.rules, func(other []string) bool { return slices.Equal(other, rule) }) {
		return
	}
	w.ip(slices.Concat([]string{"-n", w.router, "rule", "add"}, rule)...)
	w.rules = append(w.rules, rule)
}

// Cut drops what one place sends to another.
func (w *Network) Cut(from, to Place) {
	w.t.Helper()
	w.addRule("priority", cutRule, "from", w.Host(from), "to", w.Host(to), "blackhole")
}

// Heal ends all cuts and faults.
func (w *Network) Heal() {
	w.t.Helper()
	for _, rule := range w.rules {
		w.ip(slices.Concat([]string{"-n", w.router, "rule", "del"}, rule)...)
	}
	w.rules = nil
	if w.impairer != nil {
		w.impairer.clear()
	}
}
