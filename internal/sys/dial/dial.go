// Package dial opens TCP connections to hosts whose names may take long to resolve.
//
// A resolver waits seconds for a dead name server before it asks the next one. That is longer than a node waits for a connection. So
// a lookup here outlives the attempt that began it, and later attempts use its result.
//
// Invariant: the dialer owns its lookups. Each ends at its own time limit, or with Close.
package dial

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"sync"
	"time"

	"github.com/ringraft/ringraft/internal/sys/tasks"
)

const (
	// lookupTimeout is enough for three name servers, two tries each, and some search domains.
	lookupTimeout = time.Minute
	// lookupWait is how long an attempt waits for a new lookup if it knows earlier addresses.
	lookupWait = 200 * time.Millisecond
	// nextAddressAfter is how long an attempt waits for one address before it also tries the next, as in RFC 8305.
	nextAddressAfter = 250 * time.Millisecond
	// maxNames bounds the names whose addresses are kept.
	maxNames = 4096
)

// Dialer opens connections. Any goroutine may call its methods.
type Dialer struct {
	lookup  func(ctx context.Context, host string) ([]string, error)
	connect func(ctx context.Context, network, address string) (net.Conn, error)
	lookups tasks.Group
	ctx     context.Context // of the lookups
	stop    context.CancelFunc

	mu    sync.Mutex
	names map[string]*name
}

// name is what is known of a host name.
type name struct {
	addresses []string
	err       error         // of the last lookup
	running   chan struct{} // closed when the present lookup ends; nil if there is none
}

// New returns a dialer that uses the system's resolver. The caller must call Close.
func New() *Dialer {
	d := &Dialer{lookup: net.DefaultResolver.LookupHost, connect: new(net.Dialer).DialContext, names: map[string]*name{}}
	d.ctx, d.stop = context.WithCancel(context.Background())
	return d
}

// Close ends all lookups, and waits for them. It may be called again.
func (d *Dialer) Close() {
	d.stop()
	_ = d.lookups.Close(context.Background()) // fails only if the context ends
}

// DialContext connects to a host and port, as [net.Dialer.DialContext] does.
func (d *Dialer) DialContext(ctx context.Context, network, address string) (net.Conn, error) {
	host, port, err := net.SplitHostPort(address)
	if _, notIP := netip.ParseAddr(host); err != nil || host == "" || notIP == nil {
		return d.connect(ctx, network, address)
	}
	addresses, err := d.Resolve(ctx, host)
	if err != nil {
		return nil, err
	}
	return d.connectAny(ctx, network, addresses, port)
}

// Resolve returns the addresses of a host. If the name servers are slow or fail, it returns the last known ones.
func (d *Dialer) Resolve(ctx context.Context, host string) ([]string, error) {
	n, done, known := d.refresh(host)
	var enough <-chan time.Time
	if known {
		enough = time.After(lookupWait)
	}
	select {
	case <-done:
	case <-enough:
	case <-ctx.Done():
		return nil, fmt.Errorf("no name server has answered for %s yet: %w", host, context.Cause(ctx))
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if len(n.addresses) == 0 {
		return nil, cmp.Or(n.err, fmt.Errorf("%s has no address", host))
	}
	return n.addresses, nil
}

// refresh starts a lookup unless one is running. done is closed at its end. known reports whether there are earlier addresses.
func (d *Dialer) refresh(host string) (n *name, done <-chan struct{}, known bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if n = d.names[host]; n == nil {
		if len(d.names) >= maxNames {
			clear(d.names)
		}
		n = new(name)
		d.names[host] = n
	}
	if n.running == nil {
		n.running = make(chan struct{})
		if !d.lookups.Start(func() { d.lookUp(host, n) }) {
			n.err = net.ErrClosed
			close(n.running)
		}
	}
	return n, n.running, len(n.addresses) > 0
}

func (d *Dialer) lookUp(host string, n *name) {
	ctx, cancel := context.WithTimeout(d.ctx, lookupTimeout)
	defer cancel()
	addresses, err := d.lookup(ctx, host)
	answer, _ := errors.AsType[*net.DNSError](err)
	d.mu.Lock()
	defer d.mu.Unlock()
	if n.err = err; err == nil || answer != nil && answer.IsNotFound {
		n.addresses = addresses
	}
	close(n.running)
	n.running = nil
}

// connectAny returns the first connection to one of the addresses, or the first error if all fail.
func (d *Dialer) connectAny(ctx context.Context, network string, addresses []string, port string) (conn net.Conn, err error) {
	type outcome struct {
		conn net.Conn
		err  error
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	outcomes := make(chan outcome)
	for open := 0; open > 0 || len(addresses) > 0; {
		var next <-chan time.Time
		if len(addresses) > 0 {
			address := net.JoinHostPort(addresses[0], port)
			addresses, open, next = addresses[1:], open+1, time.After(nextAddressAfter)
			go func() { // the loop waits for it
				conn, err := d.connect(ctx, network, address)
				outcomes <- outcome{conn, err}
			}()
		}
		select {
		case <-next:
		case o := <-outcomes:
			switch open--; {
			case o.err != nil:
				err = cmp.Or(err, o.err)
			case conn != nil:
				_ = o.conn.Close() // another address was faster
			default:
				conn, addresses = o.conn, nil
				cancel()
			}
		}
	}
	if conn != nil {
		return conn, nil
	}
	return nil, err
}
