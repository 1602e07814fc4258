package command

import (
	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/server/resp/internal/exec"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
)

func publishCommands() []Spec {
	return []Spec{
		{Name: "publish", Arity: 3, Summary: "Sends a message to the subscribers of a channel.",
			Flags: PubSub | Stale | Fast | MayReplicate, Run: runPublish(false), Permits: mayPublish},
		{Name: "spublish", Arity: 3, Summary: "Sends a message to the subscribers of a shard channel.",
			Flags: PubSub | Stale | Fast | MayReplicate, ShardChannels: OneKey, KeyFlags: "not_key", Run: runPublish(true), Permits: mayPublish},
	}
}

// MaxChannel is the maximum length of the name of a channel, and of a pattern, in bytes.
const MaxChannel = op.MaxKey

const ErrLongChannel = wire.Error("ERR a channel or pattern has 4096 bytes at most")

// maxMessage is the maximum length of a message, in bytes.
const maxMessage = 64 << 20

const errLongMessage = wire.LimitError("ERR the message is too long: the limit is 64 MiB")

// CheckPublish refuses a channel or a message that is too long.
func CheckPublish(args [][]byte) error {
	switch {
	case len(args[0]) > MaxChannel:
		return ErrLongChannel
	case len(args[1]) > maxMessage:
		return errLongMessage
	}
	return nil
}

func mayPublish(u *access.User, args [][]byte) bool { return u.Publishes(args[0]) }

// runPublish counts the receivers now. The message leaves once the transaction has succeeded.
func runPublish(shard bool) func(*Tx, Request, *wire.Reply) error {
	return func(t *Tx, q Request, r *wire.Reply) error {
		if err := CheckPublish(q.Args); err != nil {
			return err
		}
		m := exec.Message{Shard: shard, Channel: q.Args[0], Message: q.Args[1]}
		t.Messages().Publish(m)
		r.Integer(t.Messages().Receivers(t.Context(), m, t.client.Receivers))
		return nil
	}
}
