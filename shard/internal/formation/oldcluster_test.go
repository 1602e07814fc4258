package formation

import (
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/internal/op/compat"
)

func TestAClusterThatIsTooOldNeedsAFullStop(t *testing.T) {
	t.Parallel()
	const updated, earlier, unreleased, silent = "updated", "earlier", "unreleased", "silent"
	for name, tc := range map[string]struct {
		n1, n2 string
		waited time.Duration
		want   Action
		text   string
	}{
		"all are updated":                    {updated, updated, 0, Resume, ""},
		"the others may be about to stop":    {earlier, earlier, 0, Wait, "runs on n1, n2"},
		"a rolling upgrade":                  {earlier, earlier, stopPatience, Exit, "ringraft cluster upgrade with release 1.5"},
		"two have restarted together":        {updated, earlier, time.Hour, Exit, "runs on n2"},
		"one of the others is unreachable":   {silent, earlier, time.Hour, Exit, "runs on n2"},
		"the others speak another protocol":  {unreleased, unreleased, stopPatience, Exit, "runs on n1, n2"},
		"silence proves no full stop":        {silent, silent, time.Hour, Wait, "start n1, n2"},
		"a silent node may be back soon":     {updated, silent, silencePatience - 1, Wait, "start n2"},
		"a majority does without a dead one": {updated, silent, silencePatience, Resume, ""},
	} {
		f := Facts{Flags: Flags{Node: "n3"}, Disk: memberDisk("n3", "own", founded)}
		f.Disk.Map.FeatureLevel = compat.Oldest - 1
		for node, state := range map[string]string{"n1": tc.n1, "n2": tc.n2} {
			a := Answer{Contact: Contact{Address: "own:" + node, Node: node}}
			other := Facts{Flags: Flags{Node: node, Peer: a.Address}, Disk: memberDisk(node, "own", founded)}
			switch state {
			case updated, earlier:
				a.Greeting = other.Greet(Asker{Node: "n3", Incarnation: f.Disk.Incarnation, Member: true})
				a.Greeting.RaisesLevel = a.Greeting.RaisesLevel && state == updated
			case unreleased:
				a.Failure = otherVersionBeforeReleases
			}
			f.Answers = append(f.Answers, a)
		}
		d := f.decideFullStop(tc.waited)
		text := d.Reason
		if d.Err != nil {
			text = d.Err.Error()
		}
		if !f.needsFullStop() || d.Action != tc.want || !strings.Contains(text, tc.text) {
			t.Errorf("%s: %s, %q; want %s, %q", name, d.Action, text, tc.want, tc.text)
		}
	}
}
