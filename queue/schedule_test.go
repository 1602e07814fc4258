package queue_test

import (
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/client/direct"
	"github.com/ringraft/ringraft/integration/testkit/testhash"
	"github.com/ringraft/ringraft/internal/data/collection"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/queue"
)

// TestABadScheduleBlocksNoOtherJob: a process that knows another zone has stored it, and its job is first in line.
func TestABadScheduleBlocksNoOtherJob(t *testing.T) {
	t.Parallel()
	c := start(t)
	for _, test := range []struct {
		queue, order string
		claims       int
		want         queue.State
	}{{"alone", "", 1, queue.StateDelayed}, {"together", "", 10, queue.StateDelayed}, {"ordered", "user 7", 1, queue.StateDead}} {
		job := collection.Job{Due: 1, Priority: 1, Order: []byte(test.order)}
		args := [][]byte{[]byte("bad"), []byte("CRON_TZ=Mars/Olympus 0 3 * * *"), job.Append(nil)}
		must[client.Answer](t)(c.Do(t.Context(), direct.Op(op.OnElements(testhash.Hash().QueueKey([]byte(test.queue)), "queue|schedule", args, 1))))
		q := queue.New(c, test.queue)
		must[queue.Pushed](t)(q.Push(t.Context(), queue.Job{Body: []byte("good"), Order: test.order}))
		all, err := q.ClaimWithin(t.Context(), test.claims, time.Minute, "w", 0)
		if err != nil || len(all) != 1 || string(all[0].Body) != "good" {
			t.Fatalf("%s: claimed %+v, %v; want the good job", test.queue, all, err)
		}
		bad, _, err := q.JobsPage(t.Context(), test.want, nil, 10)
		if err != nil || len(bad) != 1 || !strings.Contains(bad[0].Reason, "Mars/Olympus") {
			t.Errorf("%s: the jobs that are %v: %+v, %v; want one with the zone as its reason", test.queue, test.want, bad, err)
		}
	}
}
