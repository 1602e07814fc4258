package main

import (
	"cmp"
	"context"
	"errors"
	"math"
	"os/exec"
	"strings"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/internal/relay"
	"github.com/ringraft/ringraft/op"
)

func relayOutbox(ctx context.Context, cmd *command, args []string) error {
	outbox, group, run := args[0], cmd.c.String("group"), args[1:]
	opts := []client.ConsumeOption{
		client.ConsumeLease(cmd.time("lease", op.MinLease*time.Millisecond, op.MaxLease*time.Millisecond)),
		client.OnTrouble(cmd.noteTrouble),
		client.ConsumeWorkers(cmd.number("workers", 1, mostWorkers)),
	}
	if cmd.c.Bool("until-empty") {
		opts = append(opts, client.UntilEmpty())
	}
	aside := cmd.aside(outbox, group)
	target, err := cmd.target(outbox, run)
	if err != nil {
		return err
	}
	if err := cmd.connect(); err != nil {
		return errors.Join(err, target.Close())
	}
	aside.Client = cmd.client
	err = cmd.client.OutboxAt(outbox).Consume(ctx, group, aside.Handler(target), opts...)
	if errors.Is(err, context.Canceled) && ctx.Err() != nil {
		err = nil // an interrupt is how it ends
	}
	return wrapf(errors.Join(err, target.Close()), "relaying the outbox %s", quoted(outbox))
}

// mostWorkers is how many events a relay has under way, at most.
const mostWorkers = 1000

func (cmd *command) noteTrouble(err error) { cmd.note("ringraft: %v", err) }

// aside returns what the command line says of events that cannot be delivered.
func (cmd *command) aside(outbox, group string) relay.Aside {
	const longest = op.MaxOutboxName - len(relay.ReasonsSuffix)
	name := outbox + "." + group
	name = cmp.Or(cmd.c.String("aside"), name[:min(len(name), longest-len(".aside"))]+".aside")
	if len(name) > longest || name == outbox || name+relay.ReasonsSuffix == outbox {
		cmd.refuse(usagef("--aside must name another outbox, in up to %d bytes", longest))
	}
	return relay.Aside{Outbox: name, Attempts: uint64(cmd.number("attempts", 0, math.MaxInt32)), Report: cmd.noteTrouble}
}

// target returns what the command line says is to get the events.
func (cmd *command) target(outbox string, run []string) (relay.Target, error) {
	to, timeout := cmd.c.String("to"), cmd.time("to-timeout", 0, 24*time.Hour)
	if to == "" && len(run) == 0 {
		to, _ = cmd.lookupEnv("RINGRAFT_TO")
	}
	switch {
	case (to == "") == (len(run) == 0):
		return nil, usagef("give exactly one target: --to URL, or -- COMMAND")
	case cmd.c.Bool("stream") && len(run) == 0:
		return nil, usagef("--stream is for a COMMAND")
	case len(run) > 0:
		return cmd.localTarget(relay.Local{Args: run, Outbox: outbox, Timeout: timeout, Output: cmd.err, End: endTree, Slow: cmd.noteTrouble})
	}
	target, err := cmd.remoteTarget(relay.Remote{URL: to, Outbox: outbox, Timeout: timeout})
	if err != nil {
		return nil, usagef("--to: %w", err)
	}
	return target, nil
}

func (cmd *command) localTarget(l relay.Local) (relay.Target, error) {
	for _, flag := range []string{"to-tls", "to-ca", "to-cert", "to-key", "to-user", "to-sasl"} {
		if cmd.c.IsSet(flag) {
			return nil, usagef("--%s is for a URL, not for a COMMAND", flag)
		}
	}
	if _, err := exec.LookPath(l.Args[0]); err != nil {
		return nil, usagef("running the command: %w", err)
	}
	if cmd.c.Bool("stream") {
		return relay.NewStream(l), nil
	}
	return relay.NewCommand(l), nil
}

func (cmd *command) remoteTarget(r relay.Remote) (target relay.Target, err error) {
	ca, cert, key := cmd.c.String("to-ca"), cmd.c.String("to-cert"), cmd.c.String("to-key")
	r.User, r.Mechanism = cmd.c.String("to-user"), cmd.c.String("to-sasl")
	r.Password, _ = cmd.lookupEnv("RINGRAFT_TO_PASSWORD")
	r.Secret, _ = cmd.lookupEnv("RINGRAFT_WEBHOOK_SECRET")
	toKafka := strings.HasPrefix(r.URL, "kafka:")
	switch {
	case key != "" && cert == "":
		return nil, errors.New("--to-key needs --to-cert")
	case r.User != "" && r.Password == "":
		return nil, errors.New("--to-user needs a password in RINGRAFT_TO_PASSWORD")
	case r.Mechanism != "" && (!toKafka || r.User == ""):
		return nil, errors.New("--to-sasl is for Kafka, and needs --to-user")
	case cmd.c.Bool("to-tls") || ca != "" || cert != "":
		if r.TLS, err = relay.LoadTLS(ca, cert, key); err != nil {
			return nil, err
		}
	}
	switch {
	case toKafka:
		return relay.NewKafka(r)
	case strings.HasPrefix(r.URL, "nats:"), strings.HasPrefix(r.URL, "tls:"):
		return relay.NewNATS(r)
	}
	return relay.NewWebhook(r)
}
