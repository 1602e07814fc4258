package raftfsm

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/op"
)

// BenchmarkCollections applies entries of 64 commands on one large collection, as redis-benchmark sends them. In a command, # is a random
// number below the size of the collection, and $ is a value. Several commands take turns, so that the size stays.
func BenchmarkCollections(b *testing.B) {
	const together = 64
	for _, bc := range []struct{ name, fill, load string }{
		{"set", "set key:# $", "set key:# $"},
		{"hset", "hset element:# $", "hset element:# $"},
		{"lpush+rpop", "lpush $", "lpush $,rpop"},
		{"sadd+srem", "sadd element:#", "sadd element:#,srem element:#"},
		{"zadd", "zadd # element:#", "zadd # element:#"},
		{"zadd+zpopmin", "zadd # element:#", "zadd # other:#:#,zpopmin"},
		{"xadd", "xadd * field $", "xadd * field $"},
	} {
		for _, size := range []int{1000, 100_000, 1_000_000} {
			b.Run(fmt.Sprintf("%s/%d", bc.name, size), func(b *testing.B) {
				f := New(Config{Settings: op.GroupSettings{MaxBytes: 1 << 40, Corrected: true, LikeRedis: true}})
				ops := make([]op.Write, together)
				for n := 0; n < size; n += together {
					for i := range ops {
						ops[i] = benchCommand(bc.fill, func() int { return n + i })
					}
					do(b, f, 1, ops...)
				}
				random, load := rand.New(rand.NewPCG(1, 2)), strings.Split(bc.load, ",")
				entries := make([][]byte, 2048)
				for n := range entries {
					for i := range ops {
						ops[i] = benchCommand(load[i%len(load)], func() int { return random.IntN(size) })
					}
					entries[n] = entryOf(2, nil, ops...)
				}
				b.ReportAllocs()
				n, began := 0, cpuNanos(b)
				for b.Loop() {
					if res := applyEntry(b, f, entries[n%len(entries)])[together-1]; res.Err != nil {
						b.Fatal(res.Err)
					}
					n++
				}
				b.ReportMetric(float64(cpuNanos(b)-began)/float64(together*n), "cpu-ns/command")
			})
		}
	}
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
