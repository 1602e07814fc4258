package console

import (
	"crypto/tls"
	"log/slog"

	"github.com/urfave/cli/v2"

	"github.com/ringraft/ringraft/transport/certs"
)

// RedisTLSFlag returns --resp-tls, for [Flags.RedisTLS].
func RedisTLSFlag() cli.Flag {
	return &cli.StringFlag{Name: "resp-tls", Usage: "`CHOICE` of TLS to the cluster's Redis ports: on or off", DefaultText: "on with --certs or --resp-ca"}
}

// RedisCAFlag returns --resp-ca, for [Flags.RedisTLS].
func RedisCAFlag() cli.Flag {
	return &cli.StringFlag{Name: "resp-ca", Usage: "PEM `FILE` with the CA of the cluster's Redis ports", DefaultText: "that of --certs, or else the system's"}
}

// RedisTLS is [Flags.TLS] for Redis ports, which may have no TLS, or a certificate of another CA.
func (f *Flags) RedisTLS() *tls.Config {
	choice := ""
	if f.CLI.IsSet("resp-tls") {
		choice = f.Choice("resp-tls")
	}
	if choice == "off" {
		return nil
	}
	cfg := f.TLS()
	path := f.CLI.String("resp-ca")
	if cfg == nil && (choice == "on" || path != "") {
		cfg = &tls.Config{MinVersion: tls.VersionTLS12}
	}
	if path == "" {
		return cfg
	}
	authority, err := certs.OpenFiles(path, "", "", slog.New(slog.DiscardHandler))
	if err != nil {
		f.Reject(Usagef("--resp-ca: %w", err))
		return cfg
	}
	cfg.RootCAs = authority.Client().RootCAs
	return cfg
}
