package client

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/transport"
	"github.com/ringraft/ringraft/transport/caller"
	"github.com/ringraft/ringraft/transport/certs"
)

// LoadCerts returns the [Config].TLS for the certificates in a directory, as `ringraft cert user` makes them. ca.crt
// is the CA of the cluster. tls.crt and tls.key are the client's certificate, which is optional.
//
// If the client's certificate changes, new connections use the new one. If the CA changes, make a new client. logger
// gets problems with changed files. nil discards them.
func LoadCerts(dir string, logger *slog.Logger) (*tls.Config, error) {
	d, err := certs.Open(dir, cmp.Or(logger, slog.New(slog.DiscardHandler)))
	if err != nil {
		return nil, err
	}
	return d.Client(), nil
}

// Invite lets the cluster keep the sealed certificate of a new node, see op.Invite.
//
// For the command line: see "ringraft cert invite".
func (c *Client) Invite(ctx context.Context, o op.Invite) error {
	return c.change(ctx, o)
}

// Revoke lets all nodes refuse a certificate, and ends its connections, see op.Revoke.
//
// For the command line: see "ringraft cert revoke".
func (c *Client) Revoke(ctx context.Context, o op.Revoke) error {
	return c.change(ctx, o)
}

// Accept returns the sealed certificate of an invitation from one of the endpoints, once. It needs no CA and no login, since the
// certificate is sealed. Give ctx a deadline.
//
// For the command line: see "ringraft cert accept".
func Accept(ctx context.Context, endpoints []string, id []byte) (sealed []byte, err error) {
	var failures []error
	for _, address := range endpoints {
		res, err := acceptAt(ctx, address, id)
		if err == nil {
			return res.Value, nil
		}
		failures = append(failures, fmt.Errorf("%s: %w", address, err))
		if errors.Is(err, op.ErrForbidden) {
			break // others say the same
		}
	}
	return nil, errors.Join(failures...)
}

func acceptAt(ctx context.Context, address string, id []byte) (op.Result, error) {
	unverified := &tls.Config{InsecureSkipVerify: true, MinVersion: tls.VersionTLS13}
	conn, err := transport.Dial(ctx, address, transport.ConnConfig{TLS: unverified})
	if err != nil {
		return op.Result{}, err
	}
	defer conn.Close()
	return caller.Ask(ctx, conn, op.Accept{ID: id})
}
