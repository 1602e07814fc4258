package server

import (
	"slices"

	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/net/stream"
	"github.com/ringraft/ringraft/internal/op/compat"
	"github.com/ringraft/ringraft/server/resp"
)

// This file has a node's choice of protected mode. access.Directory.Admit applies it at every port.

func (c *Config) isUnprotected() bool {
	return c.ProtectedMode == "no" || c.ProtectedMode == "" && c.Insecure && c.RequirePass == ""
}

// exposedAddresses returns those at which other machines can connect as clients without a certificate.
func (c *Config) exposedAddresses() []string {
	addresses := []string{c.Native, c.HTTP, c.Admin}
	for _, port := range c.redisPorts() {
		if !port.tls || c.RedisClientAuth != "yes" {
			addresses = append(addresses, *port.address)
		}
	}
	return slices.DeleteFunc(addresses, func(address string) bool {
		host, _ := hostOf("", address) // the address has been checked
		return address == "" || loopback(host)
	})
}

// protect tells the node's directory of users whom to admit.
func (n *Node) protect() error {
	var warnings stream.Throttle
	n.shard.Users().SetRules(access.Rules{
		Unprotected: n.cfg.isUnprotected(),
		Equivalent:  resp.Equivalents(),
		Refused: func(from access.Origin) {
			if warnings.Allow() {
				n.log.Warn("a client was refused", "remote", from.Address, "err", access.ErrProtected)
			}
		},
	})
	exposed := n.cfg.exposedAddresses()
	if n.cfg.isUnprotected() && len(exposed) > 0 {
		n.log.Warn("protected mode is off: unless the cluster has a password, anyone who reaches these ports can read and change all data", "addresses", exposed)
	}
	if len(exposed) > 0 && n.wouldLockClientsOut() {
		return invalid("ProtectedMode", "is not set", "the cluster has no password, and earlier releases have served other machines at %s without one: "+
			"add --requirepass-file, or --protected-mode no to stay open, or --protected-mode yes if all such clients have certificates", exposed[0])
	}
	return nil
}

// wouldLockClientsOut reports whether protected mode would be new to the stored cluster, and nobody has decided about it.
func (n *Node) wouldLockClientsOut() bool {
	stored := n.shard.Map()
	switch {
	case stored.Epoch == 0, compat.At(stored.FeatureLevel).SafeDefaults, access.NeedsPassword(stored.Users):
		return false
	case n.cfg.ProtectedMode != "", n.cfg.isUnprotected():
		return false
	case n.cfg.plan != nil:
		return n.cfg.plan.Steps.UsersMatch(stored.Users)
	}
	last := n.settings.last().Flags
	bringsPassword := n.cfg.RequirePass != "" && (len(stored.Users) == 0 || last != nil && n.passwordFlag(*last).edited)
	return !bringsPassword
}
