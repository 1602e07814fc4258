package peercall

import (
	"context"
	"fmt"

	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/shard/internal/consensus"
	"github.com/ringraft/ringraft/shard/internal/meta"
)

// Network carries calls.
type Network interface {
	// Call sends a request to shard.PeerHandler.HandleCall of another node, until ctx ends. If the request was
	// certainly not handled, some error in the tree of its error has a method NotHandled that
	// returns true.
	Call(ctx context.Context, node string, request []byte) ([]byte, error)
	// Quiet returns the number of this node's quiet connection to another one, see peer.Network.
	Quiet(node string) uint64
	// CallAt is Call to whichever node listens at an address.
	CallAt(ctx context.Context, address string, request []byte) ([]byte, error)
	// Reachable reports whether node has answered recently.
	Reachable(node string) bool
	// Link, Test and Traffic measure the links, see peer.Network.
	Link(node string) clusterop.Link
	Test(ctx context.Context, node string, bytes int64) (throughput int64)
	Traffic() (sent, received int64)
	// Refusal returns why a node refuses this one, in its own words, or "".
	Refusal(node string) string
	// Expired reports whether node cannot be reached because the time of its certificate is over.
	Expired(node string) bool
	// Join tells the network which cluster this node belongs to. It is called once that is known. It is called with ""
	// when the data directory has a new incarnation, because its files are damaged.
	Join(cluster string)
}

// Config has the dependencies of [New].
type Config struct {
	Self   string
	Clock  func() int64                                                           // the cluster time in ms
	Handle func(ctx context.Context, from Sender, request []byte) ([]byte, error) // answers the node's calls to itself
}

// Client calls other nodes. Any goroutine may use it.
type Client struct {
	Network   // nil before the node starts, and fixed afterwards
	cfg       Config
	deadlines deadlines
}

// New returns a client without a network. The network needs the node, so it is created later.
func New(c Config) *Client { return &Client{cfg: c} }

// Connect sets the network. It must precede all calls to other nodes.
func (c *Client) Connect(network Network) { c.Network = network }

// Reaches is Reachable for any node, also this one.
func (c *Client) Reaches(node string) bool { return node == c.cfg.Self || c.Reachable(node) }

// Ask sends a document to node and decodes the answer into a, a pointer.
func (c *Client) Ask(ctx context.Context, node string, kind Kind, q, a any) error {
	timeout := consensus.CallTimeout
	if kind == Propose || kind == Transfer || kind == Backup || kind == Reserve || kind == Readmit { // these wait for a quorum
		timeout = consensus.WriteTimeout
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	return c.AskUntil(ctx, node, kind, q, a)
}

// AskUntil is Ask with the time limit of ctx.
func (c *Client) AskUntil(ctx context.Context, node string, kind Kind, q, a any) error {
	b, err := c.Call(ctx, node, append([]byte{byte(kind)}, op.EncodeDetail(q)...))
	if err != nil {
		return err
	}
	return op.DecodeDetail(b, a)
}

// AskAt is Ask for whichever node listens at an address.
func (c *Client) AskAt(ctx context.Context, address string, kind Kind, q, a any) error {
	b, err := c.CallAt(ctx, address, append([]byte{byte(kind)}, op.EncodeDetail(q)...))
	if err != nil {
		return err
	}
	return op.DecodeDetail(b, a)
}

// AskAny is Ask for any node, also this one.
func (c *Client) AskAny(ctx context.Context, node string, kind Kind, q, a any) error {
	if node != c.cfg.Self {
		return c.Ask(ctx, node, kind, q, a)
	}
	b, err := c.cfg.Handle(ctx, Sender{Node: node, Member: true}, append([]byte{byte(kind)}, op.EncodeDetail(q)...))
	if err != nil {
		return err
	}
	return op.DecodeDetail(b, a)
}

// Change sends a change to node, which refuses it if it does not lead.
func (c *Client) Change(ctx context.Context, node string, kind Kind, q any) (p meta.Result) {
	if err := c.Ask(ctx, node, kind, q, &p); err != nil {
		return unanswered(node, err)
	}
	return p
}

// Sender is the node that has sent a call. The handshake has verified it.
type Sender struct {
	Node, Incarnation string
	Member            bool // of this node's cluster
	Origin            access.Origin
}

// Answer decodes the document of a call, passes it to handle, and encodes the result.
func Answer[Q, A any](body []byte, handle func(Q) A) ([]byte, error) {
	var q Q
	if err := op.DecodeDetail(body, &q); err != nil {
		return nil, fmt.Errorf("malformed call: %w", err)
	}
	return op.EncodeDetail(handle(q)), nil
}

// Handler answers one kind of call of the node from. Plain, WithContext and WithSender make one from a function of documents.
type Handler func(ctx context.Context, from string, body []byte) ([]byte, error)

// Plain is for a function that needs only the question.
func Plain[Q, A any](handle func(Q) A) Handler {
	return func(_ context.Context, _ string, body []byte) ([]byte, error) { return Answer(body, handle) }
}

// WithContext is for a function that may wait.
func WithContext[Q, A any](handle func(context.Context, Q) A) Handler {
	return func(ctx context.Context, _ string, body []byte) ([]byte, error) {
		return Answer(body, func(q Q) A { return handle(ctx, q) })
	}
}

// WithSender is for a function that needs the id of the calling node.
func WithSender[Q, A any](handle func(from string, q Q) A) Handler {
	return func(_ context.Context, from string, body []byte) ([]byte, error) {
		return Answer(body, func(q Q) A { return handle(from, q) })
	}
}
