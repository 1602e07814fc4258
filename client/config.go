package client

import (
	"cmp"
	"context"
	"crypto/tls"
	"log/slog"
	"net"
	"time"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/transport/caller"
)

// Config says how to reach a cluster. Only Endpoints is required.
type Config struct {
	// Endpoints are addresses, host:port, of some nodes. The client asks them for the cluster map,
	// in this order, and again when no node in the map answers. If the addresses in the map cannot
	// be reached from here, list all nodes: the client then finds them at their endpoints. Names
	// are resolved again for each connection.
	Endpoints []string
	// Zone is where the client is: the name of a zone of the cluster, see server.Config. Reads that any
	// replica can answer then go to one in that zone, if it can be reached. These are all but reads at
	// level Linearizable. "" is none.
	Zone string
	// User and Secret say who uses the client, in a cluster that has users.
	User, Secret string
	// DialTimeout is how long to wait for a connection to a node, with its greeting, and for any
	// sign of life after that. 0 is 2 s.
	DialTimeout time.Duration
	// RequestTimeout is the time limit of a call whose context has no deadline. 0 is 5 s.
	// A call with over 5 s waits for a group that has lost its majority. Others fail at once then.
	RequestTimeout time.Duration
	// AttemptTimeout is how long to wait for one node before trying another. The third node and
	// later ones get twice the time of the one before. It applies to calls that can be repeated. A
	// write gets 100 ms more per MB. 0 is 500 ms.
	AttemptTimeout time.Duration
	// SessionTTL is how long the cluster remembers the answers to this client's writes after the last write. During this
	// time the client can repeat a write, and resolve a ticket. It is between 10 s and 24 h. 0 is 5 min.
	SessionTTL time.Duration
	// Read is the level of reads without [At]. The zero value is Fresh.
	Read Level
	// SessionToken is the session token of another client, as for [Client.AdoptToken]. "" is none.
	SessionToken string
	// ConnsPerNode is the maximum number of connections to one node, 1 to 64. 0 is 2.
	ConnsPerNode int
	// BackoffMin and BackoffMax limit the pauses between attempts. The n-th pause is random,
	// between 0 and BackoffMin × 2ⁿ, but never more than BackoffMax. 0 is 5 ms and 250 ms.
	BackoffMin, BackoffMax time.Duration
	// Logger gets problems that no call reports, for example that the cluster map could not be
	// fetched in the background. nil discards them.
	Logger *slog.Logger
	// Trace is called after each request to a node, also after those that are repeated. It gets the context of the call, and must
	// not block. integration/tracing shows how to make spans for OpenTelemetry of it. nil: nothing is traced.
	Trace func(ctx context.Context, r Request)
	// TLS is the configuration for TLS, for example from [LoadCerts]. Nodes must have a certificate for
	// the host of their address, or for ServerName if it is set. nil is no TLS.
	TLS *tls.Config
	// Dial opens a connection to the address of a node. It also resolves the name. nil is the
	// DialContext of a net.Dialer.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
}

// Request is a request of a client to a node.
type Request = caller.Request

// withDefaults returns the configuration in which every field has its value, or
// an error that names the field that is out of bounds.
func (c Config) withDefaults() (Config, error) {
	if len(c.Endpoints) == 0 {
		return c, op.Invalid("Endpoints", "is empty; at least one host:port is needed")
	}
	for _, e := range c.Endpoints {
		if _, _, err := net.SplitHostPort(e); err != nil {
			return c, op.Invalid("Endpoints", "%q is not host:port: %v", e, err)
		}
	}
	if c.Zone != "" && placement.CheckNodeID(c.Zone) != nil {
		return c, op.Invalid("Zone", "is %.100q; it must have 1 to 64 of the characters A-Z, a-z, 0-9, '.', '_' and '-'", c.Zone)
	}
	for _, d := range []struct {
		field string
		value *time.Duration
		unset time.Duration
	}{
		{"DialTimeout", &c.DialTimeout, 2 * time.Second},
		{"RequestTimeout", &c.RequestTimeout, 5 * time.Second},
		{"AttemptTimeout", &c.AttemptTimeout, 500 * time.Millisecond},
		{"SessionTTL", &c.SessionTTL, 5 * time.Minute},
		{"BackoffMin", &c.BackoffMin, 5 * time.Millisecond},
		{"BackoffMax", &c.BackoffMax, 250 * time.Millisecond},
	} {
		if *d.value < 0 {
			return c, op.Invalid(d.field, "is %v; it cannot be negative", *d.value)
		}
		*d.value = cmp.Or(*d.value, d.unset)
	}
	if ttl := c.SessionTTL.Milliseconds(); ttl < op.MinSessionTTL || ttl > op.MaxSessionTTL {
		return c, op.Invalid("SessionTTL", "is %v; it lies between %v and %v", c.SessionTTL,
			op.MinSessionTTL*time.Millisecond, op.MaxSessionTTL*time.Millisecond)
	}
	if c.BackoffMax < c.BackoffMin {
		return c, op.Invalid("BackoffMax", "is %v, less than BackoffMin, %v", c.BackoffMax, c.BackoffMin)
	}
	if err := c.Read.check(); err != nil {
		return c, err
	}
	c.ConnsPerNode = cmp.Or(c.ConnsPerNode, 2)
	if c.ConnsPerNode < 1 || c.ConnsPerNode > 64 {
		return c, op.Invalid("ConnsPerNode", "is %d; it must lie between 1 and 64", c.ConnsPerNode)
	}
	c.Logger = cmp.Or(c.Logger, slog.New(slog.DiscardHandler))
	return c, nil
}
