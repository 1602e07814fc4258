package workload

import (
	"bytes"
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/client/direct"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/raftfsm"
)

// SavedNumbers saves the cluster, and returns the records of the backup that are numbers.
func SavedNumbers(ctx context.Context, cl *client.Client) (map[string]int64, error) {
	saved, err := direct.Of(cl).Save(ctx)
	if err != nil {
		return nil, err
	}
	numbers := map[string]int64{}
	for _, g := range saved.Groups {
		var state []byte
		for last := false; !last; {
			var part []byte
			part, last, err = direct.Of(cl).ReadSaved(ctx, g, int64(len(state)))
			if err != nil {
				return nil, err
			}
			state = append(state, part...)
			time.Sleep(time.Millisecond)
		}
		if _, err := raftfsm.Read(bytes.NewReader(state), func(_ uint16, records []op.Adopted) error {
			for _, r := range records {
				if n, err := strconv.ParseInt(string(r.Value), 10, 64); err == nil {
					numbers[string(r.Key)] = n
				}
			}
			return nil
		}); err != nil {
			return nil, fmt.Errorf("group %d: %w", g.Group, err)
		}
	}
	return numbers, nil
}

// BackupChain is a row of writes to keys in all groups. Each is sent after the one before was acknowledged. Write n raises the counter
// n % chainKeys to n / chainKeys + 1, so a repeat does no harm. One goroutine may use it.
type BackupChain struct{ done int64 }

const chainKeys = 16

func chainKey(n int64) string { return fmt.Sprint("chain ", n%chainKeys) }

// Extend tries the next write.
func (c *BackupChain) Extend(ctx context.Context, cl *client.Client) {
	ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	if _, err := cl.Add(ctx, chainKey(c.done), 1, client.AtMost(c.done/chainKeys+1), client.Clamped()); err == nil {
		c.done++
	}
}

// CheckChain returns an error unless a backup has exactly the first writes of the chain.
func CheckChain(numbers map[string]int64) error {
	last, missing := int64(-1), int64(1<<62) // the last write that it has, and the first one that it lacks
	for n := range int64(chainKeys) {
		next := numbers[chainKey(n)]*chainKeys + n
		last, missing = max(last, next-chainKeys), min(missing, next)
	}
	if missing < last {
		return fmt.Errorf("the backup has write %d, but lacks write %d, which was acknowledged before that was sent", last, missing)
	}
	return nil
}
