package resp

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/ringraft/ringraft/internal/op"
)

// TestScanFindsEveryKeyThatStays, whatever the count, with thousands of keys in one slot,
// while others go.
func TestScanFindsEveryKeyThatStays(t *testing.T) {
	t.Parallel()
	c := connect(t, newTestNode(t))
	stays := map[string]bool{}
	var lines []string
	for i := range 3000 {
		for _, key := range []string{fmt.Sprintf("{one}stays%d", i), fmt.Sprintf("stays%d", i/3)} {
			stays[key] = true
			lines = append(lines, "SET "+key+" v")
		}
		lines = append(lines, fmt.Sprintf("SET {one}goes%d v", i))
	}
	for i := 0; i < len(lines); i += 500 {
		c.send(lines[i:min(i+500, len(lines))]...)
		for range min(500, len(lines)-i) {
			c.read()
		}
	}
	gone := 0
	for _, count := range []int{1, 10, 700, 100_000} {
		found := map[string]bool{}
		cursor := "0"
		for first := true; first || cursor != "0"; first = false {
			answer := strings.Fields(strings.NewReplacer("[", "", "]", "").Replace(c.do(fmt.Sprintf("SCAN %s COUNT %d", cursor, count))))
			cursor = answer[0]
			for _, key := range answer[1:] {
				found[key] = true
			}
			c.do(fmt.Sprintf("DEL {one}goes%d", gone))
			gone++
		}
		for key := range stays {
			if !found[key] {
				t.Errorf("COUNT %d: %s was not found", count, key)
			}
		}
	}
}

func TestCursorsThatWereNeverGivenEnd(t *testing.T) {
	t.Parallel()
	c := connect(t, newTestNode(t))
	c.want("SET a v", "+OK")
	for _, cursor := range []string{"1", "18446744073709551615", "9223372036854775807"} {
		for range 100_000 {
			answer := c.do("SCAN " + cursor)
			if cursor, _, _ = strings.Cut(strings.TrimPrefix(answer, "["), " "); cursor == "0" {
				break
			}
		}
		if cursor != "0" {
			t.Errorf("the scan did not end, and is at %s", cursor)
		}
	}
}

// TestAScanOfOneTagIsLinear counts the keys that the replica lists.
func TestAScanOfOneTagIsLinear(t *testing.T) {
	t.Parallel()
	const keys = 40_000
	var listed atomic.Int64
	node := newTestNode(t)
	node.bend = func(req op.Request, res op.Result) *op.Error {
		if _, scans := req.Op.(op.Scan); scans {
			listed.Add(int64(len(res.Items)))
		}
		return nil
	}
	c := connect(t, node)
	for first := 0; first < keys; first += 1000 {
		command := words("MSET")
		for i := range 1000 {
			command = append(command, fmt.Sprintf("{bull}:%05d", first+i), "v")
		}
		c.doAll(command)
	}
	for options, want := range map[string]int{"COUNT 10": keys, "COUNT 1000": keys, "COUNT 10000": keys, "MATCH {bull}:1*": 10_000, "MATCH {bull}:0007*": 10} {
		listed.Store(0)
		var found []string
		for cursor := ""; cursor != "0"; {
			reply := c.do("SCAN " + cmp.Or(cursor, "0") + " " + options)
			fields := strings.Fields(strings.NewReplacer("[", "", "]", "").Replace(reply))
			cursor = fields[0]
			found = append(found, fields[1:]...)
		}
		slices.Sort(found)
		distinct := len(slices.Compact(found))
		if len(found) != want || distinct != want {
			t.Errorf("%s: %d keys, %d of them distinct; want %d", options, len(found), distinct, want)
		}
		most := int64(want*5/4 + 100)
		if listed.Load() > most {
			t.Errorf("%s: the replica has listed %d keys, want at most %d", options, listed.Load(), most)
		}
	}
}
