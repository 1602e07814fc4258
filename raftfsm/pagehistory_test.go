package raftfsm_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/cespare/xxhash/v2"

	"github.com/ringraft/ringraft/integration/testkit/short"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/txnop"
	"github.com/ringraft/ringraft/raftfsm"
	. "github.com/ringraft/ringraft/raftfsm/internal/fsmtest"
	"github.com/ringraft/ringraft/rule"
)

// TestCommandsKeepTheirPagesAndVersions replays a long log, and compares all digests and results with those of earlier releases.
// Replicas of different releases must agree on them, so the sums never change.
func TestCommandsKeepTheirPagesAndVersions(t *testing.T) {
	short.Skip(t)
	for name, tc := range map[string]struct {
		settings op.GroupSettings
		want     uint64
	}{
		"level 37":      {op.GroupSettings{MaxBytes: 1 << 30, Corrected: true}, 0xa805c2172e9f8b57},
		"level 41":      {op.GroupSettings{MaxBytes: 1 << 30, Corrected: true, LikeRedis: true}, 0x54b6a8f5c23d2fdc},
		"level 43":      {op.GroupSettings{MaxBytes: 1 << 30, Corrected: true, LikeRedis: true, DensePages: true}, 0x92bb2a5ba1ca67a7},
		"level 48":      {WithCompact(true), 0xfa998449185cbdd6},
		"a full group":  {op.GroupSettings{MaxBytes: 300 << 10, Corrected: true, LikeRedis: true, Eviction: op.EvictS3FIFO}, 0x649433fcd1b888bc},
		"with eviction": {op.GroupSettings{MaxBytes: 300 << 10, Corrected: true, LikeRedis: true, Eviction: op.Eviction(rule.AllKeysLFU)}, 0x7c642b627c8406c9},
	} {
		f, random, sum := raftfsm.New(raftfsm.Config{Settings: tc.settings}), rand.New(rand.NewPCG(1, 2)), xxhash.New()
		for now := range int64(600) {
			for _, res := range Do(t, f, now+1, drawPageWrites(random)...) {
				_, _ = sum.Write(res.AppendTo(nil))
			}
			fmt.Fprint(sum, f.Mark().Digest)
		}
		if got := sum.Sum64(); got != tc.want {
			t.Errorf("%s: the sum is %#x; want %#x", name, got, tc.want)
		}
	}
}

// pageCommands have their key in front. # is a number, % a small one, and $ a value.
var pageCommands = strings.Split("h hset # $ # $,h hset # $,h hdel # # #,h hincrby n% 1,e hset % $,e hpexpire # FIELDS 1 %,"+
	"l rpush $ $ $ $,l lpush $ $ $ $,l lpop,l rpop 3,l lset % $,l ltrim 1 -2,"+
	"m rpush % % % % % % % %,m lpush % % %,m lrem -2 %,m linsert before % $,m rpop 2,m lpop,"+
	"s sadd # # # $,s srem # #,s spop,z zadd # $ # # % #,z zrem # #,z zpopmin,z zpopmax,z zincrby % #,"+
	"x xadd * f $,x xadd * f #,x xadd maxlen 400 * f #", ",")

func drawPageWrites(random *rand.Rand) (ops []op.Write) {
	draw := func() op.Element { return drawCommand(random, pageCommands) }
	for range 12 {
		ops = append(ops, draw())
	}
	if random.IntN(150) == 0 {
		ops = append(ops, op.Delete{Key: draw().Key})
	}
	return append(ops, txnop.Txn{Then: []op.Op{draw(), draw(), draw()}}, op.Set{Key: fmt.Append(nil, random.IntN(200)), Value: make([]byte, 500)})
}

func drawCommand(random *rand.Rand, commands []string) op.Element {
	words := bytes.Fields([]byte(commands[random.IntN(len(commands))]))
	for i, word := range words {
		switch string(word) {
		case "#":
			words[i] = fmt.Append(nil, random.IntN(2000))
		case "%":
			words[i] = fmt.Append(nil, random.IntN(50))
		case "$":
			words[i] = fmt.Appendf(nil, "%0*d", random.IntN(1<<random.IntN(12)), random.IntN(2000))
		}
	}
	return op.Element{Key: words[0], Name: words[1], Args: words[2:], Seed: random.Uint64()}
}
