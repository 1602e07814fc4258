package access

import (
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringraft/ringraft/internal/testkit/bubble"
)

const rightPassword = "correct horse battery"

// busyDirectory has the user shop. Logins wait until the test releases the hasher.
func busyDirectory() (*Directory, Account) {
	shop := Account{Name: "shop", Secrets: []Secret{KeepSecret(rightPassword)}}
	d := NewDirectory()
	d.Set([]Account{shop})
	d.hasher.busy <- struct{}{}
	return d, shop
}

func wantLogin(t *testing.T, d *Directory, password string, want error) {
	t.Helper()
	if _, err := d.Login("shop", password); !errors.Is(err, want) {
		t.Errorf("login with %q: %v, want %v", password, err, want)
	}
}

func TestACrowdOfLoginsSharesOneHash(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		d, shop := busyDirectory()
		var logins sync.WaitGroup
		for range 500 {
			logins.Go(func() { wantLogin(t, d, "the previous password", ErrLogin) })
		}
		for range 5000 {
			logins.Go(func() { wantLogin(t, d, rightPassword, nil) })
		}
		synctest.Wait()
		d.hasher.release()
		logins.Wait()

		d.Set([]Account{{Name: "another"}, shop})
		wantLogin(t, d, rightPassword, nil)
		if hashes := d.hasher.successes.Load(); hashes != 1 || len(d.checks) != 1 {
			t.Errorf("%d hashes of the right password, and %d checks are kept; want one each", hashes, len(d.checks))
		}
	})
}

func TestALoginGivesUpOnlyBehindGuesses(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		d, _ := busyDirectory()
		wantLogin(t, d, rightPassword, ErrBusy)
		go func() {
			defer d.hasher.release()
			for range 20 { // other users log in
				time.Sleep(patience / 3)
				d.hasher.successes.Add(1)
			}
		}()
		wantLogin(t, d, rightPassword, nil)
	})
}

func TestSecretsChangeDuringALogin(t *testing.T) {
	t.Parallel()
	_, added := NewSecret()
	for revoked, want := range []error{nil, ErrLogin} {
		bubble.Test(t, func(t *testing.T) {
			d, shop := busyDirectory()
			var login sync.WaitGroup
			login.Go(func() { wantLogin(t, d, rightPassword, want) })
			synctest.Wait()
			shop.Secrets = []Secret{shop.Secrets[0], added}[revoked:]
			d.Set([]Account{shop})
			d.hasher.release()
			login.Wait()
		})
	}
}
