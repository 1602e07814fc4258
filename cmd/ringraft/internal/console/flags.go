package console

import (
	"crypto/tls"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/recordfile"
	"github.com/ringraft/ringraft/placement"
)

const (
	DefaultEndpoints = "127.0.0.1:7401,127.0.0.1:7402,127.0.0.1:7403"

	MinTimeout = time.Millisecond
	MaxTimeout = time.Hour
)

// Flags reads the flags of one command. It keeps the first usage error, so a command reads
// all that it needs, and checks UsageErr once, before it does anything.
type Flags struct {
	CLI      *cli.Context
	UsageErr error
}

// Reject records err as the usage error, unless there is one already.
func (f *Flags) Reject(err error) {
	if f.UsageErr == nil {
		f.UsageErr = err
	}
}

// Check rejects err, unless it is nil. what names the flag or argument that has caused it.
func (f *Flags) Check(what string, err error) {
	if err != nil {
		f.Reject(Usagef("%s: %w", what, err))
	}
}

// Int returns the value of a flag, which must lie between low and high.
func (f *Flags) Int(name string, low, high int) int {
	n := f.CLI.Int(name)
	f.Reject(Within(name, n, low, high))
	return n
}

// Duration is Int for a duration.
func (f *Flags) Duration(name string, low, high time.Duration) time.Duration {
	d := f.CLI.Duration(name)
	f.Reject(Within(name, d, low, high))
	return d
}

// TTL returns the time to live in text. name is the flag or argument.
func (f *Flags) TTL(name, text string) time.Duration {
	ttl, err := recordfile.ParseTTL(name, text)
	if err != nil {
		f.Reject(Usagef("%w", err))
	}
	return ttl
}

// ClientFlags are the flags of every command that talks to a cluster.
func ClientFlags() []cli.Flag {
	return []cli.Flag{EndpointsFlag(), CertsFlag(), UserFlag(), ZoneFlag(), TimeoutFlag(), OutputFlag("text")}
}

// EndpointsFlag returns --endpoints, for [Flags.Endpoints].
func EndpointsFlag() cli.Flag {
	return &cli.StringFlag{Name: "endpoints", Usage: "`HOST:PORT,…` of one or more nodes [$RINGRAFT_ENDPOINTS]", Value: DefaultEndpoints, DefaultText: "127.0.0.1, ports 7401 to 7403"}
}

// UserFlag returns --user, for [Invocation.Connect].
func UserFlag() cli.Flag {
	return &cli.StringFlag{Name: "user", Usage: "`NAME` of the user, in a cluster that has users [$RINGRAFT_USER]. The secret comes from $RINGRAFT_SECRET"}
}

// CertsFlag returns --certs, for [Flags.TLS].
func CertsFlag() cli.Flag {
	return &cli.StringFlag{Name: "certs", Usage: "`DIR` with TLS certificates, as created by cert user [$RINGRAFT_CERTS]", DefaultText: "no TLS"}
}

// TLS returns the configuration for --certs, nil for none.
func (f *Flags) TLS() *tls.Config {
	dir := f.CLI.String("certs")
	if dir == "" {
		return nil
	}
	cfg, err := client.LoadCerts(dir, nil)
	f.Check("--certs", err)
	return cfg
}

// ZoneFlag returns --zone, for [Invocation.Connect].
func ZoneFlag() cli.Flag {
	return &cli.StringFlag{Name: "zone", Usage: "`NAME` of the zone from which to read, if it has a replica [$RINGRAFT_ZONE]"}
}

// TimeoutFlag returns --timeout, for [Invocation.Connect].
func TimeoutFlag() cli.Flag {
	return &cli.DurationFlag{Name: "timeout", Usage: "`TIME` limit for connecting, and for each request [$RINGRAFT_TIMEOUT]", Value: 5 * time.Second}
}

// OutputFlag returns --output, with format as its default.
func OutputFlag(format string) cli.Flag {
	return &cli.StringFlag{Name: "output", Aliases: []string{"o"}, Usage: "`FORMAT` of the output: text or json", Value: format}
}

// ReadFlag returns --read, for [Flags.Level].
func ReadFlag() cli.Flag {
	return &cli.StringFlag{
		Name:  "read",
		Usage: "`LEVEL`: fresh (the latest), available (fresh, or local during an outage), linearizable (the latest, without relying on clocks), bounded=2s (at most 2s old), session (at least what --session-token has seen) or local (possibly stale)",
		Value: client.Fresh.String(),
	}
}

