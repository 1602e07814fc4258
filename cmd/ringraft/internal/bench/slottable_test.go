package bench

import (
	"strings"
	"testing"
)

func TestSlotsGoToTheirMasters(t *testing.T) {
	const nodes = `a :7000@17000 myself,master - 0 0 1 connected 0-99 101 [101->-b]
b 10.0.0.2:7001@17001,two.example master - 0 0 2 connected 100
c ::1:7002@17002 master - 0 0 3 connected 102-16383
d 10.0.0.4:7003@17003 slave a 0 0 1 connected
`
	table, err := parseNodes(nodes, "seed")
	if err != nil {
		t.Fatal(err)
	}
	for slot, want := range map[int]string{0: "seed:7000", 100: "10.0.0.2:7001", 101: "seed:7000", 16383: "[::1]:7002"} {
		if table[slot] != want {
			t.Errorf("slot %d: got %s, want %s", slot, table[slot], want)
		}
	}
	for last, want := range map[string]string{"16382": "slot 16383 has no master", "16384": "no range of slots", "x": "no range of slots"} {
		_, err := parseNodes(strings.Replace(nodes, "16383", last, 1), "seed")
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("last slot %s: got %v, want %s", last, err, want)
		}
	}
}
