package cacheaside

import "testing"

// TestKeptValuesAreUsedUntilTheirTime by either clock: the process may have been paused, or its clock set back.
func TestKeptValuesAreUsedUntilTheirTime(t *testing.T) {
	t.Parallel()
	var s nearShard
	s.most = 1 << 20
	g := new(nearGroup)
	g.until.set(100, 1100)
	s.put("k", &nearValue{found: true, group: g}, 0)
	s.put("ends", &nearValue{found: true, group: g, ends: 50}, 0)
	for _, tt := range []struct {
		key             string
		monotonic, wall int64
		want            bool
	}{
		{"k", 99, 1099, true}, {"k", 100, 1099, false}, {"k", 99, 1100, false}, {"ends", 49, 1049, true}, {"ends", 50, 1050, false}, {"none", 0, 1000, false},
	} {
		if got := s.find(tt.key, tt.monotonic, tt.wall) != nil; got != tt.want {
			t.Errorf("%s at %d and %d: used %v, want %v", tt.key, tt.monotonic, tt.wall, got, tt.want)
		}
	}
	g.until.set(0, 0)
	if s.find("k", 1, 1) != nil {
		t.Error("it is used after changes were missed")
	}
}

func TestAReadThatOverlapsAnOwnWriteIsNotKept(t *testing.T) {
	t.Parallel()
	s := nearShard{most: 1 << 20}
	g := new(nearGroup)
	g.until.set(100, 100)
	before := s.ownWrites.Load()
	s.noteOwnWrite("k")
	s.put("k", &nearValue{found: true, group: g}, before)
	if s.find("k", 1, 1) != nil {
		t.Error("the value from before the write is kept")
	}
}
