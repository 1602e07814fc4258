package keycount

import "testing"

func TestSumOfDeadlinesDoesNotOverflow(t *testing.T) {
	t.Parallel()
	const deadline = 1 << 62
	var sum, flushed deadlineSum
	for range 9 {
		sum.add(deadline)
	}
	sum.add(-deadline)
	flushed.add(deadline)
	if got := sum.minus(flushed).mean(7); got != deadline {
		t.Errorf("the mean is %d, want %d", got, int64(deadline))
	}
}
