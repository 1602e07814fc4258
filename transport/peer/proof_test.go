package peer

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
	"github.com/ringraft/ringraft/integration/testkit/issuer"
	secured "github.com/ringraft/ringraft/internal/net/stream"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/transport/certs"
)

// nodeCerts returns new certificates of a node.
func nodeCerts(t testing.TB, from issuer.Issuer, id string) *certs.Directory {
	return openCerts(t, from.Issue(certs.Name{Node: id}, time.Hour))
}

func openCerts(t testing.TB, dir string) *certs.Directory {
	t.Helper()
	d, err := certs.Open(dir, quiet())
	if err != nil {
		t.Fatal(err)
	}
	return d
}

// TestKeySpeaksForItsNodeOnly: somebody knows all about member b, and has each kind of key.
func TestKeySpeaksForItsNodeOnly(t *testing.T) {
	early := issuer.New(t) // of today, which is later than the time in a bubble
	earlyNode := early.Issue(certs.Name{Node: "b"}, time.Hour)
	type made struct{ ours, theirs issuer.Issuer }
	for name, test := range map[string]struct {
		key  func(*testing.T, made) *certs.Directory
		told string
	}{
		"its own":      {func(t *testing.T, m made) *certs.Directory { return nodeCerts(t, m.ours, "b") }, ""},
		"another node": {func(t *testing.T, m made) *certs.Directory { return nodeCerts(t, m.ours, "c") }, `the certificate is for node "c", not for node "b"`},
		"a user": {func(t *testing.T, m made) *certs.Directory {
			return openCerts(t, m.ours.Issue(certs.Name{User: "b"}, time.Hour))
		}, "incompatible key usage"},
		"of another CA": {func(t *testing.T, m made) *certs.Directory { return nodeCerts(t, m.theirs, "b") }, "unknown authority"},
		"expired": {func(t *testing.T, m made) *certs.Directory {
			return openCerts(t, m.ours.Issue(certs.Name{Node: "b"}, -time.Minute))
		}, "is after"},
		"not yet valid": {func(t *testing.T, _ made) *certs.Directory { return openCerts(t, earlyNode) }, "is before"},
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				w, m := newFabricTown(), made{issuer.New(t), issuer.New(t)}
				own := nodeCerts(t, m.ours, "a")
				if name == "not yet valid" { // the node trusts that CA, too
					own = trusting(t, m.ours, earlyNode)
				}
				w.node(t, Config{Self: in("a"), Certs: own, Verify: func(remote Identity) error {
					if test.told != "" {
						t.Error("somebody was taken for a member")
					}
					return nil
				}})
				conn, err := w.fabric.dial(t.Context(), "b", "a")
				if err != nil {
					t.Fatal(err)
				}
				defer conn.Close()
				s := newStream((&secured.TLS{Config: test.key(t, m).Peers()}).Client(conn), time.Minute)
				if err := s.Conn.(*secured.Secured).Handshake(t.Context()); err != nil {
					t.Fatal(err)
				}
				if err := writeIntroduction(s, kindHello, introduction{identity: in("b"), purpose: forTraffic}); err != nil {
					t.Fatal(err)
				}
				welcome, err := readIntroduction(s, kindWelcome)
				if err != nil || welcome.member != (test.told == "") || !strings.Contains(welcome.refusal, test.told) || test.told == "" && welcome.refusal != "" {
					t.Errorf("told %+v, %v; want %q", welcome, err, test.told)
				}
				if _, err := s.reader.ReadByte(); test.told != "" && err != io.EOF {
					t.Errorf("err = %v, want the connection closed", err)
				}
			})
		})
	}
}

// trusting returns the certificates of node a, which also trusts the CA of other.
func trusting(t *testing.T, i issuer.Issuer, other string) *certs.Directory {
	t.Helper()
	dir := i.Issue(certs.Name{Node: "a"}, time.Hour)
	var both [][]byte
	for _, from := range []string{dir, other} {
		text, err := os.ReadFile(filepath.Join(from, "ca.crt"))
		if err != nil {
			t.Fatal(err)
		}
		both = append(both, text)
	}
	if err := os.WriteFile(filepath.Join(dir, "ca.crt"), bytes.Join(both, nil), 0o600); err != nil {
		t.Fatal(err)
	}
	return openCerts(t, dir)
}

