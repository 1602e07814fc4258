package jobs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"os/exec"
	"strconv"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/relay"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/outboxop"
)

func outboxCommand(con *console.Console) *cli.Command {
	return &cli.Command{
		Name:  "outbox",
		Usage: "emit events, and relay them to other systems",
		Description: `An event is emitted in the transaction that makes the change: both happen, or none. See ringraft txn --help.
Consumer groups get every event at least once, and those of one key
in order.

Examples:
  ringraft outbox emit orders order:7 '{"paid":true}'
  ringraft outbox relay orders --to https://example.com/hooks
  ringraft outbox status orders`,
		Subcommands: []*cli.Command{
			{
				Name: "emit", Usage: "put an event about a key into an outbox", ArgsUsage: "OUTBOX KEY EVENT",
				Description: `Prints the id of the event. To write the key in the same step, use ringraft txn.
JSON: {"id"}

Examples:
  ringraft outbox emit orders order:7 '{"paid":true}' --keep 24h`,
				Flags:  console.WithClientFlags(&cli.DurationFlag{Name: "keep", Usage: "`TIME` after which the event expires, even if it is unread", DefaultText: "it waits for all consumer groups"}),
				Action: con.Action(3, 3, emitEvent),
			},
			{
				Name: "read", Usage: "print an outbox's events", ArgsUsage: "OUTBOX",
				Description: `Prints a line of JSON for each event, including handled ones:
{"id","outbox","key","value","time"}

Examples:
  ringraft outbox read orders`,
				Flags: console.ClientFlags(), Action: con.ConnectedAction(1, 1, readOutbox),
			},
			{
				Name: "status", Usage: "print the backlog of each consumer group", ArgsUsage: "OUTBOX",
				Description: `JSON: {"outbox","events","oldest_ms","groups":[{"group","events","oldest_ms"}]}

Examples:
  ringraft outbox status orders`,
				Flags: console.ClientFlags(), Action: con.ConnectedAction(1, 1, showOutbox),
			},
			relayCommand(con),
			{
				Name: "trim", Usage: "remove the events that all consumer groups have handled", ArgsUsage: "OUTBOX",
				Description: `The cluster does so by itself after 7 days, and earlier if it needs the memory. Prints the number of
removed events.
JSON: {"removed"}

Examples:
  ringraft outbox trim orders --older-than 1h`,
				Flags:  console.WithClientFlags(&cli.DurationFlag{Name: "older-than", Usage: "keep the events of the last `TIME`"}),
				Action: con.Action(1, 1, trimOutbox),
			},
			{
				Name: "forget", Usage: "stop keeping events for a consumer group", ArgsUsage: "OUTBOX GROUP",
				Description: `Stop its consumers first: if one comes back, it begins again with the oldest event.
Exit code 3: there is no such group.

Examples:
  ringraft outbox forget orders mail`,
				Flags: console.ClientFlags(), Action: con.ConnectedAction(2, 2, forgetGroup),
			},
			{
				Name: "drop", Usage: "remove an outbox with all its events and consumer groups", ArgsUsage: "OUTBOX",
				Description: `Exit code 3: there is no such outbox.

Examples:
  ringraft outbox drop orders`,
				Flags: console.ClientFlags(), Action: con.ConnectedAction(1, 1, dropOutbox),
			},
		},
	}
}

