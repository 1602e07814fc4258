package command

import (
	"github.com/ringraft/ringraft/access"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/transport/resp/internal/exec"
	"github.com/ringraft/ringraft/transport/resp/internal/wire"
)

func publishCommands() []Spec {
	return []Spec{
		{Name: "publish", Arity: 3, Flags: PubSub | Stale | Fast | MayReplicate, Permits: mayPublish, Run: runPublish(false), Summary: "Posts a message to a channel."},
		{Name: "spublish", Arity: 3, Flags: PubSub | Stale | Fast | MayReplicate, Permits: mayPublish, Run: runPublish(true), Summary: "Posts a message to a shard channel."},
	}
}

// MaxChannel is the maximum length of the name of a channel, and of a pattern, in bytes.
const MaxChannel = op.MaxKey

const ErrLongChannel = wire.Error("ERR a channel or pattern has 4096 bytes at most")

// CheckChannel refuses a name that is too long.
func CheckChannel(name []byte) error {
	if len(name) > MaxChannel {
		return ErrLongChannel
	}
	return nil
}

func mayPublish(u *access.User, args [][]byte) bool { return u.Publishes(args[0]) }

// runPublish counts the receivers now. The message leaves once the transaction has succeeded.
func runPublish(shard bool) func(*Tx, Request, *wire.Reply) error {
	return func(t *Tx, q Request, r *wire.Reply) error {
		if err := CheckChannel(q.Args[0]); err != nil {
			return err
		}
		m := exec.Message{Shard: shard, Channel: q.Args[0], Message: q.Args[1]}
		t.Publish(m)
		r.Integer(t.Receivers(m, t.client.Receivers))
		return nil
	}
}
