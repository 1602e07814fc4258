package op

import (
	"testing"

	"github.com/ringraft/ringraft/internal/data/tree"
)

func TestDeadlinesNeedTheirLevel(t *testing.T) {
	t.Parallel()
	older := Limits{MaxValue: 1, Features: Routine - 1}
	for _, o := range []Op{Set{Key: []byte("k"), TTL: 5, Deadline: 1005}, Expire{Key: []byte("k"), TTL: 5, Deadline: 1005, Lock: true}} {
		if Check(o, older) == nil || Check(Lowered(o, older.Features), older) != nil {
			t.Errorf("%+v must be refused by an older cluster, until it is lowered", o)
		}
	}
	hash := Record{Tree: true, Value: tree.New(nil).AppendTo(make([]byte, treeHead))}.withDeadlines(0, 1005)
	if (&Adopted{Key: []byte("k"), Record: hash}).checkFormat(older) == nil {
		t.Error("an older cluster restores a hash with two deadlines")
	}
}
