package raftfsm_test

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"testing"

	"github.com/ringraft/ringraft/internal/data/collection"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/groupop"
	"github.com/ringraft/ringraft/raftfsm"
	. "github.com/ringraft/ringraft/raftfsm/internal/fsmtest"
)

const (
	benchKeys  = 100_000
	benchValue = 128 // bytes
)

func benchKey(i int) []byte { return fmt.Appendf(nil, "key-%012d", i%benchKeys) }

// benchFSM holds benchKeys records under a limit that leaves room for spare more.
func benchFSM(b *testing.B, spare int64) *raftfsm.FSM {
	f := NewFSM()
	value := bytes.Repeat([]byte{'v'}, benchValue)
	for i := 0; i < benchKeys; i += 100 {
		var ops []op.Write
		for j := range 100 {
			ops = append(ops, op.Set{Key: benchKey(i + j), Value: value})
		}
		Do(b, f, 1, ops...)
	}
	each := f.Stats().Bytes / benchKeys
	Do(b, f, 1, groupop.Configure{Settings: CurrentSettings(each * (benchKeys + spare))})
	return f
}

// benchEntries returns entries of 64 sets each that walk over the keys with stride.
func benchEntries(key func(i int) []byte) [][]byte {
	value := bytes.Repeat([]byte{'w'}, benchValue)
	entries := make([][]byte, 512)
	for n := range entries {
		var ops []op.Write
		for i := range 64 {
			ops = append(ops, op.Set{Key: key(64*n + i), Value: value})
		}
		entries[n] = EntryOf(2, nil, ops...)
	}
	return entries
}

func benchApply(b *testing.B, f *raftfsm.FSM, entries [][]byte) {
	b.ReportAllocs()
	n := 0
	for b.Loop() {
		ApplyEntry(b, f, entries[n%len(entries)])
		n++
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(64*n), "ns/set")
}

// BenchmarkApply applies entries of 64 sets of existing keys.
func BenchmarkApply(b *testing.B) {
	benchApply(b, benchFSM(b, 1), benchEntries(func(i int) []byte { return benchKey(i * 7919) }))
}

// BenchmarkApplyInSessions applies entries of 64 sets of existing keys, dealt out to
// sessions, whose holders have so many writes under way each and acknowledge the rest.
func BenchmarkApplyInSessions(b *testing.B) {
	for _, bc := range []struct{ sessions, underWay uint64 }{{1, 64}, {1, 4000}, {64, 1}, {op.MaxSessions, 1}} {
		b.Run(fmt.Sprintf("sessions=%d/under-way=%d", bc.sessions, bc.underWay), func(b *testing.B) {
			f := benchFSM(b, 1)
			Do(b, f, 1, groupop.Configure{Settings: CurrentSettings(1 << 30)})
			for range bc.sessions {
				Open(b, f, 1)
			}
			entries := make([][]byte, 512)
			for n := range entries {
				var eb op.EntryBuilder
				for i := range 64 {
					key := benchKey((64*n + i) * 7919)
					eb.Add(op.Append(make([]byte, wideHead, 256), op.Set{Key: key, Value: make([]byte, benchValue)}))
				}
				entries[n] = eb.Build(2, nil)
			}
			b.ReportAllocs()
			next, n := uint64(0), 0
			for b.Loop() {
				entry := entries[n%len(entries)]
				number(entry, 64, &next, bc.sessions, bc.underWay)
				if res := ApplyEntry(b, f, entry)[63]; res.Err != nil {
					b.Fatal(res.Err)
				}
				n++
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(64*n), "ns/set")
		})
	}
}

// wideHead is the length of a command before its operation, with numbers at full width.
const wideHead = 1 + 3*9

// number gives the entry's commands, all of one length, to sessions in turn.
func number(entry []byte, commands int, next *uint64, sessions, underWay uint64) {
	const size = wideHead + 1 + 1 + 2 + 16 + 2 + benchValue + 4
	for at := len(entry) - commands*size; at < len(entry); at += size {
		sequence := *next/sessions + 1
		entry[at] = 0x94
		for i, v := range []uint64{*next%sessions + 1, sequence, sequence - min(sequence, underWay) + 1} {
			entry[at+1+9*i] = 0xcf
			binary.BigEndian.PutUint64(entry[at+2+9*i:], v)
		}
		*next++
	}
}

// BenchmarkAppend appends a byte to a value of 500 KB.
func BenchmarkAppend(b *testing.B) {
	f := NewFSM()
	key := []byte("k")
	Do(b, f, 1, op.Set{Key: key, Value: make([]byte, 500_000)})
	entry := EntryOf(2, nil, op.Splice{Key: key, At: op.AtEnd, Part: []byte("x"), Max: op.MaxValueLimit})
	b.ReportAllocs()
	for b.Loop() {
		if res := ApplyEntry(b, f, entry)[0]; res.Err != nil {
			b.Fatal(res.Err)
		}
	}
}

