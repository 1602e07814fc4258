package shard

import (
	"context"

	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/auth/login"
	"github.com/ringraft/ringraft/shard/internal/metagroup"
	"github.com/ringraft/ringraft/shard/internal/peercall"
)

// newVerifierExchange connects package login to the cluster map and the other nodes.
func newVerifierExchange(cluster *metagroup.View, peers *peercall.Client, others func() []string) *login.Exchange {
	return login.NewExchange(login.ExchangeConfig{
		Verifiers: cluster.Users.Verifiers(), Others: others,
		Hashes: func() [][]byte { return slowHashes(cluster.Map().Users) },
		Call: func(ctx context.Context, node string, m login.Message) (entries []login.Entry) {
			if err := peers.Ask(ctx, node, peercall.Verifiers, m, &entries); err != nil {
				return nil // the node is down
			}
			return entries
		},
	})
}

func slowHashes(users []access.Account) (hashes [][]byte) {
	for _, account := range users {
		for _, secret := range account.Secrets {
			if len(secret.Salt) > 0 {
				hashes = append(hashes, secret.Hash)
			}
		}
	}
	return hashes
}
