package raftfsm_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/groupop"
	"github.com/ringraft/ringraft/internal/op/txnop"
	"github.com/ringraft/ringraft/raftfsm"
	. "github.com/ringraft/ringraft/raftfsm/internal/fsmtest"
)

func withDensePages(dense bool) op.GroupSettings {
	return op.GroupSettings{MaxBytes: 1 << 30, Epoch: 1, Corrected: true, LikeRedis: true, DensePages: dense}
}

// denseCommands are like pageCommands.
var denseCommands = strings.Split("l rpush % % % % % % % # #,l lpush % % % % % % % $,l lpop,l rpop 3,l lset % $,l linsert after % #,"+
	"l lrem -2 %,l ltrim 1 -2,l lrange % #,l lpos % rank -2,l lindex #,"+
	"h hset % $ % $,h hdel %,h hpexpire % fields 1 %,h hpersist fields 1 %,h hget %,h hlen,z zadd # %,z zrange 0 -1,"+
	"x xadd * a # b $,x xadd * a #,x xadd * a %,x xadd * % #,x xadd * $ %,x xadd maxlen 300 * a #,x xdel # # # #,"+
	"x xgroup|create g 0,x xreadgroup g % > 4,x xreadgroup g % 0,x xack g # # # #,x xautoclaim g % 0 # count 3,x xpending g - + %,"+
	"x xrange # + count %,x xrevrange # - count %,x xread # %,x xinfo|stream,x xinfo|stream full,x stream|pairs", ",")

func TestDensePagesChangeNoAnswer(t *testing.T) {
	t.Parallel()
	for _, upgradeAt := range []int64{0, 2000} {
		plain, dense := raftfsm.New(raftfsm.Config{Settings: withDensePages(false)}), raftfsm.New(raftfsm.Config{Settings: withDensePages(false)})
		random := rand.New(rand.NewPCG(3, uint64(upgradeAt)))
		for i := range int64(5000) {
			now, e := 1+i/4, drawCommand(random, denseCommands)
			if i == upgradeAt {
				settings := withDensePages(true)
				settings.Epoch++
				Do(t, dense, now, groupop.Configure{Settings: settings})
			}
			if i%1500 == 0 {
				dense = Restored(t, Persist(t, TakeSnapshot(t, dense)))
			}
			o, _ := op.OnElements(e.Key, string(e.Name), e.Args, e.Seed)
			answer := func(f *raftfsm.FSM) []byte {
				res := Do(t, f, now, txnop.Series{Ops: []op.Op{o}})[0].Results[0]
				res.Version = 0 // each stored page takes one
				return res.AppendTo(nil)
			}
			if got, want := answer(dense), answer(plain); !bytes.Equal(got, want) {
				t.Fatalf("command %d, %s %q: %q; want %q", i, e.Name, e.Args, got, want)
			}
		}
		if got, was := dense.State().Meter().Usage().Total(), plain.State().Meter().Usage().Total(); got >= was {
			t.Errorf("upgrade at %d: %d bytes; want less than %d", upgradeAt, got, was)
		}
	}
}

func TestDensePagesAddFewBytesToAnElement(t *testing.T) {
	t.Parallel()
	const elements = 5000
	for command, most := range map[string]int64{"rpush $": 15 + 5, "lpush $": 15 + 5, "xadd * event $": 15 + 9, "xadd * first $ second $": 30 + 12} {
		f := raftfsm.New(raftfsm.Config{Settings: withDensePages(true)})
		for i := range int64(elements) {
			words := strings.Fields(strings.ReplaceAll(command, "$", fmt.Sprintf("%015d", i)))
			Do(t, f, 1+i/3, Element("k", words[0], words[1:]...))
		}
		if got := f.State().Meter().Usage().Total() / elements; got > most {
			t.Errorf("%s: %d bytes each; want at most %d", command, got, most)
		}
	}
}
