package main

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"

	"github.com/urfave/cli/v2"

	"github.com/ringraft/ringraft/internal/migrate"
)

func redisTLSFlags() []cli.Flag {
	return []cli.Flag{
		&cli.StringFlag{Name: "redis-cacert", Usage: "`FILE` with the CA of the Redis server", DefaultText: "the system's CAs"},
		&cli.StringFlag{Name: "redis-cert", Usage: "`FILE` with a client certificate for Redis"},
		&cli.StringFlag{Name: "redis-key", Usage: "`FILE` with its private key"},
	}
}

func respFlag() cli.Flag {
	return &cli.StringFlag{Name: "resp", Usage: "`HOST:PORT` at which the cluster serves Redis clients", DefaultText: "what the nodes advertise"}
}

func withMigrateFlags(own ...cli.Flag) []cli.Flag {
	return withClientFlags(append(append(own, redisTLSFlags()...), respFlag())...)
}

// redisServer returns the server that a URL and the flags name.
func redisServer(cmd *command, url string) migrate.Server {
	s, err := migrate.ParseURL(url)
	if s.Password == "" {
		s.Password, _ = cmd.lookupEnv("REDISCLI_AUTH")
	}
	if s.Password == "" { // redis-cli takes a single word before @ as the password
		s.User, s.Password = "", s.User
	}
	if err == nil {
		err = addRedisCerts(s.TLS, cmd.c.String("redis-cacert"), cmd.c.String("redis-cert"), cmd.c.String("redis-key"))
	}
	if err != nil {
		cmd.refuse(usagef("%w", err))
	}
	return s
}

func addRedisCerts(to *tls.Config, authority, cert, key string) error {
	if to == nil && authority+cert+key != "" {
		return errors.New("certificates need a URL that begins with rediss://")
	}
	if authority != "" {
		text, err := os.ReadFile(authority)
		if to.RootCAs = x509.NewCertPool(); err != nil || !to.RootCAs.AppendCertsFromPEM(bytes.TrimPrefix(text, []byte("\uFEFF"))) {
			return fmt.Errorf("--redis-cacert: %w", cmp.Or(err, errors.New("the file has no certificate in PEM")))
		}
	}
	if cert+key == "" {
		return nil
	}
	pair, err := tls.LoadX509KeyPair(cert, cmp.Or(key, cert))
	to.Certificates = []tls.Certificate{pair}
	return wrapf(err, "--redis-cert and --redis-key")
}

// migrationCluster connects, with the same login at the native port and at that for Redis clients.
func migrationCluster(ctx context.Context, cmd *command) (*migrate.Cluster, error) {
	if err := cmd.connect(); err != nil {
		return nil, err
	}
	login := migrate.Server{Address: cmd.c.String("resp"), User: cmd.c.String("user"), TLS: cmd.tls()}
	if login.User != "" {
		login.Password, _ = cmd.lookupEnv("RINGRAFT_SECRET")
	}
	return migrate.OpenCluster(ctx, cmd.client, login, func(text string) { cmd.note("%s", text) })
}
