package direct

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/transport"
	"github.com/ringraft/ringraft/transport/caller"
)

// Accept returns the sealed certificate of an invitation from one of the endpoints, once. It needs no CA and no login, since the
// certificate is sealed. Give ctx a deadline.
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
	return caller.Ask(ctx, conn, clusterop.Accept{ID: id})
}
