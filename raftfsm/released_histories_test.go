package raftfsm_test

import (
	"fmt"
	"math/rand/v2"
	"slices"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/compat"
	"github.com/ringraft/ringraft/internal/op/groupop"
	"github.com/ringraft/ringraft/internal/op/outboxop"
	"github.com/ringraft/ringraft/internal/op/txnop"
	"github.com/ringraft/ringraft/rule"
)

// The histories spell out their sizes and times. With the constants of eviction, they would follow a change of these.

// historiesAt returns logs of full groups, as the leaders of a feature level could write them.
func historiesAt(level uint64) (all []history) {
	add := func(name string, since uint64, policy rule.Policy, write func(*logWriter)) {
		if level < since || policy == rule.StringsLFU && level < op.EvictionPolicy || policy > rule.StringsLFU && level < op.MemoryRules {
			return
		}
		w := &logWriter{Rand: rand.New(rand.NewPCG(level, uint64(policy))), level: level, policy: policy, now: 1_000_000}
		write(w)
		all = append(all, history{Name: fmt.Sprint(name, " under ", policy), Entries: w.entries, Reads: w.reads})
	}
	for policy := range rule.NoEviction + 1 {
		add("mixed writes", 1, policy, func(w *logWriter) { w.mixed(false) })
		add("quotas", op.MemoryRules, policy, func(w *logWriter) { w.mixed(true) })
		add("locks", op.EarlyLocks, policy, (*logWriter).locks)
	}
	for _, policy := range []rule.Policy{rule.StringsLRU, rule.AllKeysLFU, rule.VolatileTTL} {
		add("lowered limit", 1, policy, (*logWriter).loweredLimit)
		add("locked lists", op.Collections, policy, (*logWriter).lockedLists)
		add("sessions", op.Corrections, policy, (*logWriter).sessions)
		add("events and answers", op.Outboxes, policy, (*logWriter).eventsAndAnswers)
	}
	add("one slot", 1, rule.StringsLFU, (*logWriter).oneSlot)
	add("few keys with a TTL", 1, rule.StringsLRU, (*logWriter).fewVolatileKeys)
	add("scripts over the limit", op.Routine, rule.NoEviction, (*logWriter).scriptsOverLimit)
	add("staged pieces", op.LargeTransactions, rule.StringsLRU, (*logWriter).stagedPieces)
	for _, policy := range []rule.Policy{rule.AllKeysLFU, rule.NoEviction} {
		add("load leases", 60, policy, beside((*logWriter).leases))
		add("prefix locks", 60, policy, beside((*logWriter).prefixLocks))
		add("watches and names", 60, policy, beside((*logWriter).watches))
		add("media types", 60, policy, beside((*logWriter).mediaTypes))
		add("dictionaries", 60, policy, beside((*logWriter).dictionaries))
		add("locks and deliveries", 60, policy, beside((*logWriter).locksAndDeliveries))
	}
	return all
}

type logWriter struct {
	*rand.Rand
	level   uint64
	policy  rule.Policy
	now     int64
	touches [][]byte // for the next entry
	entries [][]byte

	readsFeed bool
	reads     [][]byte // see history.Reads
	prepared  op.Attempt
}

func (w *logWriter) commands(commands ...op.Command) {
	var entry op.EntryBuilder
	for _, c := range commands {
		entry.Add(op.AppendCommand(nil, c))
	}
	w.entries = append(w.entries, entry.Build(w.now, w.touches))
	w.touches = nil
	if w.readsFeed {
		w.reads = append(w.reads, op.Append(nil, op.Follow{Prefix: true, From: op.Cursor{Index: uint64(len(w.entries))}, Limit: op.MaxKeys}))
	}
}

func (w *logWriter) entry(ops ...op.Op) {
	commands := make([]op.Command, len(ops))
	for i, o := range ops {
		commands[i].Op = o
	}
	w.commands(commands...)
}

// repeat writes n operations, 20 in each entry.
func (w *logWriter) repeat(n int, write func(i int) op.Op) {
	ops := make([]op.Op, n)
	for i := range ops {
		ops[i] = write(i)
	}
	for batch := range slices.Chunk(ops, 20) {
		w.entry(batch...)
	}
}

// configure gives the group 128 slots, so a MiB of quota is worth 32 KiB.
func (w *logWriter) configure(limit int64, rules ...rule.Rule) {
	on := compat.At(w.level).Switches()
	w.entry(groupop.Configure{Settings: op.GroupSettings{
		MaxBytes: limit, Epoch: uint64(len(w.entries) + 1), Eviction: op.Eviction(w.policy), Rules: op.NewGroupRules(rules, 128),
		Corrected: on.Corrected, LikeRedis: on.LikeRedis, DensePages: on.DensePages, Routine: on.Routine, Compact: on.Compact,
		SafeEviction: on.SafeEviction, LongRecords: on.LongRecords, Tenants: on.Tenants, LenientLocks: on.LenientLocks,
		SafeDefaults: on.SafeDefaults,
	}})
}

