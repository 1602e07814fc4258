package fsmtest

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/ringraft/ringraft/integration/testkit/cachevalue"
	"github.com/ringraft/ringraft/internal/data/compressed"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/groupop"
	"github.com/ringraft/ringraft/internal/op/opcodec"
	"github.com/ringraft/ringraft/internal/op/outboxop"
	"github.com/ringraft/ringraft/internal/op/txnop"
	"github.com/ringraft/ringraft/internal/redis/database"
	"github.com/ringraft/ringraft/lru"
)

func Set(key, value string) op.Set { return op.Set{Key: []byte(key), Value: []byte(value)} }

// Cost is the logical bytes of a record.
func Cost(key, value string) int64 { return lru.Cost(len(key), len(value)) }

// Refill puts a record with version 7 into the records that a restore is bringing.
func Refill(restore uint64, key, value string) groupop.Refill {
	r := op.Adopted{Key: []byte(key), Record: op.Record{Value: []byte(value), Version: 7}}
	return groupop.Refill{Restore: restore, Adopt: groupop.Adopt{OnSlot: op.XXHash.SlotOf(r.Key), Records: []op.Adopted{r}}}
}

// TestDictionaries are two for database 0, and one for database 1. The i-th is that of the i-th model.
var TestDictionaries = sync.OnceValue(func() (all []*compressed.Dictionary) {
	for model, scope := range []string{"", "", "@db1:"} {
		d, _ := compressed.Learn(scope, cachevalue.Model(model).Values(32, 600), nil)
		all = append(all, d)
	}
	return all
})

var testEncoders = compressed.NewEncoders(8)

// CompressWith returns a write as a leader with a dictionary logs it. d may be nil.
func CompressWith(d *compressed.Dictionary, o op.Write) op.Write {
	compress := op.Compressor(func(_, value []byte) []byte { return testEncoders.Append(nil, value, d) })
	result, changed := opcodec.Write(compress, o)
	if !changed {
		return o
	}
	return result.(op.Write)
}

func StoreDictionary(d *compressed.Dictionary) op.Write {
	return groupop.StoreDictionary{Dictionary: d.Encoded()}
}

func CompressedSet(d *compressed.Dictionary, key string, length int) op.Write {
	return CompressWith(d, op.Set{Key: []byte(key), Value: cachevalue.Model(0).Value(1000, length)})
}

const AllDatabases = 1<<database.LowCount - 1

func FlushOf(databases uint16, limit int) op.Flush {
	return op.Flush{Slots: []uint16{op.Slots - 1}, Databases: databases, Limit: limit}
}

func KeyOf(w op.Write) []byte { return w.(op.Keyful).KeyAt(op.XXHash, 0) }

func OnceOf(txn txnop.Txn) txnop.Once {
	return txnop.Once{Key: op.AttachedKey(0, op.AnswerKind, []byte("once")), Mark: bytes.Repeat([]byte{7}, txnop.MarkSize), TTL: 1000, Txn: txn}
}

var LockName = []byte("lock")

func KeyIn(db int, name string) string { return string(database.Key(db, []byte(name))) }

func Incr(key string) op.Add { return op.Add{Key: []byte(key), Delta: 1} }

var Orders = []byte("orders")

func Emit(key string, body []byte, keep int64) outboxop.Emit {
	return outboxop.Emit{Key: []byte(key), Outbox: Orders, Body: body, Keep: keep}
}

// StringPage is how many bytes of a string a page covers.
const StringPage = 8160

func Ones(n int) []byte { return bytes.Repeat([]byte{0xff}, n) }

// Element returns a command on a collection.
func Element(key, line string, more ...string) op.Element {
	words := append(strings.Fields(line), more...)
	o := op.Element{Key: []byte(key), Name: []byte(words[0])}
	for _, word := range words[1:] {
		o.Args = append(o.Args, []byte(word))
	}
	return o
}

func QueueCommand(name string, args ...[]byte) op.Element {
	return op.Element{Key: op.XXHash.QueueKey([]byte("q")), Name: []byte("queue|" + name), Args: args, Seed: 7}
}

func Kilo(prefix string, i int) op.Set { return Set(fmt.Sprint(prefix, i), strings.Repeat("v", 1000)) }

func PushKilos(key string, n int) op.Element {
	return op.Element{Key: []byte(key), Name: []byte("rpush"), Args: slices.Repeat([][]byte{make([]byte, 1000)}, n)}
}

// TxnDeadline is the deadline of the attempts of these tests.
const TxnDeadline = 5000

func AttemptOf(id byte, number uint64) op.Attempt {
	return op.Attempt{ID: bytes.Repeat([]byte{id}, op.TxnIDSize), Number: number, Home: 7, Deadline: TxnDeadline}
}

func Add(key string) op.Add { return op.Add{Key: []byte(key), Delta: 1} }
