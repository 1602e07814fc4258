package records_test

import (
	"bytes"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/groupop"
	. "github.com/ringraft/ringraft/raftfsm/internal/fsmtest"
)

// TestOnlyHashesWithExpiringFieldsAreIndexed, also after a restart.
func TestOnlyHashesWithExpiringFieldsAreIndexed(t *testing.T) {
	t.Parallel()
	key := []byte("hash")
	element := func(line string) op.Write {
		words := bytes.Fields([]byte(line))
		return op.Element{Key: key, Name: words[0], Args: words[1:]}
	}
	writes := []op.Write{
		element("hset a 1 b 2"), element("hset a 1 long " + strings.Repeat("x", 5000)), element("hdel a"),
		element("hexpire 100 fields 1 a"), element("hexpire 200 fields 1 long"), element("hpersist fields 2 a long"),
		op.Expire{Key: key, TTL: 50_000}, op.Delete{Key: key},
	}
	f := Limited(1 << 20)
	settings := f.Settings()
	settings.Corrected = true
	settings.LikeRedis = true
	settings.DensePages = true
	settings.Routine = true
	settings.Compact = true
	Do(t, f, 1000, groupop.Configure{Settings: settings})
	random := rand.New(rand.NewPCG(1, 2))
	for step := range 300 {
		Do(t, f, 1000, writes[random.IntN(len(writes))])
		if step%20 == 0 {
			f = Restored(t, Persist(t, TakeSnapshot(t, f)))
		}
		f.Reads().View(key, 1000, nil, func(v op.GroupView) {
			root, _ := v.Lookup(key)
			want := op.FirstFieldDeadline(v, key, root) != 0
			index := f.State().Records().FieldIndex()
			if index.Empty() == want || want && !index.InSlot(op.XXHash.SlotOf(key)) {
				t.Fatalf("step %d: a field expires: %v; the index is empty: %v", step, want, index.Empty())
			}
		})
	}
}
