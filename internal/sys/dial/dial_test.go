package dial

import (
	"context"
	"errors"
	"net"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
	"github.com/ringraft/ringraft/internal/sys/tasks"
)

// reached is a connection that only knows its address.
type reached struct {
	net.Conn
	address string
}

func (reached) Close() error { return nil }

// answer is what the name servers of a test do.
type answer struct {
	after     time.Duration
	addresses []string
	err       error
}

// newFake returns a dialer without a network. The addresses "silent" and "refusing" are just that.
func newFake(t *testing.T, servers *atomic.Pointer[answer]) *Dialer {
	d := New()
	t.Cleanup(d.Close)
	d.lookup = func(ctx context.Context, _ string) ([]string, error) {
		a := servers.Load()
		if !tasks.Pause(ctx, a.after) {
			return nil, ctx.Err()
		}
		return a.addresses, a.err
	}
	d.connect = func(ctx context.Context, _, address string) (net.Conn, error) {
		switch address {
		case "silent:1":
			<-ctx.Done()
			return nil, ctx.Err()
		case "refusing:1":
			return nil, syscall.ECONNREFUSED
		}
		return reached{address: address}, nil
	}
	return d
}

// attempt dials for a second, as a node does.
func attempt(t *testing.T, d *Dialer, address string) (string, error) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	conn, err := d.DialContext(ctx, "tcp", address)
	if err != nil {
		return "", err
	}
	return conn.(reached).address, nil
}

func TestALookupOutlivesTheAttemptThatBeganIt(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		var servers atomic.Pointer[answer]
		servers.Store(&answer{after: 5500 * time.Millisecond, addresses: []string{"a"}}) // the first name server is dead
		d := newFake(t, &servers)
		for range 5 {
			if _, err := attempt(t, d, "n2:1"); err == nil || !strings.Contains(err.Error(), "no name server has answered for n2") {
				t.Fatalf("before the answer: %v", err)
			}
		}
		for range 20 {
			if got, err := attempt(t, d, "n2:1"); got != "a:1" {
				t.Fatalf("after the answer: %q, %v", got, err)
			}
		}
	})
}

func TestKnownAddressesLastUntilAServerSaysOtherwise(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		var servers atomic.Pointer[answer]
		d := newFake(t, &servers)
		for _, step := range []struct {
			name string
			answer
			want string
		}{
			{"first", answer{addresses: []string{"a"}}, "a:1"},
			{"moved", answer{addresses: []string{"b"}}, "b:1"},
			{"servers fail", answer{err: &net.DNSError{IsTemporary: true}}, "b:1"},
			{"servers hang", answer{after: time.Hour}, "b:1"},
			{"name is gone", answer{err: &net.DNSError{IsNotFound: true}}, ""},
			{"second address", answer{addresses: []string{"silent", "refusing", "c", "d"}}, "c:1"},
		} {
			servers.Store(&step.answer)
			if got, err := attempt(t, d, "n2:1"); got != step.want {
				t.Errorf("%s: reached %q, %v; want %q", step.name, got, err, step.want)
			}
			time.Sleep(2 * lookupTimeout)
		}
	})
}

func TestErrorsAreThoseOfTheConnection(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		var servers atomic.Pointer[answer]
		servers.Store(&answer{addresses: []string{"refusing", "silent"}})
		if _, err := attempt(t, newFake(t, &servers), "n2:1"); !errors.Is(err, syscall.ECONNREFUSED) {
			t.Errorf("got %v, want a refusal", err)
		}
	})
}

func TestAnIPAddressNeedsNoLookup(t *testing.T) {
	d := newFake(t, nil)
	for _, address := range []string{"127.0.0.1:1", "[::1]:1"} {
		if got, err := attempt(t, d, address); got != address {
			t.Errorf("reached %q, %v; want %q", got, err, address)
		}
	}
}
