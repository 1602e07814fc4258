package node

import (
	"cmp"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/server/redisconf"
)

// This file chooses the ports of redis-server.

const protectedAdvice = "add the line `requirepass PASSWORD`, or allow everybody with the line `protected-mode no` (as an argument: --protected-mode no)"

func (n *redisNode) configurePorts() error {
	for _, name := range []string{"resp-also", "resp-plain", "resp-tls", "resp-cert", "resp-key", "resp-ca", "resp-client-auth", "resp-min-tls"} {
		if n.env.IsSet(name) {
			return fmt.Errorf("%s does not apply to redis-server; use bind, port and the tls- directives", console.EnvName(name))
		}
	}
	hosts, err := n.hosts()
	if err != nil {
		return err
	}
	port := n.port()
	addresses := joinPort(hosts, port)
	n.cfg.RedisTLS = "off"
	if n.conf.TLS.Port != 0 {
		n.cfg.RedisPlain = addresses
		addresses = joinPort(hosts, n.conf.TLS.Port)
		n.configureTLS()
	}
	n.cfg.Redis = ""
	if len(addresses) > 0 {
		n.cfg.Redis = addresses[0]
		n.cfg.RedisAlso = addresses[1:]
	}
	n.cfg.UnixSocket = cmp.Or(n.conf.UnixSocket, n.cfg.UnixSocket)
	n.cfg.UnixSocketPerm = cmp.Or(n.conf.UnixSocketPerm, n.cfg.UnixSocketPerm)
	n.configureOwnPorts(hosts, port)
	return nil
}

func (n *redisNode) configureTLS() {
	tls := n.conf.TLS
	n.cfg.RedisTLS = "on"
	n.cfg.RedisCert = tls.Cert
	n.cfg.RedisKey = tls.Key
	n.cfg.RedisCA = tls.CA
	n.cfg.RedisClientAuth = tls.AuthClients
	n.cfg.RedisMinTLS = tls.MinVersion
}

// configureOwnPorts opens no way around the directives. The peer port knows no users. The native port knows them, but neither bind, nor
// the permissions of a socket, nor the certificates of Redis clients.
func (n *redisNode) configureOwnPorts(hosts []string, port int) {
	n.cfg.NoPeerPort = !n.env.IsSet("peer")
	servesLoopback := port != 0 && (slices.Contains(hosts, "127.0.0.1") || slices.Contains(hosts, "0.0.0.0") || slices.Contains(hosts, "localhost"))
	switch {
	case n.env.IsSet("native"):
	case !servesLoopback:
		n.plan.NoNativePort = true
	case port != redisconf.DefaultPort:
		n.cfg.Native = loopbackAt(0)
	}
}

// port returns the port without TLS, or 0.
func (n *redisNode) port() int {
	if n.conf.Has("port") || !n.env.IsSet("resp") && !n.env.IsSet("port") {
		return n.conf.Port
	}
	_, text, _ := net.SplitHostPort(n.cfg.Redis) // "" is no port
	port, _ := strconv.Atoi(text)
	return port
}

// bind returns the addresses as the directive bind spells them.
func (n *redisNode) bind() ([]string, error) {
	host := n.env.String("bind")
	switch {
	case n.conf.Bind != nil:
		return n.conf.Bind, nil
	case n.env.IsSet("resp"):
		var err error
		host, _, err = net.SplitHostPort(n.cfg.Redis)
		if err != nil {
			return nil, fmt.Errorf("RINGRAFT_RESP: %w", err)
		}
	case n.env.IsSet("bind"):
	case n.plan.AllowRemote:
		host = ""
	default:
		n.cfg.Logger.Warn("protected mode: only this machine can connect; " + protectedAdvice)
		return []string{"127.0.0.1", "-::1"}, nil
	}
	if host == "" || net.ParseIP(host).IsUnspecified() {
		return []string{"*", "-::*"}, nil
	}
	return []string{host}, nil
}

func (n *redisNode) hosts() ([]string, error) {
	if n.conf.Port == 0 && n.conf.TLS.Port == 0 {
		return nil, nil
	}
	bind, err := n.bind()
	if err != nil {
		return nil, err
	}
	var hosts []string
	for _, address := range bind {
		host, optional := strings.CutPrefix(address, "-")
		host = cmp.Or(map[string]string{"*": "0.0.0.0", "::*": "::"}[host], host)
		isLoopback := host == "localhost" || net.ParseIP(host).IsLoopback()
		if !isLoopback && !n.plan.AllowRemote {
			return nil, n.conf.Errorf("bind", "other machines can reach %s, and there is no password: %s", host, protectedAdvice)
		}
		if !optional || isAvailable(host) {
			hosts = append(hosts, host)
		}
	}
	if len(hosts) == 0 {
		return nil, n.conf.Errorf("bind", "this machine has none of the addresses")
	}
	return hosts, nil
}

// isAvailable reports whether this machine can listen at a host.
func isAvailable(host string) bool {
	network := "tcp4"
	if strings.Contains(host, ":") {
		network = "tcp6"
	}
	l, err := net.Listen(network, net.JoinHostPort(host, "0"))
	if err != nil {
		return false
	}
	l.Close()
	return true
}

func joinPort(hosts []string, port int) []string {
	if port == 0 {
		return nil
	}
	var addresses []string
	for _, host := range hosts {
		addresses = append(addresses, net.JoinHostPort(host, strconv.Itoa(port)))
	}
	return addresses
}
