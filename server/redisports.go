package server

import (
	"net"
	"slices"

	"github.com/ringraft/ringraft/internal/net/stream"
)

// This file opens the listeners of the Redis and Sentinel fronts. Unlike other fronts, they have their own TLS, and Redis may have
// several addresses.

// redisPort is a TCP address of one of these fronts.
type redisPort struct {
	front   string  // the key in Node.listeners, or "RedisCluster" for Node.clusterListeners
	field   string  // of Config
	address *string // in that field
	tls     bool
	shared  bool // the front may have the same port number at other hosts
}

func (c *Config) redisPorts() (ports []redisPort) {
	secured := c.redisUsesTLS()
	likeRedis := c.plan != nil // its bind 0.0.0.0 does not cover IPv6
	if c.Redis != "" {
		ports = append(ports, redisPort{front: "Redis", field: "Redis", address: &c.Redis, tls: secured, shared: likeRedis || len(c.RedisAlso) > 0})
	}
	for i := range c.RedisAlso {
		ports = append(ports, redisPort{front: "Redis", field: "RedisAlso", address: &c.RedisAlso[i], tls: secured, shared: true})
	}
	for i := range c.RedisPlain {
		ports = append(ports, redisPort{front: "Redis", field: "RedisPlain", address: &c.RedisPlain[i], shared: likeRedis || len(c.RedisPlain) > 1})
	}
	if c.RedisCluster != "" {
		ports = append(ports, redisPort{front: "RedisCluster", field: "RedisCluster", address: &c.RedisCluster, tls: secured})
	}
	for i := range c.moreClusterPorts {
		ports = append(ports, redisPort{front: "RedisCluster", field: "RedisCluster", address: &c.moreClusterPorts[i], tls: secured})
	}
	if c.Sentinel != "" {
		ports = append(ports, redisPort{front: "Sentinel", field: "Sentinel", address: &c.Sentinel, tls: secured})
	}
	return ports
}

func (p redisPort) host() string {
	host, _, _ := net.SplitHostPort(*p.address) // the address has been checked
	return host
}

// network lets 0.0.0.0 and :: have the same port. Alone, each of them takes both IPv4 and IPv6.
func (p redisPort) network() string {
	ip := net.ParseIP(p.host())
	switch {
	case !p.shared || ip == nil:
		return "tcp"
	case ip.To4() != nil:
		return "tcp4"
	}
	return "tcp6"
}

// usesNodeCertificate reports whether a port has TLS with Certs, like the node's other ports.
func (c *Config) usesNodeCertificate(p redisPort) bool { return p.tls && c.RedisCert == "" }

// separateRedisAddresses returns the addresses that do not use Certs.
func (c *Config) separateRedisAddresses() (addresses []string) {
	for _, port := range c.redisPorts() {
		if !c.usesNodeCertificate(port) {
			addresses = append(addresses, *port.address)
		}
	}
	return addresses
}

// lacksLogin reports whether other machines reach a port that asks for neither a password nor a certificate, although nobody has chosen that.
func (c *Config) lacksLogin(p redisPort) bool {
	authenticates := c.RequirePass != "" || p.tls && c.RedisClientAuth == "yes"
	chosen := c.Insecure || c.ProtectedMode != "" || c.plan != nil && c.plan.AllowRemote
	return !authenticates && !chosen && !loopback(p.host())
}

// listenRedis opens the ports and the Unix socket, and notes the addresses.
func (n *Node) listenRedis() error {
	c := &n.cfg
	c.RedisAlso = slices.Clone(c.RedisAlso) // the caller's slices must not change
	c.RedisPlain = slices.Clone(c.RedisPlain)
	secured, err := n.openRedisTLS()
	if err != nil {
		return err
	}
	for _, port := range c.redisPorts() {
		l, err := n.keepAlive.Listen(port.network(), *port.address)
		if err != nil {
			return &ConfigError{Field: port.field, Value: *port.address, Problem: err}
		}
		*port.address = atPortOf(l, *port.address)
		l = n.sockets.Watch(l)
		if port.tls {
			l = secured.Listen(l)
		}
		n.addListener(port.front, l)
	}
	if c.UnixSocket == "" {
		return nil
	}
	l, err := stream.ListenUnix(c.UnixSocket, c.UnixSocketPerm)
	if err != nil {
		return &ConfigError{Field: "UnixSocket", Value: c.UnixSocket, Problem: err}
	}
	n.addListener("Redis", n.sockets.Watch(l))
	return nil
}

func (n *Node) addListener(front string, l net.Listener) {
	if front == "RedisCluster" {
		n.clusterListeners = append(n.clusterListeners, l)
		return
	}
	if earlier := n.listeners[front]; earlier != nil {
		l = stream.JoinListeners(earlier, l)
	}
	n.listeners[front] = l
}