func relayCommand(con *console.Console) *cli.Command {
	return &cli.Command{
		Name: "relay", Usage: "relay events to another system", ArgsUsage: "OUTBOX [-- COMMAND…]",
		Description: `Runs until it is interrupted. Any number of relays of one group share the work, so each target
needs its own --group. A rejected event is retried, with a backoff of up to a minute.
Its id stays the same.
An event that the target can never accept, for example because it is too large, is copied to the
outbox of --aside. Its id and the reason go to the outbox with that name plus ".reasons".

  --to https://…            posts the event. A 2xx response means that it has arrived. With
                            RINGRAFT_WEBHOOK_SECRET, as "whsec_" and base64, requests are signed
                            as standardwebhooks.com says.
  --to nats://HOST/SUBJECT  publishes to a subject that a JetStream stream stores.
  --to kafka://HOST/TOPIC   produces a record to a Kafka topic, with the event's key.
  -- COMMAND…               runs COMMAND with the event as a line of JSON on its standard input.
                            Exit code 0 means that it was handled.
  --stream -- COMMAND…      runs COMMAND once. It gets each event as a line, and prints the id of
                            each that it has handled.

Other users of a machine can see command lines. So put a URL with a secret into RINGRAFT_TO, and
the password of --to-user into RINGRAFT_TO_PASSWORD.

Examples:
  ringraft outbox relay orders --to https://example.com/hooks
  ringraft outbox relay orders --group mail -- ./send-mail.sh
  ringraft outbox relay orders --group audit --to kafka://broker:9092/orders`,
		Flags: console.WithClientFlags(
			&cli.StringFlag{Name: "to", Usage: "`URL` of a webhook, a NATS subject, or a Kafka topic [$RINGRAFT_TO]"},
			&cli.DurationFlag{Name: "to-timeout", Usage: "`TIME` limit for delivering an event", DefaultText: "15s, but none for a COMMAND"},
			&cli.BoolFlag{Name: "to-tls", Usage: "connect to NATS or Kafka with TLS; --to-ca and --to-cert imply it"},
			&cli.StringFlag{Name: "to-ca", Usage: "`FILE` with the CAs of the target, in PEM", DefaultText: "the system's CAs"},
			&cli.StringFlag{Name: "to-cert", Usage: "`FILE` with a client certificate for the target, in PEM"},
			&cli.StringFlag{Name: "to-key", Usage: "`FILE` with the key of --to-cert", DefaultText: "the same file"},
			&cli.StringFlag{Name: "to-user", Usage: "`NAME` to log in to the target with; the password is $RINGRAFT_TO_PASSWORD"},
			&cli.StringFlag{Name: "to-sasl", Usage: "`MECHANISM` of a login to Kafka: PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512"},
			&cli.StringFlag{Name: "aside", Usage: "`OUTBOX` for events that cannot be delivered", DefaultText: "OUTBOX.GROUP.aside"},
			&cli.IntFlag{Name: "attempts", Usage: "`NUMBER` of failures after which any event is set aside", DefaultText: "no limit"},
			&cli.StringFlag{Name: "group", Usage: "`NAME` of the consumer group", Value: "relay"},
			&cli.BoolFlag{Name: "stream", Usage: "keep COMMAND running"},
			&cli.BoolFlag{Name: "until-empty", Usage: "exit when all events are handled"},
			&cli.IntFlag{Name: "workers", Usage: "`NUMBER` of events that are relayed at the same time", Value: 16},
			&cli.DurationFlag{Name: "lease", Usage: "`TIME` after which others get the events if this process dies", Value: 30 * time.Second},
		),
		Action: con.Action(1, console.AnyNumber, relayOutbox),
	}
}

func emitEvent(ctx context.Context, cmd *console.Invocation, args []string) error {
	var opts []client.WriteOption
	if cmd.CLI.IsSet("keep") {
		opts = append(opts, client.WithTTL(cmd.Duration("keep", time.Millisecond, outboxop.MaxKeep*time.Millisecond)))
	}
	if err := cmd.Connect(); err != nil {
		return err
	}
	id, err := cmd.Client.OutboxAt(args[0]).Emit(ctx, args[1], []byte(args[2]), opts...)
	if err != nil {
		return fmt.Errorf("emitting an event about %s: %w", console.Quoted(args[1]), err)
	}
	return PrintEventID(cmd, id)
}

// PrintEventID prints the result of "outbox emit".
func PrintEventID(cmd *console.Invocation, id string) error {
	return cmd.Show(map[string]string{"id": id}, id)
}

func readOutbox(ctx context.Context, cmd *console.Invocation, args []string) error {
	for e, err := range cmd.Client.OutboxAt(args[0]).Events(ctx) {
		if err == nil {
			_, err = cmd.Stdout.Write(relay.Line(args[0], e))
		}
		if err != nil {
			return fmt.Errorf("reading the outbox %s: %w", console.Quoted(args[0]), err)
		}
	}
	return nil
}

