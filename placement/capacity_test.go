package placement

import "testing"

func TestCapacityHasTheUnitsOfRedis(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]int64{
		"2000000": 2e6, "2000k": 2e6, "2048kb": 2 << 20, "5m": 5e6, "5MB": 5 << 20, "1g": 1e9, "1Gb": 1 << 30, "1GiB": 1 << 30, "0": MaxCapacity,
		"": 0, "gb": 0, "-1": 0, "1.5gb": 0, "1tb": 0, "1kb": 0, "99999999999gb": 0,
	} {
		if got, err := ParseCapacity(text); got != want || (err != nil) != (want == 0) {
			t.Errorf("%q: %d, %v; want %d", text, got, err, want)
		}
	}
}

func TestTheLargestGroupHasRoomForItsShare(t *testing.T) {
	t.Parallel()
	m := Map{Slots: []uint64{1, 2, 1, 3}}
	m.Settings.MaxBytes = 1 << 29
	if m.Capacity() != 1<<30 {
		t.Errorf("max-bytes is %d, and the capacity %d; want half a GiB, and one", m.Settings.MaxBytes, m.Capacity())
	}
}
