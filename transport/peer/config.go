package peer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"time"

	"github.com/ringraft/ringraft/internal/memory/budget"
	"github.com/ringraft/ringraft/internal/sys/defaults"
	"github.com/ringraft/ringraft/transport/certs"
)

// How long a node waits for others.
const (
	dialTimeout    = time.Second            // to open a connection; the lookup of a name can outlast it, see package dial
	pingInterval   = 500 * time.Millisecond // between a reply and the next ping, at least
	reconnectWait  = 500 * time.Millisecond // how long AppendEntries and Call wait for a lost connection
	appendTimeout  = 5 * time.Second        // for AppendEntries in all
	voteTimeout    = 2 * appendTimeout      // a vote takes two syncs, and an append one
	preVoteTimeout = 2 * time.Second        // also for TimeoutNow
	callTimeout    = 30 * time.Second       // for a call whose context allows more, on both sides
	chunkTimeout   = 10 * time.Second       // for the next chunk of a snapshot, and to wait for a free place to send one
	installTimeout = 2 * time.Minute        // for the answer after a whole snapshot was sent
)

// Config is what a [Network] needs. Self, Listener and Address are required. The zero value works
// for the rest.
type Config struct {
	Self     Identity
	Listener net.Listener // owned by the Network, which closes it

	// Address returns where a node listens, and whether that is known.
	Address func(node string) (addr string, ok bool)

	// Verify checks a node that says it belongs to our cluster: is it a member, and is its
	// incarnation the known one? An error refuses the connection, and its text is sent to the node.
	// Both sides call it at each handshake. nil accepts every such node.
	Verify func(remote Identity) error

	// Certs are the certificates of this node. Then all connections use TLS, and the other end must
	// have a certificate for the id that it tells. nil: connections are plain, and every id is
	// believed.
	Certs *certs.Directory

	// Handle answers a call from another node. It runs on at most MaxCalls goroutines, and must
	// return soon after ctx ends, because Close waits for it. It may keep the request, and must not change its answer. The caller
	// gets the text of an error. Calls of a node that is not a member run one after the other. nil
	// refuses calls. If an error has a method Refused that returns true, the caller gets ErrUnreachable.
	Handle func(ctx context.Context, from From, request []byte) ([]byte, error)

	// Departed is called with gone true when the process of a node has ended: its connections have
	// ended, and its host refuses new ones. It is called with gone false when the node is back. It
	// must not block, and must not call the Network. nil ignores this.
	Departed func(node string, gone bool)

	// Leaving is called before this node closes a quiet connection. Farewell is called when a node has
	// said on one that it has returned from its Leaving. See
	// [Network.Quiet]. Both must not block, and must not call the Network. nil ignores them.
	Leaving  func()
	Farewell func(node string, quiet uint64)

	// Memory counts the memory for messages of other nodes, together with that of clients. No
	// connection between nodes is closed for it. nil counts nothing.
	Memory *budget.Budget
	// MaxArriving is how many snapshots may arrive at once. Each is in memory beside the state that it replaces. 0 means 2.
	MaxArriving uint

	Logger *slog.Logger // nil: slog.Default()

	HeartbeatWait time.Duration // heartbeats to a node are sent together, at most once in this time; 150 ms
	MaxCalls      int           // calls that run at once; 64
	MaxConns      int           // accepted connections of members, and as many of others; 256

	dial func(ctx context.Context, network, addr string) (net.Conn, error) // TCP; a Fabric sets its own

	// Only tests change these.
	handshakeTimeout time.Duration // for both introductions; 2 s
	silenceTimeout   time.Duration // after so long without any message, or without progress of a write, it is closed; 3 s
	maxFrame         int           // bytes of a message; 64 MiB
	maxAppendBytes   int           // bytes of entries in one AppendEntries. One entry may be larger; 4 MiB
	maxPending       int           // bytes that may wait to be written to a node before senders have to wait; 16 MiB
	maxQueue         int           // Raft messages that may wait for one replica. More are refused; 128
	maxHeld          int           // bytes of messages from other nodes, while they arrive or are handled; half of Memory, at most 256 MiB
	maxSnapshots     int           // snapshots at once, for each direction; 2
}

// withDefaults returns c with the zero values replaced.
func (c Config) withDefaults() (Config, error) {
	if c.Listener == nil || c.Address == nil {
		return c, errors.New("peer: Listener and Address are required")
	}
	if err := c.Self.validate(); err != nil {
		return c, err
	}
	if c.Verify == nil {
		c.Verify = func(Identity) error { return nil }
	}
	if c.Handle == nil {
		c.Handle = func(context.Context, From, []byte) ([]byte, error) { return nil, errors.New("calls are not served") }
	}
	if c.Departed == nil {
		c.Departed = func(string, bool) {}
	}
	if c.Leaving == nil {
		c.Leaving = func() {}
	}
	if c.Farewell == nil {
		c.Farewell = func(string, uint64) {}
	}
	c.Logger = cmp.Or(c.Logger, slog.Default())
	c.handshakeTimeout, c.silenceTimeout = cmp.Or(c.handshakeTimeout, 2*time.Second), cmp.Or(c.silenceTimeout, 3*time.Second)
	c.maxFrame, c.maxAppendBytes = cmp.Or(c.maxFrame, 64<<20), cmp.Or(c.maxAppendBytes, 4<<20)
	c.maxPending, c.maxQueue = cmp.Or(c.maxPending, 16<<20), cmp.Or(c.maxQueue, 128)
	c.maxHeld, c.maxSnapshots = cmp.Or(c.maxHeld, c.share()), cmp.Or(c.maxSnapshots, 2)
	if err := cmp.Or(
		defaults.Set("HeartbeatWait", &c.HeartbeatWait, 150*time.Millisecond),
		defaults.Set("MaxCalls", &c.MaxCalls, 64),
		defaults.Set("MaxConns", &c.MaxConns, 256),
	); err != nil {
		return c, fmt.Errorf("peer: %w", err)
	}
	return c, nil
}

// share returns how much of Memory is for messages of other nodes, at least one of them.
func (c Config) share() int {
	if c.Memory == nil {
		return 256 << 20
	}
	return max(int(min(c.Memory.Limit()/2, 256<<20)), c.maxFrame)
}
