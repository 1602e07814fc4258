package group

import (
	"testing"

	"github.com/ringraft/ringraft/internal/op/groupop"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/raftfsm"
)

// TestTheMapTellsHowASplitHasEnded, but not while it has the change, nor if it is from before.
func TestTheMapTellsHowASplitHasEnded(t *testing.T) {
	t.Parallel()
	line := raftfsm.Lineage{Split: 5, Since: 100, Open: true}
	group := func(id, parent, since, change uint64) placement.Group {
		g := placement.Group{ID: id, Parent: parent, Since: since}
		if change != 0 {
			g.Change = &placement.Change{ID: change}
		}
		return g
	}
	for name, test := range map[string]struct {
		epoch  uint64
		groups []placement.Group
		known  bool
		gone   bool
	}{
		"from before the change":               {4, []placement.Group{group(1, 0, 0, 0)}, false, false},
		"with the change":                      {5, []placement.Group{group(1, 0, 0, 5)}, false, false},
		"with the child":                       {6, []placement.Group{group(1, 0, 0, 0), group(2, 1, 100, 0)}, true, true},
		"with the child and the next change":   {7, []placement.Group{group(1, 0, 0, 7), group(2, 1, 100, 0)}, true, true},
		"without the child":                    {6, []placement.Group{group(1, 0, 0, 0)}, true, false},
		"with an older child":                  {6, []placement.Group{group(1, 0, 0, 0), group(2, 1, 50, 0)}, true, false},
		"with a child of another group":        {6, []placement.Group{group(1, 0, 0, 0), group(3, 2, 100, 0)}, true, false},
		"without the child, and with a change": {7, []placement.Group{group(1, 0, 0, 7)}, true, false},
	} {
		end, known := EndOfSplit(line, &placement.Map{Epoch: test.epoch, Groups: test.groups}, 1)
		if want := (groupop.EndSplit{Change: 5, Gone: test.gone}); known != test.known || known && end != want {
			t.Errorf("a map %s: %+v, %t, want %+v, %t", name, end, known, want, test.known)
		}
	}
}
