package main

import (
	"crypto/tls"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/internal/document"
	"github.com/ringraft/ringraft/shard/storage"
)

const (
	defaultEndpoints = "127.0.0.1:7401,127.0.0.1:7402,127.0.0.1:7403"

	minTimeout = time.Millisecond
	maxTimeout = time.Hour
)

// flags reads the flags of one command. It notes the first mistake on the command line, so a verb reads
// all that it needs, and looks at mistake once, before it does anything.
type flags struct {
	c       *cli.Context
	mistake error
}

// refuse notes a mistake, if err is one and the first.
func (f *flags) refuse(err error) {
	if f.mistake == nil {
		f.mistake = err
	}
}

// number returns the value of a flag, which must lie between low and high.
func (f *flags) number(name string, low, high int) int {
	n := f.c.Int(name)
	f.refuse(within(name, n, low, high))
	return n
}

// time is number for a duration.
func (f *flags) time(name string, low, high time.Duration) time.Duration {
	d := f.c.Duration(name)
	f.refuse(within(name, d, low, high))
	return d
}

// ttl returns the time to live in text. name is the flag or argument.
func (f *flags) ttl(name, text string) time.Duration {
	ttl, err := ttlOf(name, text)
	f.refuse(err)
	return ttl
}

// lifetime returns the option for --ttl.
func (f *flags) lifetime() []client.WriteOption {
	if !f.c.IsSet("ttl") {
		return nil
	}
	return []client.WriteOption{client.WithTTL(f.ttl("--ttl", f.c.String("ttl")))}
}

// clientFlags are the flags of every verb that talks to a cluster.
func clientFlags() []cli.Flag {
	return []cli.Flag{endpointsFlag(), certsFlag(), userFlag(), zoneFlag(), timeoutFlag(), outputFlag("text")}
}

func endpointsFlag() cli.Flag {
	return &cli.StringFlag{Name: "endpoints", Usage: "`HOST:PORT,…` of some nodes [$RINGRAFT_ENDPOINTS]", Value: defaultEndpoints, DefaultText: "127.0.0.1, ports 7401 to 7403"}
}

func userFlag() cli.Flag {
	return &cli.StringFlag{Name: "user", Usage: "`NAME` of the user, in a cluster that has users [$RINGRAFT_USER]. The secret comes from $RINGRAFT_SECRET"}
}

func certsFlag() cli.Flag {
	return &cli.StringFlag{Name: "certs", Usage: "`DIR` with the certificates for TLS, as cert user makes it [$RINGRAFT_CERTS]", DefaultText: "no TLS"}
}

// tls returns the configuration for --certs, nil for none.
func (f *flags) tls() *tls.Config {
	dir := f.c.String("certs")
	if dir == "" {
		return nil
	}
	cfg, err := client.LoadCerts(dir, nil)
	if err != nil {
		f.refuse(usagef("--certs: %w", err))
	}
	return cfg
}

func zoneFlag() cli.Flag {
	return &cli.StringFlag{Name: "zone", Usage: "`NAME` of the zone from which to read, if it has a replica [$RINGRAFT_ZONE]"}
}

func timeoutFlag() cli.Flag {
	return &cli.DurationFlag{Name: "timeout", Usage: "`TIME` limit for connecting, and for each request [$RINGRAFT_TIMEOUT]", Value: 5 * time.Second}
}

func outputFlag(format string) cli.Flag {
	return &cli.StringFlag{Name: "output", Aliases: []string{"o"}, Usage: "`FORMAT` of the output: text or json", Value: format}
}

func readFlag() cli.Flag {
	return &cli.StringFlag{
		Name:  "read",
		Usage: "`LEVEL`: fresh (the latest), available (fresh, or local during an outage), linearizable (the latest, without relying on clocks), bounded=2s (at most 2s old), session (at least what --session-token has seen) or local (possibly stale)",
		Value: client.Fresh.String(),
	}
}

func logKindFlag() cli.Flag {
	return &cli.StringFlag{Name: "log", Usage: "`KIND` of the log on disk: shared or bolt. It cannot change later", DefaultText: "shared for a new data directory"}
}

