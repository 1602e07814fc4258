package raftfsm_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/cespare/xxhash/v2"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/groupop"
	"github.com/ringraft/ringraft/internal/op/txnop"
	"github.com/ringraft/ringraft/raftfsm"
	. "github.com/ringraft/ringraft/raftfsm/internal/fsmtest"
)

// smallCommands are like pageCommands. They mostly leave their collections small.
var smallCommands = strings.Split("h hset % # % %,h hset # #,h hincrby % #,h hdel % %,h hgetall,h hscan 0 5,h hscan 999999999 5,"+
	"e hset % # % $,e hpexpire % fields 1 %,e hgetall,s sadd # # # # #,s srem # #,s smembers,s sscan 0 5,t sadd a % b,t sadd $,t smembers,"+
	"z zadd % # # # % %,z zincrby % %,z zpopmin,z zrank %,z zrangebyscore % # withscores,z zscan 0 5,z zremrangebyscore % %,"+
	"l rpush % % % #,l lpush % #,l lpop,l rpop 2,l lrem -2 %,l lrange 0 -1,l any|page 0 9,m rpush % $,m linsert after % #,m lrange 0 -1", ",")

func TestCompactCollectionsChangeNoAnswer(t *testing.T) {
	t.Parallel()
	for _, upgradeAt := range []int64{0, 1500} {
		plain, compact := raftfsm.New(raftfsm.Config{Settings: WithCompact(false)}), raftfsm.New(raftfsm.Config{Settings: WithCompact(false)})
		random := rand.New(rand.NewPCG(4, uint64(upgradeAt)))
		smaller := 0
		for i := range int64(5000) {
			now, e := 1+i/4, drawCommand(random, smallCommands)
			if i == upgradeAt {
				settings := WithCompact(true)
				settings.Epoch++
				Do(t, compact, now, groupop.Configure{Settings: settings})
			}
			if i%1700 == 0 {
				compact = Restored(t, Persist(t, TakeSnapshot(t, compact)))
			}
			o, _ := op.OnElements(e.Key, string(e.Name), e.Args, e.Seed)
			write := op.Write(txnop.Series{Ops: []op.Op{o}})
			switch n := random.IntN(200); {
			case n == 0:
				write = txnop.Series{Ops: []op.Op{op.Delete{Key: e.Key}}}
			case n < 40:
				write = txnop.Txn{Then: []op.Op{o}}
			}
			answer := func(f *raftfsm.FSM) []byte {
				res := Do(t, f, now, write)[0].Results[0]
				res.Version = 0 // each stored page takes one
				return res.AppendTo(nil)
			}
			if got, want := answer(compact), answer(plain); !bytes.Equal(got, want) {
				t.Fatalf("command %d, %s %q: %q; want %q", i, e.Name, e.Args, got, want)
			}
			if compact.State().Meter().Usage().Total() < plain.State().Meter().Usage().Total() {
				smaller++
			}
		}
		if smaller < 2000 {
			t.Errorf("upgrade at %d: smaller after %d commands; want at least 2000", upgradeAt, smaller)
		}
	}
}

// TestCollectionsNeedLittleMoreRoomThanInRedis pins the bytes per key. Those of Redis 8.8 are the growth of used_memory with the same commands.
func TestCollectionsNeedLittleMoreRoomThanInRedis(t *testing.T) {
	t.Parallel()
	type sizes [3]int64 // with 5, 100 and 10,000 elements
	for _, shape := range []struct {
		command     string
		args        func(i int) string
		want, redis sizes
	}{
		{"hset", func(i int) string { return fmt.Sprintf("field:%d value:%d", i, i) }, sizes{171, 1871, 304495}, sizes{170, 2105, 562396}},
		{"sadd", func(i int) string { return fmt.Sprint("member:", i) }, sizes{136, 1081, 204024}, sizes{127, 1335, 410686}},
		{"sadd", func(i int) string { return fmt.Sprint(100000 + i) }, sizes{106, 391, 148763}, sizes{87, 508, 329500}},
		{"zadd", func(i int) string { return fmt.Sprintf("%d member:%d", 7*i, i) }, sizes{144, 1279, 535246}, sizes{143, 1590, 784764}},
		{"rpush", func(i int) string { return fmt.Sprint("member:", i) }, sizes{137, 1082, 158430}, sizes{127, 1340, 131836}},
		{"xadd", func(i int) string { return fmt.Sprintf("%d-0 field value:%d", 1700000000000+7*int64(i), i) }, sizes{292, 2244, 182002}, sizes{4400, 4401, 257692}},
	} {
		f := raftfsm.New(raftfsm.Config{Settings: WithCompact(true)})
		var got sizes
		added := 0
		for i, elements := range []int{5, 100, 10_000} {
			var writes []op.Write
			for ; added < elements; added++ {
				writes = append(writes, Element("key:000000000001", shape.command, strings.Fields(shape.args(added))...))
			}
			Do(t, f, 1, writes...)
			got[i] = f.State().Meter().Usage().Total()
			if 3*got[i] > 4*shape.redis[i] {
				t.Errorf("%s %s, %d elements: %d bytes; want at most 4/3 of %d", shape.command, shape.args(0), elements, got[i], shape.redis[i])
			}
		}
		if got != shape.want {
			t.Errorf("%s %s: %d bytes; want %d", shape.command, shape.args(0), got, shape.want)
		}
	}
}

// TestInlineCollectionsKeepTheirBytes is TestCommandsKeepTheirPagesAndVersions for small collections.
func TestInlineCollectionsKeepTheirBytes(t *testing.T) {
	t.Parallel()
	f, random := raftfsm.New(raftfsm.Config{Settings: WithCompact(true)}), rand.New(rand.NewPCG(1, 2))
	commands := append([]string{"s spop", "z zadd -0.5 % 1e30 % -9007199254740993 %", "l lset % -9223372036854775808"}, smallCommands...)
	sum := xxhash.New()
	for now := range int64(3000) {
		e := drawCommand(random, commands)
		o, _ := op.OnElements(e.Key, string(e.Name), e.Args, e.Seed)
		if random.IntN(300) == 0 {
			o = op.Delete{Key: e.Key}
		}
		res := Do(t, f, now+1, txnop.Series{Ops: []op.Op{o}})[0]
		fmt.Fprint(sum, res.AppendTo(nil), f.Mark().Digest)
	}
	if got, want := sum.Sum64(), uint64(0x43686f382f79f5d9); got != want {
		t.Errorf("the sum is %#x; want %#x", got, want)
	}
}
