package relay

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/ringraft/ringraft/client"
)

// natsTarget publishes the body of each event to a subject, and waits until a stream of JetStream has stored it. The stream drops an event
// that comes again soon, by its id.
type natsTarget struct {
	remote  Remote
	servers string
	subject string
	socket  natsSocket
	trouble atomic.Pointer[error] // the last one that the library has met in the background

	mu     sync.Mutex
	stream jetstream.JetStream // nil until the first connection
}

// Codes of JetStream for a message that is too large for a stream.
const (
	natsMessageTooLarge jetstream.ErrorCode = 10054
	natsHeaderTooLarge  jetstream.ErrorCode = 10097
)

// NewNATS returns the target nats://HOST:PORT/SUBJECT. It connects when there is an event, and again whenever the connection breaks.
func NewNATS(r Remote) (Target, error) {
	u, err := url.Parse(r.URL)
	if err != nil || u.Host == "" || strings.Trim(u.Path, "/") == "" || strings.ContainsAny(u.Path, " \t\r\n") {
		return nil, errors.New("the URL names no subject of NATS, as nats://localhost:4222/orders does")
	}
	subject := strings.Trim(u.Path, "/")
	u.Path = ""
	return &natsTarget{remote: r, servers: u.String(), subject: subject}, nil
}

func (n *natsTarget) Send(ctx context.Context, e client.OutboxEvent) error {
	ctx, cancel := n.remote.attempt(ctx)
	defer cancel()
	defer context.AfterFunc(ctx, n.socket.cut)()
	err := n.publish(ctx, e)
	if err == nil {
		n.trouble.Store(nil)
		return nil
	}
	refusal, _ := errors.AsType[*jetstream.APIError](err)
	switch {
	case errors.Is(err, nats.ErrMaxPayload), refusal != nil && (refusal.ErrorCode == natsMessageTooLarge || refusal.ErrorCode == natsHeaderTooLarge):
		err = unfit{err}
	case ctx.Err() != nil:
		err = n.explain(context.Cause(ctx))
	}
	return fmt.Errorf("event %s: publishing to %s: %w", e.ID, n.subject, err)
}

func (n *natsTarget) publish(ctx context.Context, e client.OutboxEvent) error {
	stream, err := n.connected(ctx)
	if err != nil {
		return err
	}
	msg := nats.NewMsg(n.subject)
	msg.Data = e.Body
	msg.Header.Set("Ringraft-Key", url.PathEscape(e.Key))
	_, err = stream.PublishMsg(ctx, msg, jetstream.WithMsgID(n.remote.Outbox+":"+e.ID))
	return err
}

// connected returns the stream of a live connection. The library reconnects by itself, also to servers that it has learnt of. But it closes
// a connection for good after some errors, such as a refused login.
func (n *natsTarget) connected(ctx context.Context) (jetstream.JetStream, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	switch {
	case ctx.Err() != nil:
		return nil, ctx.Err()
	case n.stream == nil || n.stream.Conn().IsClosed():
	case n.stream.Conn().IsConnected():
		return n.stream, nil
	default:
		return nil, n.explain(errors.New("the connection is lost"))
	}
	conn, err := nats.Connect(n.servers, n.options()...)
	if err != nil {
		return nil, fmt.Errorf("connecting to NATS: %w", err)
	}
	stream, err := jetstream.New(conn)
	if err != nil {
		conn.Close()
		return nil, err
	}
	n.stream = stream
	return stream, nil
}

func (n *natsTarget) options() []nats.Option {
	note := func(_ *nats.Conn, err error) {
		if err != nil && !errors.Is(err, net.ErrClosed) { // not what cut has caused
			n.trouble.Store(&err)
		}
	}
	opts := []nats.Option{
		nats.Name("ringraft outbox " + n.remote.Outbox), nats.MaxReconnects(-1), nats.SetCustomDialer(&n.socket), nats.SkipHostLookup(),
		nats.ReconnectBufSize(-1), // a message that waited there could arrive after later ones of its key
		nats.DisconnectErrHandler(note), nats.ReconnectErrHandler(note),
		nats.ErrorHandler(func(c *nats.Conn, _ *nats.Subscription, err error) { note(c, err) }),
	}
	if n.remote.TLS != nil {
		opts = append(opts, nats.Secure(n.remote.TLS))
	}
	if n.remote.User != "" {
		opts = append(opts, nats.UserInfo(n.remote.User, n.remote.Password))
	}
	return opts
}

// explain adds what the library has met to an error. A missing permission, for example, shows only as a timeout.
func (n *natsTarget) explain(err error) error {
	if trouble := n.trouble.Load(); trouble != nil {
		return fmt.Errorf("%w: %w", err, *trouble)
	}
	return err
}

func (n *natsTarget) Close() error {
	n.socket.cut()
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.stream != nil {
		n.stream.Conn().Close()
	}
	return nil
}

// natsSocket dials for the library, so that its connection can be cut. The library ignores contexts while it writes, and takes minutes to
// notice a server that is silent.
type natsSocket struct{ last atomic.Pointer[net.Conn] }

// natsDialTime includes the lookup of the name.
const natsDialTime = 5 * time.Second

func (s *natsSocket) Dial(network, address string) (net.Conn, error) {
	conn, err := net.DialTimeout(network, address, natsDialTime)
	if err == nil {
		s.last.Store(&conn)
	}
	return conn, err
}

func (s *natsSocket) cut() {
	if conn := s.last.Swap(nil); conn != nil {
		_ = (*conn).Close() // the library may have closed it
	}
}
