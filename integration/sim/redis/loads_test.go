package redis

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/cache"
	"github.com/ringraft/ringraft/integration/testkit/redisconn"
	"github.com/ringraft/ringraft/integration/testkit/simcluster"
	"github.com/ringraft/ringraft/internal/op"
)

// TestSimRedisCommandsWinOverALoad: each way to delete an absent key has its own path, at a leader, a follower and a node without a replica.
func TestSimRedisCommandsWinOverALoad(t *testing.T) {
	const longScript = `for i=1,9000 do redis.call('del','row:gone:'..i) end redis.call('del',ARGV[1])`
	tests := []struct {
		commands string // KEY is the key
		want     string
	}{
		{"del KEY", "new"},
		{"unlink KEY", "new"},
		{"getdel KEY", "new"},
		{"del a b c KEY d e f", "new"},
		{"get a ; del KEY ; get b ; del c ; set d 1", "new"},
		{"multi ; del KEY ; exec", "new"},
		{"multi ; set a 1 ; set b 1 ; set c 1 ; del KEY ; set d 1 ; exec", "new"},
		{"watch KEY ; multi ; del KEY ; exec", "new"},
		{"multi ; set KEY x ; del KEY ; exec", "new"},
		{"multi ; exists KEY ; set KEY x ; del KEY ; exec", "new"},
		{"set KEY x ; del KEY", "new"},
		{"set KEY x pxat 1", "new"},
		{"eval return(redis.call('del',ARGV[1])) 0 KEY", "new"},
		{"eval LONG 0 KEY", "new"},
		{"flushdb", "new"},
		{"flushall", "new"},
		{"multi ; set a 1 ; flushdb ; exec", "new"},
		{"set KEY written", "written"},
		{"set KEY written nx", "written"},
		{"mset a 1 KEY written b 2 c 3", "written"},

		{"get KEY ; exists KEY ; del other ; set third 1", "old"},
		{"multi ; get KEY ; del other ; exec", "old"},
		{"select 1 ; del KEY ; flushdb ; select 0", "old"},
	}
	t.Parallel()
	simcluster.InFakeTime(t, func(t *testing.T) {
		c := newScaleCluster(t, 5, 3)
		rows, err := cache.New[string](t.Context(), c.From(c.Init[0].ID), cache.Config{Prefix: "row:", Codec: cache.Raw{}, OnError: func(err error) { t.Error(err) }})
		if err != nil {
			t.Fatal(err)
		}
		defer rows.Close()
		for _, node := range c.Init {
			conn := c.fronts.dial(node.ID)
			for i, tt := range tests {
				name := fmt.Sprint(c.tag, node.ID, "-", i)
				_, err := rows.Get(t.Context(), name, func(context.Context) (string, error) {
					err := pipelineOn(conn, strings.NewReplacer("KEY", "row:"+name, "LONG", longScript), tt.commands)
					removesLease := strings.Contains(tt.commands, "set KEY") || strings.Contains(tt.commands, "LONG")
					lease := c.Do(op.WatchLoads{Loads: []op.Load{{Key: []byte("row:" + name)}}, Tokens: []uint64{0}, Since: []uint64{0}}, op.Linearizable).Items[0]
					if tt.want == "new" && !removesLease && !lease.IsOutdatedLease() {
						t.Errorf("%s at %s: another process need not wait for the old load: the lease is %+v", tt.commands, node.ID, lease)
					}
					return "old", err
				})
				if err != nil {
					t.Fatalf("%s at %s: %v", tt.commands, node.ID, err)
				}
				began := time.Now()
				got, err := rows.Get(t.Context(), name, func(context.Context) (string, error) { return "new", nil })
				if got != tt.want || err != nil || time.Since(began) > time.Second {
					t.Errorf("%s at %s: the next read gets %q, %v after %v; want %q at once", tt.commands, node.ID, got, err, time.Since(began), tt.want)
				}
			}
		}
	})
}

// pipelineOn sends commands together, with their words replaced, and fails if one of them does.
func pipelineOn(conn *redisconn.Conn, words *strings.Replacer, commands string) error {
	var steps []redisconn.Step
	for command := range strings.SplitSeq(commands, " ; ") {
		args := strings.Fields(command)
		for i := range args {
			args[i] = words.Replace(args[i])
		}
		steps = append(steps, redisconn.CommandStep(0, args...))
	}
	replies, err := conn.Exchange(steps)
	for _, reply := range replies {
		if strings.HasPrefix(reply.Text, "-") {
			return errors.New(reply.Text)
		}
	}
	return err
}
