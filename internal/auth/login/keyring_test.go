package login

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
)

const (
	right = "correct horse battery"
	here  = "192.0.2.1:1"
)

var rightSecret = sync.OnceValue(func() Secret { return NewSecret(right) })

// warmKeyring knows its verifier. The node's turn for slow hashes is taken, so a login that needs one fails.
func warmKeyring(older ...Secret) *Keyring {
	v := NewVerifiers()
	v.Add(rightSecret())
	v.hashing <- struct{}{}
	return NewKeyring(append(older, rightSecret()), v)
}

func wantLogin(t *testing.T, k *Keyring, address, password string, want error, wait time.Duration) {
	t.Helper()
	start := time.Now()
	_, err := k.Check(t.Context(), address, password)
	if err != want || time.Since(start) != wait {
		t.Errorf("%q from %s: %v after %v, want %v after %v", password, address, err, time.Since(start), want, wait)
	}
}

func TestOldPasswordsDelayNobody(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		k := warmKeyring()
		for i := range 1000 {
			wantLogin(t, k, here, fmt.Sprint("old ", i%60), ErrWrong, 0)
			wantLogin(t, k, here, right, nil, 0)
		}
	})
}

func TestAGuesserWaitsAlone(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		k := warmKeyring()
		for i := range freeGuesses {
			wantLogin(t, k, fmt.Sprint("192.0.2.1:", i), fmt.Sprint(i), ErrWrong, 0)
		}
		wantLogin(t, k, here, "another guess", ErrWrong, guessInterval)
		wantLogin(t, k, "192.0.2.2:1", right, nil, 0)
		wantLogin(t, NewKeyring(k.secrets, k.verifiers), here, right, nil, 0)
		wantLogin(t, k, here, right, nil, guessInterval) // or the delay would tell that a guess is wrong
		wantLogin(t, k, here, right, nil, 0)
	})
}

func TestGuessesFromManyHostsAreBounded(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		k := warmKeyring()
		var answered atomic.Int64
		var guessers sync.WaitGroup
		for i := range 4000 {
			guessers.Go(func() {
				_, err := k.Check(t.Context(), fmt.Sprintf("192.0.2.%d:1", i%40), fmt.Sprint(i))
				if err == ErrWrong {
					answered.Add(1)
				}
			})
		}
		guessers.Wait()
		most := maxAllowances * int64(freeGuesses+1+maxGuessWait/guessInterval)
		if answered.Load() > most || len(k.attempts) > maxAttempts {
			t.Errorf("%d guesses were answered and %d are kept, want at most %d and %d", answered.Load(), len(k.attempts), most, maxAttempts)
		}
	})
}

func TestAMissingVerifierDelaysNoOtherPassword(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		k := warmKeyring(Secret{Hash: []byte("unused"), Salt: []byte("salt")})
		var guesser sync.WaitGroup
		guesser.Go(func() { wantLogin(t, k, here, "wrong", ErrBusy, maxHashWait) })
		synctest.Wait()
		wantLogin(t, k, here, right, nil, 0)
		guesser.Wait()
	})
}

// The test stands in the node's queue as another user would, and counts how often it gets its turn.
func TestACrowdSharesOneSlowHashAndUsersTakeTurns(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		v := NewVerifiers()
		v.hashing <- struct{}{}
		k := NewKeyring([]Secret{rightSecret()}, v)
		var done atomic.Int64
		crowd := func(password string, want error) {
			for range 500 {
				go func() {
					wantLogin(t, k, here, password, want, 0)
					done.Add(1)
				}()
			}
			synctest.Wait()
		}
		crowd("old", ErrWrong)
		crowd(right, nil)
		var progress []int64
		for range 2 {
			go func() { v.hashing <- struct{}{} }()
			synctest.Wait()
			v.hashing.release()
			synctest.Wait()
			progress = append(progress, done.Load())
		}
		if !slices.Equal(progress, []int64{500, 1000}) {
			t.Errorf("logins after each slow hash: %v, want 500 and 1000", progress)
		}
	})
}

// HMAC pads its key with zeros, so the slow hash also accepts this text.
func TestAPaddedPasswordDoesNotLockOutTheRightOne(t *testing.T) {
	t.Parallel()
	v := NewVerifiers()
	if !v.Matches(rightSecret(), right+"\x00") || !v.Matches(rightSecret(), right) {
		t.Error("the verifier and the slow hash disagree")
	}
}

func TestOnlyAVerifierFindsAPasswordByItsDigest(t *testing.T) {
	t.Parallel()
	digest := sha256.Sum256([]byte(right))
	if _, known := NewVerifiers().MatchesDigest(rightSecret(), digest[:]); known {
		t.Error("the slow hash alone decides")
	}
	if matches, _ := warmKeyring().verifiers.MatchesDigest(rightSecret(), digest[:]); !matches {
		t.Error("the verifier does not match")
	}
}