func trimOutbox(ctx context.Context, cmd *console.Invocation, args []string) error {
	age := cmd.Duration("older-than", 0, math.MaxInt64)
	if err := cmd.Connect(); err != nil {
		return err
	}
	removed, err := cmd.Client.OutboxAt(args[0]).Trim(ctx, client.TrimOptions{OlderThan: age})
	if err != nil {
		return fmt.Errorf("trimming the outbox %s: %w", console.Quoted(args[0]), err)
	}
	return cmd.Show(map[string]int64{"removed": removed}, strconv.FormatInt(removed, 10))
}

func forgetGroup(ctx context.Context, cmd *console.Invocation, args []string) error {
	existed, err := cmd.Client.OutboxAt(args[0]).Forget(ctx, args[1])
	return wasThere(existed, err, "forgetting the group "+console.Quoted(args[1]))
}

func dropOutbox(ctx context.Context, cmd *console.Invocation, args []string) error {
	existed, err := cmd.Client.OutboxAt(args[0]).Drop(ctx)
	return wasThere(existed, err, "dropping the outbox "+console.Quoted(args[0]))
}

type outboxDocument struct {
	Outbox string        `json:"outbox"`
	Events int64         `json:"events"`
	Oldest int64         `json:"oldest_ms"`
	Groups []lagDocument `json:"groups"`
}

type lagDocument struct {
	Group  string `json:"group"`
	Events int64  `json:"events"`
	Oldest int64  `json:"oldest_ms"`
}

func showOutbox(ctx context.Context, cmd *console.Invocation, args []string) error {
	s, err := cmd.Client.OutboxAt(args[0]).Status(ctx)
	if err != nil {
		return fmt.Errorf("fetching the outbox %s: %w", console.Quoted(args[0]), err)
	}
	doc := outboxDocument{Outbox: args[0], Events: s.Events, Oldest: s.Oldest.Milliseconds(), Groups: []lagDocument{}}
	t := console.NewTable(cmd.Stdout)
	fmt.Fprintf(t, "GROUP\tEVENTS LEFT\tOLDEST\n")
	for _, g := range s.Groups {
		doc.Groups = append(doc.Groups, lagDocument{g.Group, g.Events, g.Oldest.Milliseconds()})
		fmt.Fprintf(t, "%s\t%d\t%v\n", console.Escape(g.Group), g.Events, g.Oldest)
	}
	if cmd.JSON {
		return cmd.PrintJSON(doc)
	}
	if err := cmd.Print(fmt.Sprintf("%d events, the oldest from %v ago", s.Events, s.Oldest)); err != nil {
		return err
	}
	return t.Flush()
}

func relayOutbox(ctx context.Context, cmd *console.Invocation, args []string) error {
	outbox, group, run := args[0], cmd.CLI.String("group"), args[1:]
	opts := []client.ConsumeOption{
		client.ConsumeLease(cmd.Duration("lease", op.MinLease*time.Millisecond, op.MaxLease*time.Millisecond)),
		client.OnTrouble(cmd.Warn),
		client.ConsumeWorkers(cmd.Int("workers", 1, mostWorkers)),
	}
	if cmd.CLI.Bool("until-empty") {
		opts = append(opts, client.UntilEmpty())
	}
	aside := aside(cmd, outbox, group)
	target, err := target(cmd, outbox, run)
	if err != nil {
		return err
	}
	if err := cmd.Connect(); err != nil {
		return errors.Join(err, target.Close())
	}
	if !cmd.CLI.IsSet("group") {
		release, err := claimDefaultGroup(ctx, cmd, outbox, run)
		if err != nil {
			return errors.Join(err, target.Close())
		}
		defer release()
	}
	aside.Client = cmd.Client
	err = cmd.Client.OutboxAt(outbox).Consume(ctx, group, aside.Handler(target), opts...)
	if errors.Is(err, context.Canceled) && ctx.Err() != nil {
		err = nil // an interrupt is how it ends
	}
	return console.Wrapf(errors.Join(err, target.Close()), "relaying the outbox %s", console.Quoted(outbox))
}

// mostWorkers is how many events a relay has under way, at most.
const mostWorkers = 1000