func numbered(prefix string, i int) []byte { return fmt.Append(nil, prefix, i) }

func oneOf[T any](w *logWriter, choices ...T) T { return choices[w.IntN(len(choices))] }

func (w *logWriter) key() []byte {
	return numbered(oneOf(w, "a", "ab", "b", "c"), w.IntN(1+w.IntN(300)))
}

func (w *logWriter) ttl() int64 {
	return oneOf[int64](w, 0, 0, 0, 500, 60_000, 60_001, 3_600_000, 3_600_001)
}

func (w *logWriter) set() op.Set {
	return op.Set{Key: w.key(), Value: make([]byte, w.IntN(900)), TTL: w.ttl(), Protect: w.IntN(40) == 0}
}

func (w *logWriter) lock() op.Set {
	return op.Set{Key: w.key(), Value: make([]byte, oneOf(w, 20, 128, 129)), TTL: w.ttl(), Lock: true}
}

func (w *logWriter) attempt(i int) op.Attempt {
	return op.Attempt{ID: fmt.Appendf(nil, "%0*d", op.TxnIDSize, i), Number: 1, Home: 7, Deadline: w.now + 5000}
}

func push(key []byte, elements int) op.Element {
	return op.Element{Key: key, Name: []byte("rpush"), Args: slices.Repeat([][]byte{make([]byte, 500)}, elements)}
}

func (w *logWriter) anyWrite() op.Op {
	switch kind := w.IntN(20); {
	case kind == 0:
		return op.Delete{Key: w.key()}
	case kind == 1:
		return op.Add{Key: w.key(), Delta: 1, TTL: w.ttl()}
	case kind == 2:
		return txnop.Txn{Then: []op.Op{w.set(), op.Set{Key: numbered("t", w.IntN(20)), Value: make([]byte, 300)}}}
	case kind < 5:
		return op.Expire{Key: w.key(), TTL: w.ttl(), Lock: w.level >= op.ExpireLocks}
	case kind < 8 && w.level >= op.EarlyLocks:
		return w.lock()
	case kind == 8 && w.level >= op.Collections:
		return push(w.key(), oneOf(w, 1, 1, 1, 9))
	}
	return w.set()
}

// mixed changes the limit and the rules every 50 entries, and has a prepared transaction half of the time.
func (w *logWriter) mixed(withRules bool) {
	for round := range 6 {
		var rules []rule.Rule
		for _, prefix := range []string{"a", "ab", "b"} {
			if withRules {
				rules = append(rules, rule.Rule{Prefix: prefix, Evict: oneOf(w, "", oneOf(w, rule.PolicyNames()...)), MaxBytes: w.Int64N(3) << 20})
			}
		}
		w.configure(100_000+w.Int64N(100_000), rules...)
		attempt := w.attempt(round)
		w.entry(txnop.Prepare{Attempt: attempt, Ops: []op.Op{op.Set{Key: []byte("prepared"), Value: make([]byte, 2000)}}})
		for i := range 50 {
			w.now += w.Int64N(40)
			w.touches = [][]byte{w.key(), w.key(), w.key(), w.key()}
			w.repeat(10, func(int) op.Op { return w.anyWrite() })
			switch {
			case i%10 == 9:
				w.entry(groupop.Sweep{Limit: 1 + w.IntN(30)})
			case i == 25:
				w.entry(txnop.Finish{Attempt: attempt, Commit: true})
			case i == 30 && round == 4 && w.level >= op.Compact:
				w.entry(op.Flush{Slots: []uint16{0}, Databases: 1})
			}
		}
	}
}

// locks fills the shares of locks, with SET NX EX and then with SETNX and EXPIRE.
func (w *logWriter) locks() {
	w.configure(100_000)
	w.repeat(300, func(i int) op.Op { return op.Set{Key: numbered("early", i), Value: make([]byte, 50), Lock: true} })
	w.repeat(700, func(int) op.Op { return w.lock() })
	w.repeat(200, func(i int) op.Op { return op.Set{Key: numbered("minute", i), TTL: 60_000 + w.Int64N(2), Lock: true} })
	w.repeat(300, func(i int) op.Op { return op.Expire{Key: numbered("early", i), TTL: 100_000, Lock: true} })
	w.now += 70_000
	w.repeat(600, func(int) op.Op { return oneOf(w, w.lock(), w.set()) })
}

