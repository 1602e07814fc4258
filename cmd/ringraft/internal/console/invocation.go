package console

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strings"
	"time"

	"github.com/google/renameio/v2"
	"github.com/urfave/cli/v2"

	"github.com/ringraft/ringraft/client"
)

const (
	// shortestSession is how long the cluster remembers the writes of a command at least. During
	// this time an unknown outcome can be resolved.
	shortestSession = 5 * time.Minute
	// sessionEndWait is how long a finished command waits for its sessions to end.
	sessionEndWait = 250 * time.Millisecond
)

// Invocation is one run of a command: its console, its flags, and its connection to the cluster.
type Invocation struct {
	*Console
	Flags
	JSON   bool
	Client *client.Client // nil until Connect
}

// Handler is what a command does with its arguments.
type Handler func(ctx context.Context, cmd *Invocation, args []string) error

// Action returns the function that runs do. It first checks the number of arguments and -o. do reads the
// rest of the command line, and then connects.
func (con *Console) Action(least, most int, do Handler) cli.ActionFunc {
	return func(c *cli.Context) error {
		cmd := &Invocation{Console: con, Flags: Flags{CLI: c}}
		args := cmd.arguments(least, most)
		if cmd.JSON = cmd.asJSON(); cmd.UsageErr != nil {
			return cmd.UsageErr
		}
		defer cmd.close()
		ctx, stale := client.TrackStale(c.Context)
		err := do(ctx, cmd, args)
		if stale() {
			con.Note("ringraft: the answer may be out of date: no majority has confirmed it")
		}
		return errors.Join(withFlagName(c.Command, err), cmd.saveToken())
	}
}

// ConnectedAction is Action for a command that has nothing more to validate. It connects before it calls do.
func (con *Console) ConnectedAction(least, most int, do Handler) cli.ActionFunc {
	return con.Action(least, most, func(ctx context.Context, cmd *Invocation, args []string) error {
		if err := cmd.Connect(); err != nil {
			return err
		}
		return do(ctx, cmd, args)
	})
}

// Connect connects the client with the cluster that the flags name. If the command line
// is invalid, Connect returns the usage error instead.
func (cmd *Invocation) Connect() (err error) {
	list, timeout, token, level := cmd.Endpoints(), cmd.Duration("timeout", MinTimeout, MaxTimeout), cmd.token(), cmd.Level()
	tls := cmd.TLS()
	if cmd.UsageErr != nil {
		return cmd.UsageErr
	}
	secret, _ := cmd.LookupEnv("RINGRAFT_SECRET")
	ctx, cancel := context.WithTimeout(cmd.CLI.Context, timeout)
	defer cancel()
	cmd.Client, err = client.New(ctx, client.Config{
		Endpoints: list, TLS: tls, User: cmd.CLI.String("user"), Secret: secret, Zone: cmd.CLI.String("zone"), Read: level, SessionToken: token,
		RequestTimeout: timeout, DialTimeout: timeout / 2, SessionTTL: max(2*timeout, shortestSession),
		ConnsPerNode: cmd.CLI.Int("connections"), // 0 for commands without that flag
	})
	return err
}

// close ends the sessions of the client, except those with unknown outcomes. Sessions that cannot
// be ended now expire by themselves.
func (cmd *Invocation) close() {
	if cmd.Client == nil {
		return
	}
	ctx, cancel := context.WithTimeout(cmd.CLI.Context, sessionEndWait)
	defer cancel()
	_ = cmd.Client.EndSessions(ctx)
	_ = cmd.Client.Close() // it reports nothing that the command's own error does not
}

// Show prints doc in JSON, or the lines of text.
func (cmd *Invocation) Show(doc any, text ...any) error {
	if cmd.JSON {
		return cmd.PrintJSON(doc)
	}
	for _, line := range text {
		if err := cmd.Print(line); err != nil {
			return err
		}
	}
	return nil
}

// Keys is Key for several arguments.
func (f *Flags) Keys(args []string) []string {
	keys := make([]string, len(args))
	for i, text := range args {
		keys[i] = f.Key(text)
	}
	return keys
}

// Key returns the key that an argument names. It decodes it if --key-base64 is set.
func (f *Flags) Key(text string) string {
	if !f.CLI.Bool("key-base64") {
		return text
	}
	key, err := base64.StdEncoding.DecodeString(text)
	if err != nil {
		f.Reject(Usagef("KEY is %q, which is not standard base64: %w", text, err))
	}
	return string(key)
}

// Level returns the level that --read names. It is the default for commands without that flag.
func (f *Flags) Level() client.Level {
	if f.CLI.String("read") == "" && !f.CLI.IsSet("read") {
		return client.Fresh
	}
	level, err := client.ParseLevel(f.CLI.String("read"))
	switch {
	case err != nil:
		f.Reject(Usagef("--%w", err))
	case level == client.Session && f.CLI.String("session-token") == "" && flagIndex(f.CLI.Command.Flags, "session-token") >= 0:
		f.Reject(Usagef("--read session needs --session-token"))
	}
	return level
}

// maxTokenFile bounds a file with a session token, in bytes.
const maxTokenFile = 1 << 20

// TokenFlag returns --session-token. [Invocation.Connect] reads the token, and the end of the command saves it.
func TokenFlag() cli.Flag {
	return &cli.StringFlag{
		Name:  "session-token",
		Usage: "`FILE` with the token for --read session, or the token itself. The command creates and updates the file",
	}
}

// token returns the session token from --session-token, "" for none.
func (f *Flags) token() string {
	given := f.CLI.String("session-token")
	if given == "" || strings.HasPrefix(given, client.TokenPrefix) {
		return given
	}
	text, err := ReadFile(given, maxTokenFile)
	token := strings.TrimSpace(string(text))
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return ""
	case err != nil:
		f.Reject(fmt.Errorf("--session-token: %w", err))
	case !strings.HasPrefix(token, client.TokenPrefix):
		f.Reject(Usagef("--session-token: %s holds no session token", given))
	}
	return token
}

// saveToken updates the file that --session-token names.
func (cmd *Invocation) saveToken() error {
	path := cmd.CLI.String("session-token")
	if cmd.Client == nil || path == "" || strings.HasPrefix(path, client.TokenPrefix) {
		return nil
	}
	return Wrapf(renameio.WriteFile(path, []byte(cmd.Client.SessionToken()+"\n"), 0o600, renameio.WithTempDir(filepath.Dir(path))), "--session-token")
}

// AnyNumber is the limit on arguments for a command that takes any number of them.
const AnyNumber = 1 << 20