// aside returns what the command line says of events that cannot be delivered.
func aside(cmd *console.Invocation, outbox, group string) relay.Aside {
	const longest = outboxop.MaxOutboxName - len(relay.ReasonsSuffix)
	name := outbox + "." + group
	name = cmp.Or(cmd.CLI.String("aside"), name[:min(len(name), longest-len(".aside"))]+".aside")
	if len(name) > longest || name == outbox || name+relay.ReasonsSuffix == outbox {
		cmd.Reject(console.Usagef("--aside must name another outbox, in up to %d bytes", longest))
	}
	return relay.Aside{Outbox: name, Attempts: uint64(cmd.Int("attempts", 0, math.MaxInt32)), Report: cmd.Warn}
}

// target returns what the command line says is to get the events.
func target(cmd *console.Invocation, outbox string, run []string) (relay.Target, error) {
	to, timeout := targetURL(cmd, run), cmd.Duration("to-timeout", 0, 24*time.Hour)
	switch {
	case (to == "") == (len(run) == 0):
		return nil, console.Usagef("give exactly one target: --to URL, or -- COMMAND")
	case cmd.CLI.Bool("stream") && len(run) == 0:
		return nil, console.Usagef("--stream is for a COMMAND")
	case len(run) > 0:
		return localTarget(cmd, relay.Local{Args: run, Outbox: outbox, Timeout: timeout, Output: cmd.Stderr, End: endTree, Slow: cmd.Warn})
	}
	target, err := remoteTarget(cmd, relay.Remote{URL: to, Outbox: outbox, Timeout: timeout})
	if err != nil {
		return nil, console.Usagef("--to: %w", err)
	}
	return target, nil
}

func targetURL(cmd *console.Invocation, run []string) string {
	to := cmd.CLI.String("to")
	if to == "" && len(run) == 0 {
		to, _ = cmd.LookupEnv("RINGRAFT_TO")
	}
	return to
}

// claimDefaultGroup refuses to share the default group with a relay of another target. Other errors must not stop the delivery.
func claimDefaultGroup(ctx context.Context, cmd *console.Invocation, outbox string, run []string) (release func(), err error) {
	lease := cmd.CLI.Duration("lease")
	lock, err := relay.ClaimTarget(ctx, cmd.Client, outbox, targetURL(cmd, run), run, lease)
	if errors.Is(err, relay.ErrOtherTarget) {
		return nil, console.Usagef("%w: give this one its own --group, or --group relay to share the events", err)
	}
	if err != nil {
		cmd.Warn(fmt.Errorf("the targets of other relays are not checked: %w", err))
		return func() {}, nil
	}
	return func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
		defer cancel()
		_ = lock.Unlock(ctx) // else its lease ends
	}, nil
}

func localTarget(cmd *console.Invocation, l relay.Local) (relay.Target, error) {
	for _, flag := range []string{"to-tls", "to-ca", "to-cert", "to-key", "to-user", "to-sasl"} {
		if cmd.CLI.IsSet(flag) {
			return nil, console.Usagef("--%s is for a URL, not for a COMMAND", flag)
		}
	}
	if _, err := exec.LookPath(l.Args[0]); err != nil {
		return nil, console.Usagef("running the command: %w", err)
	}
	if cmd.CLI.Bool("stream") {
		return relay.NewStream(l), nil
	}
	return relay.NewCommand(l), nil
}

func remoteTarget(cmd *console.Invocation, r relay.Remote) (target relay.Target, err error) {
	ca, cert, key := cmd.CLI.String("to-ca"), cmd.CLI.String("to-cert"), cmd.CLI.String("to-key")
	r.User, r.Mechanism = cmd.CLI.String("to-user"), cmd.CLI.String("to-sasl")
	r.Password, _ = cmd.LookupEnv("RINGRAFT_TO_PASSWORD")
	r.Secret, _ = cmd.LookupEnv("RINGRAFT_WEBHOOK_SECRET")
	toKafka := strings.HasPrefix(r.URL, "kafka:")
	switch {
	case key != "" && cert == "":
		return nil, errors.New("--to-key needs --to-cert")
	case r.User != "" && r.Password == "":
		return nil, errors.New("--to-user needs a password in RINGRAFT_TO_PASSWORD")
	case r.Mechanism != "" && (!toKafka || r.User == ""):
		return nil, errors.New("--to-sasl is for Kafka, and needs --to-user")
	case cmd.CLI.Bool("to-tls") || ca != "" || cert != "":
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
