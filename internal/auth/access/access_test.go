package access

import (
	"errors"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
)

// TestOnlyTheRightSecretLogsIn, of any of the user's; and only as long as it is valid.
func TestOnlyTheRightSecretLogsIn(t *testing.T) {
	t.Parallel()
	first, kept := NewSecret()
	second, other := NewSecret()
	const password = "correct horse battery"
	shop := Account{Name: "shop", Secrets: []Secret{kept, KeepSecret(password)}}
	d := NewDirectory()
	if !d.Anybody().Unknown() || d.Anybody().MayAll() {
		t.Error("a node that does not know the users lets everybody in")
	}
	d.Set(nil)
	if !d.Anybody().MayAll() {
		t.Error("a cluster without users is closed")
	}
	d.Set([]Account{shop, {Name: "off", Off: true, Secrets: []Secret{kept}}})
	for _, tt := range []struct {
		name, secret string
		right        bool
	}{
		{"shop", first, true}, {"shop", password, true}, {"shop", password, true}, {"shop", second, false}, {"shop", "", false},
		{"shop", password + " ", false}, {"off", first, false}, {"nobody", first, false}, {"nobody", password, false}, {"", "", false},
	} {
		u, err := d.LoginFrom(t.Context(), "", tt.name, tt.secret)
		if (err == nil) != tt.right || err == nil && u.Name() != tt.name || err != nil && !errors.Is(err, ErrLogin) {
			t.Errorf("%s with %.8q…: %v, want allowed %v", tt.name, tt.secret, err, tt.right)
		}
	}
	u, _ := d.LoginFrom(t.Context(), "", "shop", first)
	shop.Secrets, shop.May = []Secret{other}, Admin
	d.Set([]Account{shop})
	if _, err := d.LoginFrom(t.Context(), "", "shop", first); err == nil {
		t.Error("an old secret is still valid")
	}
	if _, err := d.LoginFrom(t.Context(), "", "shop", password); err == nil {
		t.Error("an old password is still valid")
	}
	if !u.MayAll() {
		t.Error("a user who is logged in has the old rights")
	}
	d.Set([]Account{{Name: "ops", Rights: Rights{May: Admin}}})
	if u.MayAll() || u.Reads([]byte("k")) {
		t.Error("a removed user has rights")
	}
	d.Set([]Account{shop})
	if u.MayAll() {
		t.Error("a new user of the same name gives rights to the connections of the old one")
	}
}

// TestWhoeverGuessesPasswordsWaits, also after a change of other users.
func TestWhoeverGuessesPasswordsWaits(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		d, shop := busyDirectory(t)
		d.Set([]Account{{Name: "another"}, shop})
		start := time.Now()
		wantLogin(t, d, rightPassword, nil)
		if time.Since(start) == 0 {
			t.Error("the guesser did not wait")
		}
	})
}