// TestNodeTellsNothingToAnImpostor, who listens at the address of b.
func TestNodeTellsNothingToAnImpostor(t *testing.T) {
	for name, test := range map[string]struct {
		certs func(ours, theirs issuer.Issuer) *certs.Directory
		want  string
	}{
		"with the key of another node": {func(ours, _ issuer.Issuer) *certs.Directory { return nodeCerts(t, ours, "c") }, `the certificate is for node "c", not for node "b"`},
		"of another CA":                {func(_, theirs issuer.Issuer) *certs.Directory { return nodeCerts(t, theirs, "b") }, "unknown authority"},
		"without a certificate":        {func(issuer.Issuer, issuer.Issuer) *certs.Directory { return nil }, "TLS handshake"},
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				w, ours, theirs := newFabricTown(), issuer.New(t), issuer.New(t)
				w.node(t, Config{Self: in("b"), Certs: test.certs(ours, theirs), Handle: echo, Verify: func(remote Identity) error {
					t.Errorf("the impostor was told %+v", remote)
					return nil
				}})
				a := w.node(t, Config{Self: in("a"), Certs: nodeCerts(t, ours, "a")})
				if _, err := a.Call(t.Context(), "b", nil); !errors.Is(err, errUnreachable) || !strings.Contains(err.Error(), test.want) {
					t.Errorf("err = %v, want %q", err, test.want)
				}
			})
		})
	}
}

func TestPlainNodeIsToldByTheLog(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		w, book := newFabricTown(), newLogBook()
		w.node(t, Config{Self: in("b"), Certs: nodeCerts(t, issuer.New(t), "b"), Logger: book.logger()})
		a := w.node(t, Config{Self: in("a")})
		if _, err := a.Call(t.Context(), "b", nil); !errors.Is(err, errUnreachable) {
			t.Errorf("err = %v", err)
		}
		if book.count("start all nodes with them") == 0 {
			t.Errorf("log: %s", &book.text)
		}
	})
}

// TestCertificatesAreReplacedWithoutAFailedCall: each lasts for six minutes, and after three there is a new one. Connections
// end with their certificates.
func TestCertificatesAreReplacedWithoutAFailedCall(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		const life = 6 * time.Minute
		w, ours := newFabricTown(), issuer.New(t)
		dirs := map[string]string{}
		for _, id := range []string{"a", "b"} {
			dirs[id] = ours.Issue(certs.Name{Node: id}, life)
		}
		var left, leaving atomic.Int32
		w.node(t, Config{Self: in("b"), Certs: openCerts(t, dirs["b"]), Handle: echo, Farewell: func(string, uint64) { left.Add(1) }})
		a := w.node(t, Config{Self: in("a"), Certs: openCerts(t, dirs["a"]), Leaving: func() { leaving.Add(1) }})
		var first time.Time
		for minute := range 16 {
			if minute%3 == 2 {
				for id, dir := range dirs {
					next := ours.Issue(certs.Name{Node: id}, life)
					for _, file := range []string{"tls.crt", "tls.key"} {
						if err := os.Rename(filepath.Join(next, file), filepath.Join(dir, file)); err != nil {
							t.Fatal(err)
						}
					}
				}
			}
			if _, err := a.Call(t.Context(), "b", []byte("x")); err != nil {
				t.Fatalf("minute %d: %v", minute, err)
			}
			opened := a.links["b"].current().stream.opened
			if minute == 0 {
				first = opened
			}
			if time.Since(opened) > life {
				t.Fatalf("minute %d: the connection is %v old", minute, time.Since(opened))
			}
			time.Sleep(time.Minute)
			synctest.Wait()
			if left.Load() > leaving.Load() {
				t.Fatalf("minute %d: a farewell came from a node that has not said that it leaves", minute)
			}
		}
		if a.links["b"].current().stream.opened.Equal(first) {
			t.Error("the connection has never ended")
		}
	})
}

