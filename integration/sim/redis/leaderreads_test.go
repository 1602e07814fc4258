package redis

import (
	"testing"
	"time"
)

func TestSimALeadersReadsPassAWriteInFlight(t *testing.T) {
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
		m.wantRounds(reader, "MGET {k}a {k}b", "old\r\n$3\r\nold", 0)
		m.wantRounds(reader, "STRLEN {k}b", "3", 0)

		if reply, err := writer.Read(); reply != "+OK\r\n" {
			t.Fatalf("MSET: %q, %v", reply, err)
		}
		m.wantRounds(reader, "GET {k}a", "new", 0)
	})
}
