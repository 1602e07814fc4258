package access

import (
	"crypto/sha256"
	"errors"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
)

const rightPassword = "correct horse battery"

// busyDirectory has the user shop, whose next login waits because of guesses.
func busyDirectory(t *testing.T) (*Directory, Account) {
	digest := sha256.Sum256([]byte(rightPassword))
	shop := Account{Name: "shop", Secrets: []Secret{{Hash: digest[:]}}}
	d := NewDirectory()
	d.Set([]Account{shop})
	for i := range 100 {
		wantLogin(t, d, strconv.Itoa(i), ErrLogin)
	}
	return d, shop
}

func wantLogin(t *testing.T, d *Directory, password string, want error) {
	t.Helper()
	if _, err := d.LoginFrom(t.Context(), "", "shop", password); !errors.Is(err, want) {
		t.Errorf("login with %q: %v, want %v", password, err, want)
	}
}

func TestSecretsChangeDuringALogin(t *testing.T) {
	t.Parallel()
	_, added := NewSecret()
	for revoked, want := range []error{nil, ErrLogin} {
		bubble.Test(t, func(t *testing.T) {
			d, shop := busyDirectory(t)
			var login sync.WaitGroup
			login.Go(func() { wantLogin(t, d, rightPassword, want) })
			synctest.Wait()
			shop.Secrets = []Secret{shop.Secrets[0], added}[revoked:]
			d.Set([]Account{shop})
			login.Wait()
		})
	}
}

func TestAWrongPasswordCanBecomeRight(t *testing.T) {
	t.Parallel()
	d, shop := busyDirectory(t)
	digest := sha256.Sum256([]byte("7"))
	shop.Secrets = []Secret{{Hash: digest[:]}}
	d.Set([]Account{shop})
	wantLogin(t, d, "7", nil)
}