// logKind returns the kind that --log asks for, "" for none.
func (f *flags) logKind() storage.LogKind {
	if kind := storage.LogKind(f.c.String("log")); kind == "" || kind == storage.LogWAL { // old command lines have wal
		return kind
	}
	return storage.LogKind(f.choice("log"))
}

func keyFlag() cli.Flag {
	return &cli.BoolFlag{Name: "key-base64", Usage: "read the keys as standard base64, for keys that are not text"}
}

// withClientFlags returns own, then the flags of every client.
func withClientFlags(own ...cli.Flag) []cli.Flag { return append(own, clientFlags()...) }

// fillFromEnv sets the flags that the command line leaves out from RINGRAFT_*.
func (con *console) fillFromEnv(c *cli.Context) error {
	for _, f := range c.Command.Flags {
		name := f.Names()[0]
		value, ok := con.lookupEnv(envName(name))
		if !ok || !fromEnv(name, c.Command.Name) || c.IsSet(name) {
			continue
		}
		if err := c.Set(name, value); err != nil {
			return usagef("%s (flag --%s) is %q: %w", envName(name), name, value, err)
		}
	}
	return nil
}

// fromEnv reports whether the flag may come from the environment: all flags of a server, and those
// that name a cluster.
func fromEnv(flag, command string) bool {
	return flag != "help" && (command == serverName || flag == "endpoints" || flag == "certs" || flag == "user" || flag == "zone" || flag == "timeout")
}

func envName(flag string) string {
	return "RINGRAFT_" + strings.ToUpper(strings.ReplaceAll(flag, "-", "_"))
}

func (f *flags) asJSON() bool {
	format := f.c.String("output")
	if f.c.IsSet("output") && format != "text" && format != "json" {
		f.refuse(usagef("--output is %q; it must be text or json", format))
	}
	return format == "json"
}

func (f *flags) endpoints() []string {
	var list []string
	for e := range strings.SplitSeq(f.c.String("endpoints"), ",") {
		if e = strings.TrimSpace(e); e != "" {
			list = append(list, e)
		}
	}
	if len(list) == 0 {
		f.refuse(usagef("--endpoints is empty; it must be a list HOST:PORT,HOST:PORT,…"))
	}
	return list
}

// arguments returns the arguments. There must be from least to most.
func (f *flags) arguments(least, most int) []string {
	args, verb := f.c.Args().Slice(), f.c.Command
	switch {
	case most == 0 && len(args) > 0:
		f.refuse(usagef("%s takes flags only, got %q", verb.HelpName, args[0]))
	case len(args) < least || len(args) > most:
		f.refuse(usagef("%s takes %s, got %d arguments", verb.HelpName, verb.ArgsUsage, len(args)))
	}
	return args
}

// within returns an error that names the flag unless low ≤ value ≤ high.
func within[T int | time.Duration](flag string, value, low, high T) error {
	if value < low || value > high {
		return usagef("--%s is %v; it must lie between %v and %v", flag, value, low, high)
	}
	return nil
}

// choice returns the value of a flag as text, which must be one of its flagChoices.
func (f *flags) choice(name string) string {
	value, choices := f.c.String(name), flagChoices(name)
	if !slices.Contains(choices, value) {
		f.refuse(usagef("--%s is %q; it must be one of %s", name, value, strings.Join(choices, ", ")))
	}
	return value
}

// ttlOf parses a time to live. name is the flag or argument, for the error.
func ttlOf(name, text string) (time.Duration, error) {
	ttl, err := time.ParseDuration(text)
	switch {
	case err != nil:
		return 0, usagef("%s is %q; it must be a time between 1ms and %v, such as 30s or 1h30m", name, text, document.LongestTTL)
	case ttl < time.Millisecond || ttl > document.LongestTTL:
		return 0, usagef("%s is %v; it must lie between 1ms and %v", name, ttl, document.LongestTTL)
	case ttl%time.Millisecond != 0:
		return 0, usagef("%s is %v; it must be a whole number of milliseconds", name, ttl)
	}
	return ttl, nil
}

// integer parses an integer in the form that the cluster uses: without plus sign and leading zeros.
func (f *flags) integer(name, text string) int64 {
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil || strconv.FormatInt(n, 10) != text {
		f.refuse(usagef("%s is %q; it must be an integer between -2^63 and 2^63-1, such as 42 or -7", name, text))
	}
	return n
}
