package view_test

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/integration/testkit/allocs"
	"github.com/ringraft/ringraft/internal/data/collection"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/sys/reuse"
	"github.com/ringraft/ringraft/raftfsm"
	. "github.com/ringraft/ringraft/raftfsm/internal/fsmtest"
)

// commandOf returns the operation of a line with a name, a key and arguments.
func commandOf(t *testing.T, line string) op.Op {
	words := bytes.Fields([]byte(line))
	o, err := op.OnElements(words[1], string(words[0]), words[2:], 1)
	if err != nil {
		t.Fatal(err)
	}
	return o
}

// withLongCollections returns a group with collections of one to three MB.
func withLongCollections(t *testing.T) *raftfsm.FSM {
	f := NewFSM()
	fill := func(command, element string, perCommand, commands int) {
		for i := range commands {
			line := []byte(command)
			for k := range perCommand {
				line = fmt.Appendf(line, element, i*perCommand+k)
			}
			if res := Do(t, f, 1, commandOf(t, string(line)).(op.Write))[0]; res.Err != nil {
				t.Fatal(res.Err)
			}
		}
	}
	fill("rpush list", " %020d", 1000, 60)
	fill("sadd set", " %020d", 1000, 60)
	fill("zadd sorted", " 1 %020d", 1000, 60)
	fill("hset hash", " %[1]d %010000[1]d", 10, 30)
	fill("xadd stream *", " f %0100d", 1, 20_000)
	return f
}

func TestAReadOfACollectionReservesBeforeItBuildsItsAnswer(t *testing.T) {
	f := withLongCollections(t)
	for _, line := range []string{"lrange list 0 -1", "smembers set", "zrange sorted 0 -1", "hgetall hash", "xrange stream - +"} {
		o := commandOf(t, line).(op.Read)
		want := Read(f, o, 1, nil)
		answer, _ := want.ElementsHere()

		reader := new(StingyReader)
		var res op.Result
		allocated := allocs.By(func() { res, _ = f.Reads().ReadAt(0, o, raftfsm.Reading{Clock: 1, Reader: reader}) })
		hasBuilt := allocated > want.Payload()/3 && !reuse.Poisoning
		if KindOf(res) != op.KindOutOfMemory || hasBuilt {
			t.Fatalf("%s: %v after %d allocated bytes, for an answer of %d", line, res.Err, allocated, want.Payload())
		}
		lacks := reader.Asked[len(reader.Asked)-1]
		if size := want.Payload() + len(answer.List)*collection.ElementMemory; lacks < size*9/10 || lacks > size*11/10 {
			t.Errorf("%s lacks %d bytes, want about %d", line, lacks, size)
		}

		reader.Most = lacks * 5 / 4
		res, _ = f.Reads().ReadAt(0, o, raftfsm.Reading{Clock: 1, Reader: reader})
		if !bytes.Equal(res.AppendTo(nil), want.AppendTo(nil)) {
			t.Errorf("%s with the memory: %d bytes, %v; want %d", line, res.Payload(), res.Err, want.Payload())
		}
	}
	for _, line := range []string{"lrange list 0 599", "hget hash 1", "xrange stream - + count 100", "scard set"} {
		reader := new(StingyReader)
		res, _ := f.Reads().ReadAt(0, commandOf(t, line).(op.Read), raftfsm.Reading{Clock: 1, Reader: reader})
		if res.Err != nil || len(reader.Asked) > 0 {
			t.Errorf("the short answer to %s has asked for %v: %v", line, reader.Asked, res.Err)
		}
	}
}

func TestALookupWithoutMemoryIsNotAnswered(t *testing.T) {
	t.Parallel()
	f := withLongCollections(t)
	for range 10 {
		Do(t, f, 1, op.Splice{Key: []byte("paged"), At: op.AtEnd, Max: 1 << 20, Part: []byte(strings.Repeat("v", 100_000))})
	}
	elements := func(line string) *op.Elements { return new(commandOf(t, line).(op.Elements)) }
	for _, asked := range []op.Lookup{
		{Key: []byte("paged")},
		{Key: []byte("list"), Elements: elements("lrange list 0 -1"), Answer: new(collection.Answer)},
		{Key: []byte("stream"), Elements: elements("xrange stream - +"), Answer: new(collection.Answer)},
		{Key: []byte("hash"), Read: *elements("hgetall hash")},
	} {
		asked.Slot = f.State().SlotHash().SlotOf(asked.Key)
		for most, want := range map[int]int{0: 0, 10 << 20: 1} {
			asked.Reader = &StingyReader{Most: most}
			var lookups raftfsm.Lookups
			lookups.Add(f, &asked, nil)
			if got := lookups.Read(1, func(int, *op.Result) bool { return true }); got != want {
				t.Errorf("%s with %d bytes: %d answers, want %d", asked.Key, most, got, want)
			}
		}
	}
}