func (w *logWriter) loweredLimit() {
	w.configure(1 << 20)
	w.repeat(7000, func(i int) op.Op { return op.Set{Key: numbered("k", i), TTL: 1 + w.Int64N(9000)} })
	w.configure(350_000)
	w.entry(w.set())
	w.entry(groupop.Sweep{Limit: 100})
	if w.level >= op.Tenants {
		w.entry(groupop.Evict{Keep: 1000})
		w.entry(groupop.Evict{Keep: 1000, SpareLong: true})
	}
}

// lockedLists has 70 locked lists as its oldest keys. They expire while they are locked. Then a list of many pages is removed.
func (w *logWriter) lockedLists() {
	w.configure(600_000)
	var pushes []op.Op
	for i := range 70 {
		key := numbered("list", i)
		w.entry(push(key, 1), op.Expire{Key: key, TTL: 100})
		pushes = append(pushes, push(key, 1))
	}
	attempt := w.attempt(1)
	w.entry(txnop.Prepare{Attempt: attempt, Ops: pushes})
	w.entry(push([]byte("long"), 300), op.Expire{Key: []byte("long"), TTL: 500})
	for i := range 100 {
		w.entry(op.Set{Key: numbered("k", i), Value: make([]byte, 5000), TTL: 9000})
	}
	w.now += 600
	w.entry(groupop.Sweep{Limit: 72})
	w.entry(txnop.Finish{Attempt: attempt, Commit: true}, groupop.Sweep{Limit: 1})
}

// sessions fills the group with unacknowledged answers, until sessions end early.
func (w *logWriter) sessions() {
	w.configure(560_000)
	w.repeat(400, func(i int) op.Op { return op.Set{Key: numbered("k", i), Value: make([]byte, 1000), Protect: true} })
	w.repeat(1900, func(i int) op.Op { return op.Set{Key: numbered("small", i), TTL: 9000} })
	w.repeat(60, func(i int) op.Op { return op.OpenSession{TTL: 60_000, Owner: uint64(100 + i)} })
	for i := range uint64(400) {
		read := txnop.Txn{Then: []op.Op{op.Get{Key: []byte("k0")}}}
		w.commands(op.Command{Session: 1 + w.Uint64N(60), Sequence: i + 1, Op: read})
		if i == 200 {
			w.repeat(20, func(i int) op.Op { return op.Delete{Key: numbered("k", i+1)} })
		}
	}
}

func (w *logWriter) eventsAndAnswers() {
	w.configure(100_000)
	emit := outboxop.Emit{Key: []byte("a"), Outbox: []byte("orders"), Body: make([]byte, 300), Keep: 60_000}
	w.repeat(400, func(int) op.Op { return emit })
	w.repeat(600, func(i int) op.Op {
		answer := op.Set{Key: op.AttachedKey(1, op.AnswerKind, numbered("", i)), Value: make([]byte, 50), TTL: 9000, Rationed: true}
		return oneOf[op.Op](w, emit, answer, w.set(), txnop.Txn{Then: []op.Op{w.set(), emit}})
	})
}

// oneSlot lets the number of keys in a slot pass the points where S3-FIFO's lists of evicted keys double.
func (w *logWriter) oneSlot() {
	for keys := range int64(30) {
		w.configure((245 + keys) * 71)
		w.repeat(100, func(int) op.Op { return op.Set{Key: numbered("{s}", 1000+w.IntN(600))} })
	}
}

// fewVolatileKeys touches keys with a TTL while they shrink to a hundredth of the group.
func (w *logWriter) fewVolatileKeys() {
	w.configure(80_000)
	for i := range 250 {
		w.repeat(8, func(j int) op.Op { return op.Set{Key: numbered("volatile", j), TTL: 9000} })
		w.touches = [][]byte{[]byte("volatile0")}
		w.entry(op.Set{Key: numbered("k", i), Value: make([]byte, 300)})
	}
}

func (w *logWriter) scriptsOverLimit() {
	w.configure(100_000, rule.Rule{Prefix: "a", MaxBytes: 1 << 20})
	for _, overdraft := range []op.Overdraft{op.NoOverdraft, op.SmallOverdraft, op.FullOverdraft} {
		ticket := op.Ticket{Reservation: 1, Overdraft: overdraft}.Compare(0)
		w.repeat(400, func(int) op.Op { return txnop.Txn{Compares: []op.Compare{ticket}, Then: []op.Op{w.set()}} })
	}
}

func (w *logWriter) stagedPieces() {
	w.configure(100_000)
	w.repeat(400, func(int) op.Op { return w.set() })
	piece := make([]byte, 512<<10)
	for i := range 66 {
		w.entry(op.Attach{Key: op.AttachedKey(1, op.PieceKind, numbered("", i)), Value: piece}, w.set())
	}
}
