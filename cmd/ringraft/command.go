package main

import (
	"context"
	"encoding/base64"
	"errors"
	"time"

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

type command struct {
	*console
	flags
	inJSON bool
	client *client.Client // nil until connect
}

// action is what a verb does with its arguments.
type action func(ctx context.Context, cmd *command, args []string) error

// command returns the function that runs do. It first checks the number of arguments and -o. do reads the
// rest of the command line, and then connects.
func (con *console) command(least, most int, do action) cli.ActionFunc {
	return func(c *cli.Context) error {
		cmd := &command{console: con, flags: flags{c: c}}
		args := cmd.arguments(least, most)
		if cmd.inJSON = cmd.asJSON(); cmd.mistake != nil {
			return cmd.mistake
		}
		defer cmd.close()
		ctx, stale := client.TrackStale(c.Context)
		err := do(ctx, cmd, args)
		if stale() {
			con.note("ringraft: the answer may be out of date: no majority has confirmed it")
		}
		return errors.Join(withFlagName(c.Command, err), cmd.keepToken())
	}
}

// connected is command for a verb whose command line needs no more checks: it is connected first.
func (con *console) connected(least, most int, do action) cli.ActionFunc {
	return con.command(least, most, func(ctx context.Context, cmd *command, args []string) error {
		if err := cmd.connect(); err != nil {
			return err
		}
		return do(ctx, cmd, args)
	})
}

// connect connects the client with the cluster that the flags name. If there is a mistake on the
// command line, connect returns that.
func (cmd *command) connect() (err error) {
	list, timeout, token, level := cmd.endpoints(), cmd.time("timeout", minTimeout, maxTimeout), cmd.token(), cmd.level()
	tls := cmd.tls()
	if cmd.mistake != nil {
		return cmd.mistake
	}
	secret, _ := cmd.lookupEnv("RINGRAFT_SECRET")
	ctx, cancel := context.WithTimeout(cmd.c.Context, timeout)
	defer cancel()
	cmd.client, err = client.New(ctx, client.Config{
		Endpoints: list, TLS: tls, User: cmd.c.String("user"), Secret: secret, Zone: cmd.c.String("zone"), Read: level, SessionToken: token,
		RequestTimeout: timeout, DialTimeout: timeout / 2, SessionTTL: max(2*timeout, shortestSession),
		ConnsPerNode: cmd.c.Int("connections"), // 0 for verbs without that flag
	})
	return err
}

// close ends the sessions of the client, except those with unknown outcomes. Sessions that cannot
// be ended now expire by themselves.
func (cmd *command) close() {
	if cmd.client == nil {
		return
	}
	ctx, cancel := context.WithTimeout(cmd.c.Context, sessionEndWait)
	defer cancel()
	_ = cmd.client.EndSessions(ctx)
	_ = cmd.client.Close() // it reports nothing that the verb's own error does not
}

// show prints doc in JSON, or the lines of text.
func (cmd *command) show(doc any, text ...any) error {
	if cmd.inJSON {
		return cmd.printJSON(doc)
	}
	for _, line := range text {
		if err := cmd.print(line); err != nil {
			return err
		}
	}
	return nil
}

func (f *flags) keys(args []string) []string {
	keys := make([]string, len(args))
	for i, text := range args {
		keys[i] = f.key(text)
	}
	return keys
}

func (f *flags) key(text string) string {
	if !f.c.Bool("key-base64") {
		return text
	}
	key, err := base64.StdEncoding.DecodeString(text)
	if err != nil {
		f.refuse(usagef("KEY is %q, which is not standard base64: %w", text, err))
	}
	return string(key)
}

// level returns the level that --read names. It is the default for verbs without that flag.
func (f *flags) level() client.Level {
	if f.c.String("read") == "" && !f.c.IsSet("read") {
		return client.Fresh
	}
	level, err := client.ParseLevel(f.c.String("read"))
	switch {
	case err != nil:
		f.refuse(usagef("--%w", err))
	case level == client.Session && f.c.String("session-token") == "" && flagIndex(f.c.Command.Flags, "session-token") >= 0:
		f.refuse(usagef("--read session needs --session-token"))
	}
	return level
}
