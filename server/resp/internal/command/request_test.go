package command

import (
	"bytes"
	"strings"
	"testing"
)

// TestTheKeyOfACommand: operations are sent to the group of this key, one after the other.
func TestTheKeyOfACommand(t *testing.T) {
	t.Parallel()
	table := map[string]*Spec{}
	for _, row := range Table() {
		table[row.Name] = &row
	}
	for _, line := range []string{"set k v", "xadd k * f v", "xgroup create k g 0", "xinfo stream k", "xread count 2 streams k 0", "xreadgroup group g c noack streams k >"} {
		words := bytes.Split([]byte(line), []byte(" "))
		q := Request{Spec: table[string(words[0])], Args: words[1:]}
		if key := q.Key(); string(key) != "k" {
			t.Errorf("%s: %s, want k", line, key)
		}
	}
	q, err := parseStreams("xread", bytes.Fields([]byte("block 1000 count 3 streams a b 1-1 $")))
	if err != nil || string(bytes.Join(append(q.Keys, q.IDs...), []byte(" "))) != "a b 1-1 $" || string(q.count) != "3" {
		t.Errorf("%s %s %s, %v", q.Keys, q.IDs, q.count, err)
	}
	if _, err := parseStreams("xread", bytes.Fields([]byte("block -1 streams a 0"))); err == nil || !strings.Contains(err.Error(), "negative") {
		t.Errorf("negative timeout: %v", err)
	}
}
