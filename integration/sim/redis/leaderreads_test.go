package redis

import (
	"testing"
	"time"

	"github.com/ringraft/ringraft/internal/testkit/testhash"
	"github.com/ringraft/ringraft/op"
)

func TestSimOnlySingleReadsPassAWriteInFlight(t *testing.T) {
	onMachines(t, func(t *testing.T, m *machines) {
		reader := m.fronts[m.master].Dial()
		writer := m.fronts[m.master].Dial()
		m.timed(writer, "MSET {k}a old {k}b old")
		time.Sleep(100 * time.Millisecond) // the leader gets its lease
		if err := writer.Send("MSET", "{k}a", "new", "{k}b", "new"); err != nil {
			t.Fatal(err)
		}
		time.Sleep(machineTrip / 4)
		m.wantRounds(reader, "GET {k}a", "old", 0)

		var burst []op.Lookup
		for _, key := range [][]byte{[]byte("{k}a"), []byte("{k}b")} {
			burst = append(burst, op.Lookup{Key: key, Slot: testhash.Hash().SlotOf(key), Fresh: true})
		}
		for size, want := range map[int]int{1: 1, 2: 0} {
			answered := m.Nodes[m.master].Node.LookUp(burst[:size], func(int, *op.Result) bool { return true })
			if answered != want {
				t.Errorf("%d of %d reads passed the write, want %d", answered, size, want)
			}
		}

		if reply, err := writer.Read(); reply != "+OK\r\n" {
			t.Fatalf("MSET: %q, %v", reply, err)
		}
		m.wantRounds(reader, "GET {k}a", "new", 0)
	})
}
