package admin

import "testing"

func TestEachGroupsChangesCountOnce(t *testing.T) {
	saved := changeCounts{{"n1", 1}: 100, {"n2", 1}: 40, {"n1", 2}: 7}
	for want, now := range map[uint64]changeCounts{
		0:  saved,
		12: {{"n1", 1}: 110, {"n2", 1}: 49, {"n1", 2}: 9},
		3:  {{"n2", 1}: 3, {"n1", 2}: 7}, // n2 has started again
		5:  {{"n1", 3}: 5},
	} {
		if got := now.since(saved); got != want {
			t.Errorf("%v: %d changes, want %d", now, got, want)
		}
	}
}
