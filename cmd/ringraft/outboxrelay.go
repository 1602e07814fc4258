package main

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/internal/relay"
	"github.com/ringraft/ringraft/op"
)

func relayOutbox(ctx context.Context, cmd *command, args []string) error {
	outbox, run := args[0], args[1:]
	opts := []client.ConsumeOption{
		client.ConsumeLease(cmd.time("lease", op.MinLease*time.Millisecond, op.MaxLease*time.Millisecond)),
		client.OnTrouble(func(err error) { cmd.note("ringraft: %v", err) }),
		client.ConsumeWorkers(cmd.number("workers", 1, mostWorkers)),
	}
	if cmd.c.Bool("until-empty") {
		opts = append(opts, client.UntilEmpty())
	}
	target, err := cmd.target(outbox, run)
	cmd.refuse(err)
	if err := cmd.connect(); err != nil {
		return err
	}
	err = cmd.client.OutboxAt(outbox).Consume(ctx, cmd.c.String("group"), target.Send, opts...)
	if errors.Is(err, context.Canceled) && ctx.Err() != nil {
		err = nil // an interrupt is how it ends
	}
	return wrapf(errors.Join(err, target.Close()), "relaying the outbox %s", quoted(outbox))
}

// mostWorkers is how many events a relay has under way, at most.
const mostWorkers = 1000

// target returns what the command line says is to get the events.
func (cmd *command) target(outbox string, run []string) (target relay.Target, err error) {
	to := cmd.c.String("to")
	secret, _ := cmd.lookupEnv("RINGRAFT_WEBHOOK_SECRET")
	switch {
	case (to == "") == (len(run) == 0):
		return nil, usagef("the events need one place to go: --to URL, or -- COMMAND")
	case cmd.c.Bool("stream") && len(run) == 0:
		return nil, usagef("--stream is for a COMMAND")
	case cmd.c.Bool("stream"):
		return relay.NewStream(outbox, run, cmd.err), nil
	case len(run) > 0:
		return relay.NewCommand(outbox, run, cmd.err), nil
	case strings.HasPrefix(to, "nats:"), strings.HasPrefix(to, "tls:"):
		target, err = relay.NewNATS(to, outbox)
	case strings.HasPrefix(to, "kafka:"):
		target, err = relay.NewKafka(to)
	default:
		target, err = relay.NewWebhook(to, outbox, secret)
	}
	if err != nil {
		return nil, usagef("--to: %w", err)
	}
	return target, nil
}
