package raftfsm_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/internal/data/collection"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/raftfsm"
	. "github.com/ringraft/ringraft/raftfsm/internal/fsmtest"
)

// BenchmarkCollections applies entries of 64 commands on one large collection, as redis-benchmark sends them. In a command, # is a random
// number below the size of the collection, @ is that size, and $ is a value. Several commands take turns, so that the size stays.
func BenchmarkCollections(b *testing.B) {
	const together = 64
	for _, bc := range []struct{ name, fill, load string }{
		{"set", "set key:# $", "set key:# $"},
		{"hset", "hset element:# $", "hset element:# $"},
		{"lpush+rpop", "lpush $", "lpush $,rpop"},
		{"rpush+lpop", "rpush #", "rpush #,lpop"},
		{"sadd+srem", "sadd element:#", "sadd element:#,srem element:#"},
		{"zadd", "zadd # element:#", "zadd # element:#"},
		{"zadd+zpopmin", "zadd # element:#", "zadd # other:#:#,zpopmin"},
		{"xadd", "xadd * field $", "xadd * field $"},
		{"xadd+trim", "xadd * a # b #", "xadd maxlen @ * a # b #"},
	} {
		for _, size := range []int{1000, 100_000, 1_000_000} {
			b.Run(fmt.Sprintf("%s/%d", bc.name, size), func(b *testing.B) {
				f, ops := filledCollection(b, bc.fill, size), make([]op.Write, together)
				random, load := rand.New(rand.NewPCG(1, 2)), strings.Split(strings.ReplaceAll(bc.load, "@", fmt.Sprint(size)), ",")
				entries := make([][]byte, 2048)
				for n := range entries {
					for i := range ops {
						ops[i] = benchCommand(load[i%len(load)], func() int { return random.IntN(size) })
					}
					entries[n] = EntryOf(2, nil, ops...)
				}
				b.ReportAllocs()
				n, began := 0, cpuNanos(b)
				for b.Loop() {
					if res := ApplyEntry(b, f, entries[n%len(entries)])[together-1]; res.Err != nil {
						b.Fatal(res.Err)
					}
					n++
				}
				b.ReportMetric(float64(cpuNanos(b)-began)/float64(together*n), "cpu-ns/command")
			})
		}
	}
}

// BenchmarkCollectionReads reads one field, or ten elements from a random place, as a replica does for a pipeline.
func BenchmarkCollectionReads(b *testing.B) {
	for _, bc := range []struct{ name, fill, args string }{
		{"hget", "hset element:# $", "element:%012[1]d"},
		{"lrange", "rpush element:#", "%d %d"},
		{"zrange", "zadd # element:#", "%d %d"},
		{"xrange", "xadd 1-# event element:#", "1-%d 1-%d"},
	} {
		for _, size := range []int{1000, 100_000, 1_000_000} {
			b.Run(fmt.Sprintf("%s/%d", bc.name, size), func(b *testing.B) {
				f, random := filledCollection(b, bc.fill, size), rand.New(rand.NewPCG(1, 2))
				reads := make([]op.Elements, 1<<15)
				for i := range reads {
					from := random.IntN(size)
					reads[i] = op.Elements{Key: []byte("large"), Name: []byte(bc.name), Args: bytes.Fields(fmt.Appendf(nil, bc.args, from, from+9))}
				}
				b.ReportAllocs()
				var a collection.Answer
				n, began := 0, cpuNanos(b)
				for b.Loop() {
					o := &reads[n%len(reads)]
					f.Reads().View(o.Key, 1, nil, func(v op.GroupView) {
						root, found := v.Lookup(o.Key)
						_, ok := o.AnswerFrom(v, v.SlotHash().SlotOf(o.Key), &root, found, &a)
						if !ok || len(a.Value)+len(a.List) == 0 {
							b.Fatalf("%q: %+v", o.Args, a)
						}
					})
					n++
				}
				b.ReportMetric(float64(cpuNanos(b)-began)/float64(n), "cpu-ns/command")
			})
		}
	}
}

func filledCollection(b *testing.B, fill string, size int) *raftfsm.FSM {
	f := raftfsm.New(raftfsm.Config{Settings: op.GroupSettings{MaxBytes: 1 << 40, Corrected: true, LikeRedis: true, DensePages: true}})
	ops := make([]op.Write, 50)
	for n := 0; n < size; n += len(ops) {
		for i := range ops {
			ops[i] = benchCommand(fill, func() int { return n + i })
		}
		Do(b, f, 1, ops...)
	}
	return f
}

func benchCommand(text string, number func() int) op.Write {
	for strings.Contains(text, "#") {
		text = strings.Replace(text, "#", fmt.Sprintf("%012d", number()), 1)
	}
	words := bytes.Fields([]byte(text))
	if last := len(words) - 1; string(words[last]) == "$" {
		words[last] = fmt.Appendf(nil, "%0*d", benchValue, number())
	}
	if string(words[0]) == "set" {
		return op.Set{Key: words[1], Value: words[2]}
	}
	return op.Element{Key: []byte("large"), Name: words[0], Args: words[1:]}
}
