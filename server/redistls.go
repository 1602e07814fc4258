package server

import (
	"crypto/tls"

	"github.com/ringraft/ringraft/internal/net/stream"
	"github.com/ringraft/ringraft/transport/certs"
)

// This file checks and opens the TLS of the Redis and Sentinel ports. See docs/reference/security.md.

func (c *Config) redisUsesTLS() bool {
	return c.RedisTLS != "off" && (c.Certs != "" || c.RedisCert != "")
}

func (c *Config) hasClientCA() bool { return c.Certs != "" || c.RedisCA != "" }

func (c *Config) checkRedisTLS() error {
	switch {
	case c.RedisCert != "" && c.RedisKey == "":
		return needs("RedisCert", c.RedisCert, "RedisKey", "its key is missing")
	case c.RedisKey != "" && c.RedisCert == "":
		return needs("RedisKey", c.RedisKey, "RedisCert", "its certificate is missing")
	case !c.redisUsesTLS():
		return c.checkWithoutRedisTLS()
	case c.RedisClientAuth != "" && c.RedisClientAuth != "no" && !c.hasClientCA():
		return needs("RedisClientAuth", c.RedisClientAuth, "RedisCA", "there is no CA to verify clients")
	}
	return nil
}

// checkWithoutRedisTLS refuses fields that promise a protection which the ports do not have.
func (c *Config) checkWithoutRedisTLS() error {
	refuse := func(field, value string) error {
		if c.RedisTLS == "off" {
			return invalid(field, value, "TLS is off for Redis clients: leave it out, or turn TLS on")
		}
		return needs(field, value, "RedisCert", "there is no certificate for TLS")
	}
	switch {
	case c.RedisTLS == "on":
		return refuse("RedisTLS", c.RedisTLS)
	case c.RedisCert != "":
		return refuse("RedisCert", c.RedisCert)
	case c.RedisCA != "":
		return refuse("RedisCA", c.RedisCA)
	case c.RedisClientAuth != "" && c.RedisClientAuth != "no":
		return refuse("RedisClientAuth", c.RedisClientAuth)
	case c.RedisMinTLS != "":
		return refuse("RedisMinTLS", c.RedisMinTLS)
	}
	return nil
}

func (c *Config) redisClientAuth() tls.ClientAuthType {
	switch {
	case c.RedisClientAuth == "yes":
		return tls.RequireAndVerifyClientCert
	case c.RedisClientAuth == "no" || !c.hasClientCA():
		return tls.NoClientCert
	}
	return tls.VerifyClientCertIfGiven
}

// openRedisTLS returns nil if the ports have no TLS.
func (n *Node) openRedisTLS() (secured *stream.TLS, err error) {
	c := &n.cfg
	if !c.redisUsesTLS() {
		return nil, nil
	}
	port := certs.Port{Cluster: n.certs, ClientAuth: c.redisClientAuth(), MinVersion: tls.VersionTLS13}
	if c.RedisMinTLS == "1.2" {
		port.MinVersion = tls.VersionTLS12
	}
	if c.RedisCert != "" {
		port.Own, err = certs.OpenFiles("", c.RedisCert, c.RedisKey, n.log)
		if err != nil {
			return nil, &ConfigError{Field: "RedisCert", Value: c.RedisCert, Problem: err}
		}
		n.allCerts = append(n.allCerts, port.Own)
	}
	if c.RedisCA != "" {
		port.Clients, err = certs.OpenFiles(c.RedisCA, "", "", n.log)
		if err != nil {
			return nil, &ConfigError{Field: "RedisCA", Value: c.RedisCA, Problem: err}
		}
		n.allCerts = append(n.allCerts, port.Clients)
	}
	secured = &stream.TLS{Config: port.Config(), Logger: n.log}
	if n.certs != nil {
		secured.Trust = n.certs
	}
	return secured, nil
}
