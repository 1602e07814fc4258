package client

import (
	"context"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/sealed"
)

// TokenPrefix is the beginning of every session token.
const TokenPrefix = sealed.TokenPrefix

// maxToken bounds the text of a session token, in bytes: thousands of groups.
const maxToken = 1 << 20

// SessionToken returns a text that tells what this client has seen. Another client, in any process,
// can pass it to [Client.AdoptToken]. It starts with TokenPrefix.
func (c *Client) SessionToken() string { return c.seen.Token(c.caller.Cluster()) }

// AdoptToken takes the session token of another client. From then on, reads of this client at the
// level Session show at least what that client had seen. A token of another cluster is refused. A
// read fails with an error about the field bound if the cluster has never had what the token has
// seen, for example after a restore. If the token names a group that is new to this client, AdoptToken
// waits for the cluster map, up to [Config].RequestTimeout.
func (c *Client) AdoptToken(token string) error {
	body, invalid := sealed.ParseToken(token, c.caller.Cluster(), maxToken)
	if invalid != nil {
		return invalid
	}
	for _, seen := range body.Seen {
		if _, known := c.caller.Map().Group(seen.Group); known {
			continue
		}
		m, err := c.Map(context.Background())
		if err != nil {
			return err
		}
		if _, known := m.Group(seen.Group); !known {
			return op.Invalid("session token", "names group %d, which the cluster does not have", seen.Group)
		}
	}
	for _, seen := range body.Seen {
		c.seen.Note(seen.Group, seen.Index)
	}
	return nil
}
