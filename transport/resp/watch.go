package resp

import (
	"context"
	"fmt"
	"math"
	"time"

	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/transport/resp/internal/command"
	"github.com/ringraft/ringraft/transport/resp/internal/exec"
	"github.com/ringraft/ringraft/transport/resp/internal/wire"
)

// WATCH notes the versions of keys, and EXEC compares them. Two rules keep it from missing a change:
//
//   - A key whose WATCH has failed counts as changed, until a later WATCH of it succeeds. Pipelines go on after an error.
//   - While keys are watched, reads show the latest state. An older value would be hidden behind the newer version.

const (
	// watchTime is how long an absent key can be watched. After that, EXEC treats the key as changed.
	watchTime = 10 * time.Minute
	// unknownVersion is the version of a key whose WATCH has failed. No record has it.
	unknownVersion = math.MaxInt64
)

func unwatch(c *conn, _ command.Request, r *wire.Reply) error {
	c.setMulti(multi{})
	r.OK()
	return nil
}

func watch(c *conn, q command.Request, r *wire.Reply) error {
	if c.multi.open {
		return wire.Error("ERR WATCH inside MULTI is not allowed")
	}
	m := c.multi.watching(q.Args)
	c.setMulti(m)
	ctx, cancel := c.limited()
	defer cancel()
	for _, key := range q.Args {
		if m.overfull {
			return wire.Error(fmt.Sprintf("ERR too many keys are watched: the limit is %d", maxWatched))
		}
		if m.watched[string(key)] != unknownVersion {
			continue
		}
		if err := c.watchKey(ctx, key, m.watched); err != nil {
			return wire.ErrorOf(err)
		}
	}
	r.OK()
	return nil
}

// watching returns the transaction with more watched keys, whose versions are not known yet.
func (m multi) watching(keys [][]byte) multi {
	if m.watched == nil {
		m.watched = map[string]uint64{}
	}
	for _, key := range keys {
		if _, known := m.watched[string(key)]; known {
			continue
		}
		if m.watches == maxWatched {
			m.overfull = true
			break
		}
		m.watched[string(key)] = unknownVersion
		m.watches++
		m.bytes += 2 * (len(key) + queuedCost)
	}
	return m
}

// noteRefused is called for a command that a limit of its user keeps from running.
func noteRefused(c *conn, q command.Request) {
	if q.Name == "watch" && !c.multi.open {
		q.Enter()
		c.setMulti(c.multi.watching(q.Args))
	}
}

// watchKey notes the version of the record at key. An absent key has no version. So watchKey writes an attached record for it, which is
// removed when somebody creates the key.
func (c *conn) watchKey(ctx context.Context, key []byte, watched map[string]uint64) *op.Error {
	res := c.newest(ctx, op.Stat{Key: key})
	if res.Err != nil {
		return res.Err
	}
	if res.Found {
		watched[string(key)] = res.Version
		return nil
	}
	mark := op.Set{Key: op.WatchKey(key), TTL: watchTime.Milliseconds()}
	nothing := []op.Compare{{Key: key, Cond: exec.HasVersion(0)}, {Key: mark.Key, Cond: exec.HasVersion(0)}}
	res = c.do(ctx, op.Txn{Compares: nothing, Then: []op.Op{mark}})
	if res.Err.Is(op.ErrOutOfMemory) {
		mark.Rationed = true // the nodes' own share has room in a full group too
		res = c.do(ctx, op.Txn{Compares: nothing, Then: []op.Op{mark}})
	}
	switch {
	case res.Err.Is(op.ErrUnknownOutcome): // the client can simply repeat it
		return op.Unavailable("%s", res.Err.Message)
	case res.Err != nil:
		return res.Err
	case res.Unmet: // another client watches the key already, or has just created it
		for _, it := range res.Items {
			watched[string(it.Key)] = it.Version
		}
	default:
		watched[string(key)] = 0
		watched[string(mark.Key)] = res.Results[0].Version
	}
	return nil
}

// readLevel returns the level at which a connection reads, if it has chosen this one.
func (m *multi) readLevel(chosen op.Level) op.Level {
	if m.watches > 0 && chosen != op.Linearizable {
		return op.Fresh
	}
	return chosen
}
