package placement

import (
	"fmt"
	"testing"
)

// TestRevokedCertificatesAreForgottenWhenTheyHaveEnded, and there is a limit for the others.
func TestRevokedCertificatesAreForgottenWhenTheyHaveEnded(t *testing.T) {
	t.Parallel()
	m := Map{Epoch: 1}
	revoke := func(serial string, ends, now int64) error {
		next, err := m.WithRevoked(Certificate{Serial: serial, Ends: ends}, now)
		if changed := next.Epoch != m.Epoch; changed && err != nil {
			t.Errorf("%s: refused, and changed: %v", serial, err)
		}
		m = next
		return err
	}
	for i := range maxRevoked {
		if err := revoke(fmt.Sprintf("%x", i), 100+int64(i), 50); err != nil {
			t.Fatal(err)
		}
	}
	epoch := m.Epoch
	if err := revoke("5", 105, 50); err != nil || m.Epoch != epoch {
		t.Errorf("a second time: %v, epoch %d, want %d", err, m.Epoch, epoch)
	}
	if err := revoke("ffff", 5000, 50); err == nil {
		t.Error("there is no limit")
	}
	if err := revoke("ffff", 5000, 110); err != nil || len(m.Revoked) != maxRevoked-10+1 || m.Revoked[0].Serial != "a" {
		t.Errorf("%v, %d are revoked", err, len(m.Revoked))
	}
	for _, serial := range []string{"", "xyz", "AB", fmt.Sprintf("%041x", 1)} {
		if revoke(serial, 5000, 110) == nil {
			t.Errorf("%q is accepted", serial)
		}
	}
}

// TestCertificatesOfANodeAreRevokedWithIt: those that it has used, and no others.
func TestCertificatesOfANodeAreRevokedWithIt(t *testing.T) {
	t.Parallel()
	m := Map{Epoch: 1, Deciders: []string{"a"}, Nodes: []Node{{ID: "a"}, {ID: "b"}, {ID: "c"}}}
	use := func(node, serial string, ends, now int64, changes bool) {
		t.Helper()
		next, err := m.WithUsed(Certificate{Serial: serial, Ends: ends, Node: node}, now)
		if err != nil || (next.Epoch != m.Epoch) != changes {
			t.Errorf("%s uses %s: epoch %d after %d, %v", node, serial, next.Epoch, m.Epoch, err)
		}
		m = next
	}
	use("a", "a1", 100, 10, true)
	use("a", "a1", 100, 10, false)
	use("a", "a2", 5, 10, false) // it has ended
	use("x", "f1", 100, 10, false)
	use("b", "b0", 20, 10, true)
	for i := range maxUsed + 1 { // b0 ends meanwhile, and b1 is one too many
		use("b", fmt.Sprint("b", i+1), 200, 30, true)
	}
	use("c", "c1", 100, 30, true)

	left, err := m.Dismiss("b", 150)
	if err != nil {
		t.Fatal(err)
	}
	var revoked []string
	for _, c := range left.Revoked {
		revoked = append(revoked, c.Serial)
	}
	if got := fmt.Sprint(revoked); got != "[b2 b3 b4 b5]" {
		t.Errorf("revoked are %s", got)
	}
	if got := fmt.Sprint(left.Used); got != "[{a1 100 a} {c1 100 c}]" || len(m.Used) != maxUsed+2 {
		t.Errorf("the others use %s", got)
	}
	m.Revoked = make([]Certificate, maxRevoked)
	for i := range m.Revoked {
		m.Revoked[i] = Certificate{Serial: fmt.Sprintf("%x", 0x1000+i), Ends: 1000}
	}
	if next, err := m.Dismiss("b", 150); err == nil || next.Epoch != m.Epoch {
		t.Errorf("a node leaves, and its certificates stay valid: %v", err)
	}
}
