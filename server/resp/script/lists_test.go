package script

import (
	"fmt"
	"runtime"
	"strings"
	"testing"
)

// lender answers each command with a stream's entries, and compares its loans with the heap.
type lender struct {
	plainHost
	entries    int
	heapBefore int64
	lent       int64
	worstLack  int64 // by how much the heap has been over the loans
}

func (l *lender) Call([][]byte, int) ([]byte, error) {
	const entry = "*2\r\n$8\r\n123456-1\r\n*2\r\n$5\r\nfield\r\n$16\r\n0123456789abcdef\r\n"
	reply := fmt.Appendf(nil, "*%d\r\n%s", l.entries, strings.Repeat(entry, l.entries))
	l.heapBefore = liveHeap()
	runtime.KeepAlive(reply)
	return reply, nil
}

func (l *lender) Lend(bytes int) bool {
	l.lent += int64(bytes)
	l.worstLack = max(l.worstLack, liveHeap()-l.heapBefore-l.lent)
	return true
}

func TestTheHostCountsAllMemoryOfARunThatBorrows(t *testing.T) {
	p := NewPool()
	p.Share(8<<20, func(int64) {})
	script, err := compile("return #redis.call('xrange', 's', '-', '+')")
	if err != nil {
		t.Fatal(err)
	}
	host := &lender{entries: 50_000}
	answer, err := p.Run(t.Context(), script, Invocation{}, host)
	if answer != int64(host.entries) || host.lent == 0 {
		t.Fatalf("got %v and %v, with %d bytes lent", answer, err, host.lent)
	}
	if host.worstLack > 0 {
		t.Errorf("the run had %d bytes more than its host has counted", host.worstLack)
	}
}
