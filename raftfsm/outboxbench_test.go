package raftfsm_test

import (
	"fmt"
	"testing"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/txnop"
	"github.com/ringraft/ringraft/raftfsm"
	. "github.com/ringraft/ringraft/raftfsm/internal/fsmtest"
)

// BenchmarkEmit applies transactions with and without an event.
func BenchmarkEmit(b *testing.B) {
	for _, event := range []bool{false, true} {
		b.Run(fmt.Sprint("event=", event), func(b *testing.B) {
			f := raftfsm.New(raftfsm.Config{Settings: op.GroupSettings{MaxBytes: 256 << 20}})
			value := make([]byte, 200)
			entries := make([][]byte, 10_000)
			for i := range entries {
				key := fmt.Sprint("order:", i)
				txn := txnop.Txn{Compares: []op.Compare{{Key: []byte("{" + key + "}x"), Cond: op.Cond{Kind: op.CondAbsent}}}, Then: []op.Op{op.Set{Key: []byte(key), Value: value}}}
				if event {
					txn.Then = append(txn.Then, Emit(key, value[:40], 1<<30))
				}
				entries[i] = EntryOf(int64(i+1), nil, txn)
			}
			index := uint64(0)
			b.ReportAllocs()
			for b.Loop() {
				index++
				f.Apply(CommandLog(index, entries[index%uint64(len(entries))]))
			}
		})
	}
}
