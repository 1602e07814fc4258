package reads

import (
	"testing"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/shard/internal/group"
)

// TestReadsOfAKeyShareAnAnswer, and get no other one.
func TestReadsOfAKeyShareAnAnswer(t *testing.T) {
	t.Parallel()
	var waiting []remoteRead
	got := map[int]int64{} // the answer to each of waiting
	add := func(req op.Request) {
		i := len(waiting)
		waiting = append(waiting, remoteRead{req: req, reply: group.ReplyFunc(func(res op.Result) {
			if _, twice := got[i]; twice {
				t.Errorf("read %d has two answers", i)
			}
			got[i] = res.Number
		})})
	}
	for range 100 {
		for _, key := range []string{"hot", "other"} {
			add(op.Request{Level: op.Fresh, Op: op.Get{Key: []byte(key)}})
		}
		add(op.Request{Level: op.Linearizable, Op: op.Get{Key: []byte("hot")}})
		add(op.Request{Level: op.Fresh, Op: op.MGet{Keys: [][]byte{[]byte("hot")}}})
		add(op.Request{})
	}
	once := withoutRepeats(waiting)
	if len(once) != 5 {
		t.Fatalf("%d questions for 5 different reads", len(once))
	}
	for i, r := range once {
		r.reply.Reply(op.Result{Number: int64(i)})
	}
	for i := range waiting {
		if got[i] != int64(i%5) {
			t.Errorf("read %d has the answer to question %d", i, got[i])
		}
	}
}
