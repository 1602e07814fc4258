package fsmtest

import (
	"bytes"
	"fmt"
	"slices"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/groupop"
	"github.com/ringraft/ringraft/internal/op/txnop"
	"github.com/ringraft/ringraft/raftfsm"
)

// EntryOf encodes an entry of operations without a session.
func EntryOf(time int64, touches [][]byte, ops ...op.Write) []byte {
	return EntryOfCommands(time, touches, Plain(ops)...)
}

func EntryOfCommands(time int64, touches [][]byte, commands ...op.Command) []byte {
	var eb op.EntryBuilder
	for _, c := range commands {
		eb.Add(op.AppendCommand(nil, c))
	}
	return eb.Build(time, touches)
}

func Plain(ops []op.Write) []op.Command {
	commands := make([]op.Command, len(ops))
	for i, o := range ops {
		commands[i].Op = o
	}
	return commands
}

func CommandLog(index uint64, entry []byte) *raft.Log {
	return &raft.Log{Index: index, Type: raft.LogCommand, Data: entry}
}

// ApplyEntry applies an entry at the next index.
func ApplyEntry(t Failer, f *raftfsm.FSM, entry []byte) []op.Result {
	t.Helper()
	answer := f.Apply(CommandLog(f.Applied()+1, entry))
	results, ok := answer.([]op.Result)
	if !ok {
		t.Fatalf("answer %v, want results", answer)
	}
	return results
}

// Do applies an entry of these operations at the next index.
func Do(t Failer, f *raftfsm.FSM, time int64, ops ...op.Write) []op.Result {
	t.Helper()
	return ApplyEntry(t, f, EntryOf(time, nil, ops...))
}

// Run applies one command in an entry of its own.
func Run(t Failer, f *raftfsm.FSM, time int64, c op.Command) op.Result {
	t.Helper()
	return ApplyEntry(t, f, EntryOfCommands(time, nil, c))[0]
}

// Open opens a session that ends after op.MinSessionTTL.
func Open(t Failer, f *raftfsm.FSM, time int64) uint64 {
	t.Helper()
	res := Do(t, f, time, op.OpenSession{TTL: op.MinSessionTTL})[0]
	if res.Err != nil {
		t.Fatalf("open a session: %v", res.Err)
	}
	return uint64(res.Number)
}

// Fill stores n records of size bytes each, at keys k0, k1 …
func Fill(t testing.TB, f *raftfsm.FSM, n, size int) {
	t.Helper()
	for batch := range slices.Chunk(make([]int, n), 100) {
		var ops []op.Write
		for range batch {
			i := int(f.Stats().Keys) + len(ops)
			ops = append(ops, op.Set{Key: fmt.Appendf(nil, "k%d", i), Value: bytes.Repeat([]byte{byte(i)}, size)})
		}
		Do(t, f, 0, ops...)
	}
}

// Draft stores a value in parts, and returns the transaction that gives it to key.
func Draft(t *testing.T, f *raftfsm.FSM, now int64, key string, value []byte) txnop.Txn {
	t.Helper()
	o := op.DraftString{OnSlot: op.XXHash.SlotOf([]byte(key)), Length: int64(len(value))}
	for part := range slices.Chunk(value, 3*StringPage) {
		o.Part = part
		res := Do(t, f, now, o)[0]
		if res.Err != nil || res.Unmet {
			t.Fatalf("the part at %d: %+v", o.At, res)
		}
		o.ID = uint64(res.Number)
		o.Base = res.Version
		o.At += int64(len(part))
	}
	return txnop.Txn{
		Compares: []op.Compare{{Key: op.DraftKey(o.OnSlot, o.ID), Cond: op.Cond{Kind: op.CondVersion, Version: o.Base}}},
		Then:     []op.Op{op.CommitString{Key: []byte(key), ID: o.ID}},
	}
}

func SweepAll(t Failer, f *raftfsm.FSM) {
	t.Helper()
	for f.Usage().SweepDue(0) {
		if Do(t, f, 0, groupop.Sweep{Limit: 512})[0].Number == 0 {
			t.Fatalf("a sweep is due, and does nothing")
		}
	}
}

// SameResults compares all but the wording of errors.
func SameResults(got, want []op.Result) bool {
	var wordless func(results []op.Result) []op.Result
	wordless = func(results []op.Result) []op.Result {
		results = slices.Clone(results)
		for i := range results {
			if err := results[i].Err; err != nil {
				results[i].Err = &op.Error{Kind: err.Kind}
			}
			results[i].Results = wordless(results[i].Results)
		}
		return results
	}
	encoded := func(results []op.Result) (all []byte) {
		for _, res := range wordless(results) {
			all = res.AppendTo(all)
		}
		return all
	}
	return len(got) == len(want) && bytes.Equal(encoded(got), encoded(want))
}

// In is a command of session 1.
func In(sequence uint64, o op.Op) op.Command {
	return op.Command{Session: 1, Sequence: sequence, Op: o}
}

func Encoded(res op.Result) []byte { return res.AppendTo(nil) }

// KindOf returns the kind of a result's error, 0 for none.
func KindOf(res op.Result) op.Kind {
	if res.Err == nil {
		return 0
	}
	return res.Err.Kind
}