// BenchmarkApplyEvicting applies entries of 64 sets of new keys to a full state.
func BenchmarkApplyEvicting(b *testing.B) {
	f := benchFSM(b, 0)
	entries := benchEntries(benchKey)
	b.ReportAllocs()
	next, n := uint64(0), 0
	for b.Loop() {
		entry := entries[n%len(entries)]
		renew(entry, &next)
		ApplyEntry(b, f, entry)
		n++
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(64*n), "ns/set")
}

// renew gives the entry's sets keys that no entry had before.
func renew(entry []byte, next *uint64) {
	at := 0
	for range 64 {
		at += bytes.Index(entry[at:], []byte("key-"))
		*next++
		binary.BigEndian.PutUint64(entry[at+8:], *next)
		at += 16
	}
}

// BenchmarkRead reads and encodes the answers, with memory for the values and without.
func BenchmarkRead(b *testing.B) {
	for name, memory := range map[string][]byte{"own": nil, "given": make([]byte, 0, benchValue)} {
		b.Run("memory="+name, func(b *testing.B) {
			f := benchFSM(b, 1)
			var reads [1024]op.Read
			for i := range reads {
				reads[i] = op.Get{Key: benchKey(i * 7919)}
			}
			b.ReportAllocs()
			i := 0
			var answer []byte
			for b.Loop() {
				res, _ := f.Reads().ReadInto(memory, reads[i%len(reads)], 1, nil)
				if answer = res.AppendTo(answer[:0]); !res.Found {
					b.Fatal("not found")
				}
				i++
			}
		})
	}
}

func BenchmarkSnapshot(b *testing.B) {
	f := benchFSM(b, 1)
	b.ReportAllocs()
	for b.Loop() {
		snap := TakeSnapshot(b, f)
		var s Sink
		s.Grow(32 << 20)
		if err := snap.Persist(&s); err != nil {
			b.Fatal(err)
		}
		snap.Release()
	}
}

func BenchmarkRestore(b *testing.B) {
	snapshot := Persist(b, TakeSnapshot(b, benchFSM(b, 1)))
	b.SetBytes(int64(len(snapshot)))
	b.ReportAllocs()
	for b.Loop() {
		if err := Restore(NewFSM(), snapshot); err != nil {
			b.Fatal(err)
		}
	}
}

// BenchmarkElements looks up elements in collections of 100 elements of 100 bytes, 16 together.
func BenchmarkElements(b *testing.B) {
	const collections, together = 1000, 16
	f := NewFSM()
	value := bytes.Repeat([]byte{'v'}, 100)
	for i := range collections {
		var hash, list, zset [][]byte
		for n := range 100 {
			name := fmt.Append(nil, n)
			hash, list, zset = append(hash, name, value), append(list, value), append(zset, name, append([]byte("member:"), name...))
		}
		Do(b, f, 1, op.Element{Key: fmt.Append(nil, "hset", i), Name: []byte("hset"), Args: hash, Seed: uint64(i)},
			op.Element{Key: fmt.Append(nil, "rpush", i), Name: []byte("rpush"), Args: list, Seed: uint64(i)},
			op.Element{Key: fmt.Append(nil, "zadd", i), Name: []byte("zadd"), Args: zset, Seed: uint64(i)})
	}
	for _, bc := range []struct {
		made, name string
		args       [][]byte
	}{{"hset", "hget", [][]byte{[]byte("1")}}, {"rpush", "lrange", [][]byte{[]byte("0"), []byte("9")}}, {"zadd", "zrange", [][]byte{[]byte("0"), []byte("9")}}} {
		b.Run(bc.name, func(b *testing.B) {
			asked, a := make([]op.Lookup, collections), new(collection.Answer)
			for i := range asked {
				key := fmt.Append(nil, bc.made, i)
				asked[i] = op.Lookup{Key: key, Slot: op.XXHash.SlotOf(key), Elements: &op.Elements{Key: key, Name: []byte(bc.name), Args: bc.args}, Answer: a}
			}
			var l raftfsm.Lookups
			b.ReportAllocs()
			n := 0
			for b.Loop() {
				for range together {
					l.Add(f, &asked[n*7919%collections], nil)
					n++
				}
				if l.Read(1, func(int, *op.Result) bool { return a.Found || len(a.List) > 0 }) != together {
					b.Fatal("some have no answer")
				}
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(n), "ns/read")
		})
	}
}
