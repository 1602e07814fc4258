package certs

import (
	"errors"
	"path/filepath"
	"testing"
	"time"
)

// TestOnlyTheTokenOpensAnInvitation, and only as it was sealed.
func TestOnlyTheTokenOpensAnInvitation(t *testing.T) {
	t.Parallel()
	m := newMaker(t)
	token, sealed, err := m.ca.Invite(Name{Node: "n4"}, []string{"10.0.0.4"}, time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	other, otherSealed, err := m.ca.Invite(Name{Node: "n4"}, nil, time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	dir := filepath.Join(t.TempDir(), "n4")
	changed := append([]byte(nil), sealed...)
	changed[len(changed)/2] ^= 1
	for name, err := range map[string]error{
		"another token": other.Open(dir, sealed), "another invitation": token.Open(dir, otherSealed), "changed on the way": token.Open(dir, changed), "nothing": token.Open(dir, nil),
	} {
		if !errors.Is(err, errToken) {
			t.Errorf("%s: %v", name, err)
		}
	}
	copied, err := ParseToken(" " + token.String() + "\n")
	if err != nil || string(copied.ID()) != string(token.ID()) || string(other.ID()) == string(token.ID()) {
		t.Fatalf("the token cannot be read: %v", err)
	}
	if err := copied.Open(dir, sealed); err != nil {
		t.Fatal(err)
	}
	if d, _ := open(t, dir); d.Name() != (Name{Node: "n4"}) {
		t.Errorf("the certificate is for %s", d.Name())
	}
}
