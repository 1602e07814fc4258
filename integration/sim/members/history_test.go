package members

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/simcluster"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/placement"
)

// TestSimAllNodesKnowWhatHasHappened, also one that came late, and after restarts.
func TestSimAllNodesKnowWhatHasHappened(t *testing.T) {
	simcluster.Run(t, 1, func(t *testing.T, c *simcluster.Cluster) {
		began := time.Now().UnixMilli()
		c.Join("n4")
		c.SetNode("n2", "leaving")
		c.Settle("off n2", func(m placement.Map) bool { return len(m.Replicas("n2")) == 0 && !slices.Contains(m.Voters(), "n2") })
		c.SetNode("n2", "removed")
		c.Halt("n2")
		delete(c.Nodes, "n2")
		c.Init = append(c.Init[:1], c.Init[2:]...)
		c.Halt("n1")
		c.Do(clusterop.SetConfig{Name: "max-bytes", Value: "9MiB"}, op.Local)
		c.Restart("n1")
		c.WaitReady()
		time.Sleep(5 * time.Second)

		all := c.HistoryAt("n4", 0)
		text := ""
		for i, e := range all {
			text += e.String() + "\n"
			if e.Number != uint64(i)+1 || i > 0 && (e.Time < began || e.Time > time.Now().UnixMilli()) {
				t.Errorf("%+v is number %d", e, i+1)
			}
		}
		want := []string{
			"the cluster has formed; number of nodes: 3", "n4 has joined", "n2 is leaving", "group 1: the replica on n2, which is leaving, moves to n4",
			"done: group 1: the replica on n2, which is leaving, moves to n4", "n2 was removed", "max-bytes is 9MiB now",
		}
		if text != strings.Join(want, "\n")+"\n" {
			t.Errorf("got\n%swant\n%s", text, strings.Join(want, "\n"))
		}
		for _, id := range []string{"n1", "n3"} {
			if got := c.HistoryAt(id, 0); !reflect.DeepEqual(got, all) {
				t.Errorf("%s has %s, n4 has %s", id, fmt.Sprint(got), fmt.Sprint(all))
			}
		}
		if got := c.HistoryAt("n1", 6); len(got) != 1 || got[0].Value != "9MiB" {
			t.Errorf("behind event 6: %v", got)
		}
	})
}
