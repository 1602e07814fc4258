package budget

import (
	"errors"
	"testing"
)

func TestLongValuesBorrowSpareMemory(t *testing.T) {
	t.Parallel()
	const mib = 1 << 20
	b := New(10 * mib)
	b.Spare = func() int64 { return 100 * mib }
	first, second := b.Open(func(string) {}), b.Open(func(string) {})
	want := func(when string, used, lent int64) {
		t.Helper()
		if b.Used() != used*mib || b.Lent() != lent*mib || first.Ended() || second.Ended() {
			t.Fatalf("%s: %d bytes are used, and %d lent; want %d and %d MiB, and no ended account", when, b.Used(), b.Lent(), used, lent)
		}
	}
	if err := errors.Join(first.Afford(55*mib), first.Borrow(55*mib)); err != nil || first.Afford(mib) == nil {
		t.Fatalf("half of all memory: %v; or more is affordable", err)
	}
	want("after a loan", 0, 55)
	first.Add(-55 * mib)
	first.Add(55 * mib)
	first.EndCredit()
	want("after the value has passed to another part", 0, 55)
	if shortage, refused := errors.AsType[*Shortage](second.Borrow(56 * mib)); !refused || shortage.Limit != 55*mib {
		t.Fatalf("more than there is: %v", shortage)
	}
	if err := second.Borrow(50 * mib); err != nil {
		t.Fatal(err)
	}
	want("with a loan for a part", 5, 100)
	second.Close()
	want("after a close", 0, 55)
	first.Add(-54 * mib)
	first.EndCredit()
	want("after the end of the credit", 1, 0)
	first.Add(20 * mib)
	if !first.Ended() {
		t.Error("short values exceed the limit")
	}
}