// KeyFlag returns --key-base64, for [Flags.Key].
func KeyFlag() cli.Flag {
	return &cli.BoolFlag{Name: "key-base64", Usage: "read the keys as standard base64, for keys that are not text"}
}

// WithClientFlags returns own, then the flags of every client.
func WithClientFlags(own ...cli.Flag) []cli.Flag { return append(own, ClientFlags()...) }

// FillFromEnv sets the flags that the command line leaves out from RINGRAFT_*.
func (con *Console) FillFromEnv(c *cli.Context) error {
	for _, f := range c.Command.Flags {
		name := f.Names()[0]
		value, ok := con.LookupEnv(EnvName(name))
		if !ok || !FromEnv(name, c.Command.Name) || c.IsSet(name) || isLinkPort(EnvName(name), value) {
			continue
		}
		if err := c.Set(name, value); err != nil {
			return Usagef("%s (flag --%s) is %q: %w", EnvName(name), name, value, err)
		}
	}
	return nil
}

// FromEnv reports whether the flag may come from the environment: all flags of a server, and those
// that name a cluster.
func FromEnv(flag, command string) bool {
	switch flag {
	case "endpoints", "certs", "user", "zone", "timeout", "archive", "identity":
		return true
	}
	return flag != "help" && command == ServerCommand
}

// EnvName returns the environment variable of a flag.
func EnvName(flag string) string {
	return envPrefix + strings.ToUpper(strings.ReplaceAll(flag, "-", "_"))
}

func (f *Flags) asJSON() bool {
	format := f.CLI.String("output")
	if f.CLI.IsSet("output") && format != "text" && format != "json" {
		f.Reject(Usagef("--output is %q; it must be text or json", format))
	}
	return format == "json"
}

// Endpoints returns the addresses in --endpoints. There must be at least one.
func (f *Flags) Endpoints() []string {
	var list []string
	for e := range strings.SplitSeq(f.CLI.String("endpoints"), ",") {
		if e = strings.TrimSpace(e); e != "" {
			list = append(list, e)
		}
	}
	if len(list) == 0 {
		f.Reject(Usagef("--endpoints is empty; it must be a list HOST:PORT,HOST:PORT,…"))
	}
	return list
}

// arguments returns the arguments. There must be from least to most.
func (f *Flags) arguments(least, most int) []string {
	args, command := f.CLI.Args().Slice(), f.CLI.Command
	switch {
	case most == 0 && len(args) > 0:
		f.Reject(Usagef("%s takes flags only, got %q", command.HelpName, args[0]))
	case len(args) < least || len(args) > most:
		f.Reject(Usagef("%s takes %s, got %d arguments", command.HelpName, command.ArgsUsage, len(args)))
	}
	return args
}

// Within returns an error that names the flag unless low ≤ value ≤ high.
func Within[T int | time.Duration](flag string, value, low, high T) error {
	if value < low || value > high {
		return Usagef("--%s is %v; it must be between %v and %v", flag, value, low, high)
	}
	return nil
}

// Choice returns the value of a flag as text, which must be one of its FlagChoices.
func (f *Flags) Choice(name string) string {
	value, choices := f.CLI.String(name), FlagChoices(name)
	if !slices.Contains(choices, value) {
		f.Reject(Usagef("--%s is %q; it must be one of %s", name, value, strings.Join(choices, ", ")))
	}
	return value
}

// ParseInt parses an integer in the form that the cluster uses: without plus sign and leading zeros.
func (f *Flags) ParseInt(name, text string) int64 {
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil || strconv.FormatInt(n, 10) != text {
		f.Reject(Usagef("%s is %q; it must be an integer between -2^63 and 2^63-1, such as 42 or -7", name, text))
	}
	return n
}

// ServerCommand is the only command that takes all its flags from the environment too.
const ServerCommand = "server"

// Size returns the bytes that a flag gives, for example as 64MiB.
func (f *Flags) Size(name string) int64 {
	size, err := placement.ParseSize(f.CLI.String(name))
	f.Check("--"+name, err)
	return size
}

// SplitList splits text at commas. An empty text has no elements.
func SplitList(text string) []string {
	if text == "" {
		return nil
	}
	return strings.Split(text, ",")
}