// TestRevokedNodeIsCutOff, in both directions, while the others call each other. If it was removed, it hears that instead, so that it ends.
func TestRevokedNodeIsCutOff(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		w, ours := newFabricTown(), issuer.New(t)
		nodes, dirs := map[string]*Network{}, map[string]*certs.Directory{}
		var removed atomic.Bool
		verify := func(remote Identity) error {
			if removed.Load() && remote.Node == "c" {
				return errors.New("c is no member")
			}
			return nil
		}
		for _, id := range []string{"a", "b", "c"} {
			dirs[id] = nodeCerts(t, ours, id)
			nodes[id] = w.node(t, Config{Self: in(id), Certs: dirs[id], Handle: echo, Verify: verify})
		}
		call := func(from, to string) error {
			_, err := nodes[from].Call(t.Context(), to, []byte("x"))
			return err
		}
		pairs := [][2]string{{"a", "b"}, {"b", "a"}, {"a", "c"}, {"b", "c"}, {"c", "a"}, {"c", "b"}}
		for _, pair := range pairs {
			if err := call(pair[0], pair[1]); err != nil {
				t.Fatal(err)
			}
		}
		kept := nodes["a"].links["b"].current()
		serial := certs.SerialOf(nodes["a"].links["c"].current().stream.Conn.(*secured.Secured).ConnectionState().PeerCertificates[0])
		for _, id := range []string{"a", "b"} {
			dirs[id].Revoke([]placement.Certificate{{Serial: serial}})
		}
		time.Sleep(time.Second) // the links notice that their connections have ended
		for _, pair := range pairs {
			err := call(pair[0], pair[1])
			if cut := pair[0] == "c" || pair[1] == "c"; cut != errors.Is(err, errUnreachable) || !cut && err != nil {
				t.Errorf("%s calls %s: %v", pair[0], pair[1], err)
			}
		}
		if nodes["a"].links["b"].current() != kept {
			t.Error("the connection of the others has ended")
		}
		if told := nodes["c"].Refusal("a"); !strings.Contains(told, "was revoked") {
			t.Errorf("the node is told %q", told)
		}
		removed.Store(true)
		time.Sleep(time.Minute) // until it has tried again
		_ = call("c", "a")
		if told := nodes["c"].Refusal("a"); told != "c is no member" {
			t.Errorf("the removed node is told %q", told)
		}
	})
}

// TestASecuredNodeSaysFarewell over TCP, which can lose the last bytes if anything on the connection was never read.
func TestASecuredNodeSaysFarewell(t *testing.T) {
	t.Parallel()
	w, ours := newTown(), issuer.New(t)
	farewells := make(chan string, 8)
	w.node(t, Config{Self: in("b"), Certs: nodeCerts(t, ours, "b"), Handle: echo, Farewell: func(node string, _ uint64) { farewells <- node }})
	a, err := w.start(Config{Self: in("a"), Certs: nodeCerts(t, ours, "a"), Logger: quiet()})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := a.Call(t.Context(), "b", nil); err != nil {
		t.Fatal(err)
	}
	address, _ := w.address("b")
	if _, err := a.CallAt(t.Context(), address, nil); err != nil { // as a node does that joins
		t.Errorf("a call to an address: %v", err)
	}
	for a.Quiet("b") == 0 {
		runtime.Gosched()
	}
	if err := a.Close(); err != nil {
		t.Fatal(err)
	}
	if node := <-farewells; node != "a" {
		t.Errorf("farewell of %q", node)
	}
}

// TestAnExpiredCertificateIsKnown to nodes that cannot reach the one that has it.
func TestAnExpiredCertificateIsKnown(t *testing.T) {
	for life, want := range map[time.Duration]bool{time.Hour: false, -time.Minute: true} {
		bubble.Test(t, func(t *testing.T) {
			w, m := newFabricTown(), issuer.New(t)
			a := w.node(t, Config{Self: in("a"), Certs: nodeCerts(t, m, "a")})
			w.node(t, Config{Self: in("b"), Certs: openCerts(t, m.Issue(certs.Name{Node: "b"}, life)), Handle: func(context.Context, From, []byte) ([]byte, error) { return nil, nil }})
			_, err := a.Call(t.Context(), "b", []byte("hello"))
			if (err != nil) != want || a.Expired("b") != want || a.Expired("nobody") {
				t.Errorf("a life of %v: call: %v, expired: %v, want %v", life, err, a.Expired("b"), want)
			}
		})
	}
}
