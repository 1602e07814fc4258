package shard

import (
	"context"

	"github.com/ringraft/ringraft/internal/auth/login"
	"github.com/ringraft/ringraft/shard/internal/peercall"
)

// newVerifierExchange connects package login to the cluster map and the other nodes.
func (n *Node) newVerifierExchange() *login.Exchange {
	return login.NewExchange(login.ExchangeConfig{
		Verifiers: n.cluster.Users.Verifiers(), Hashes: n.slowHashes, Others: n.Others,
		Call: func(ctx context.Context, node string, m login.Message) (entries []login.Entry) {
			if err := n.peers.Ask(ctx, node, peercall.Verifiers, m, &entries); err != nil {
				return nil // the node is down
			}
			return entries
		},
	})
}

func (n *Node) slowHashes() (hashes [][]byte) {
	for _, account := range n.cluster.Map().Users {
		for _, secret := range account.Secrets {
			if len(secret.Salt) > 0 {
				hashes = append(hashes, secret.Hash)
			}
		}
	}
	return hashes
}
