package transfer

import (
	"bytes"
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strconv"

	"github.com/urfave/cli/v2"

	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/migrate"
	"github.com/ringraft/ringraft/internal/redis/database"
)

// This file reads the arguments [DB=]URL of migrate, and the flags for their TLS. No error shows an argument, which may have a password.

const (
	sourcesUsage = "[DB=]URL..."
	// maxSources is more than there are databases, so that the error for too many names the database.
	maxSources = database.Count + 1
)

// mappedSource matches DB=URL, but not a password such as 1=x in 1=x@host.
var mappedSource = regexp.MustCompile(`^(-?\d{1,9})=(\w+://.*|[^@]*)$`)

func redisTLSFlags() []cli.Flag {
	return []cli.Flag{
		&cli.StringFlag{Name: "redis-cacert", Usage: "`FILE` with the CA of the Redis server", DefaultText: "the system's CAs"},
		&cli.StringFlag{Name: "redis-cert", Usage: "`FILE` with a client certificate for Redis"},
		&cli.StringFlag{Name: "redis-key", Usage: "`FILE` with its private key"},
		&cli.StringFlag{Name: "redis-sni", Usage: "`NAME` in the certificate of the Redis server", DefaultText: "the host of the URL"},
		&cli.BoolFlag{Name: "redis-insecure", Usage: "do not verify the certificate of the Redis server"},
	}
}

// redisSources returns the sources that the arguments and flags name, or rejects them.
func redisSources(cmd *console.Invocation, args []string) migrate.Sources {
	sources, err := parseSources(cmd, args)
	if err != nil {
		cmd.Reject(console.Usagef("%w", err))
	}
	return sources
}

func parseSources(cmd *console.Invocation, args []string) (sources migrate.Sources, _ error) {
	for _, arg := range args {
		s, err := parseSource(cmd, arg)
		if err == nil {
			sources, err = sources.Add(s)
		}
		if err != nil {
			return nil, err
		}
	}
	return sources, applyTLSFlags(cmd, sources)
}

func parseSource(cmd *console.Invocation, arg string) (migrate.Source, error) {
	parts := mappedSource.FindStringSubmatch(arg)
	if parts != nil {
		arg = parts[2]
	}
	server, from, err := migrate.ParseURL(arg)
	s := migrate.Source{Server: server}
	switch {
	case err != nil:
		return s, err
	case parts != nil:
		to, _ := strconv.Atoi(parts[1]) // the pattern has checked it
		s.Databases = map[int]int{from: to}
		own, _ := cmd.LookupEnv(fmt.Sprint("REDISCLI_AUTH_", to))
		s.Password = cmp.Or(s.Password, own)
	case from != 0:
		return s, errors.New("the URL names a database, but all databases move together; leave it out, or write DB=URL to choose its place in the cluster")
	}
	if s.Password == "" {
		s.Password, _ = cmd.LookupEnv("REDISCLI_AUTH")
	}
	if s.Password == "" { // redis-cli takes a single word before @ as the password
		s.Password = s.User
		s.User = ""
	}
	return s, nil
}

// applyTLSFlags configures each source with rediss://. The flags are an error if there is none.
func applyTLSFlags(cmd *console.Invocation, sources migrate.Sources) error {
	anyTLS := slices.ContainsFunc(sources, func(s migrate.Source) bool { return s.TLS != nil })
	for _, s := range sources {
		if anyTLS && s.TLS == nil {
			continue
		}
		if err := addRedisCerts(s.TLS, cmd.CLI.String("redis-cacert"), cmd.CLI.String("redis-cert"), cmd.CLI.String("redis-key")); err != nil {
			return err
		}
		if err := setRedisVerification(s.TLS, cmd.CLI.String("redis-sni"), cmd.CLI.Bool("redis-insecure")); err != nil {
			return err
		}
	}
	return nil
}

func setRedisVerification(to *tls.Config, name string, insecure bool) error {
	if name == "" && !insecure {
		return nil
	}
	if to == nil {
		return errors.New("--redis-sni and --redis-insecure need a URL that begins with rediss://")
	}
	to.ServerName = name
	to.InsecureSkipVerify = insecure
	return nil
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
	return console.Wrapf(err, "--redis-cert and --redis-key")
}
