package health

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/internal/sys/timeshift"
	"github.com/ringraft/ringraft/placement"
)

// clockSkew is the smallest difference between the times in two statuses that counts as a problem, in ms. They are taken within about
// a second.
const clockSkew = 3000

// checkClocks adds at most one problem, and returns its sentence with the difference.
func (d *diagnosis) checkClocks(m placement.Map, answers []clusterop.NodeStatus) (sentence string) {
	timed := slices.DeleteFunc(slices.Clone(answers), func(s clusterop.NodeStatus) bool { return s.Time == 0 })
	if len(timed) == 0 {
		return ""
	}
	var differences []string
	for _, s := range timed {
		if s.Clock.Skew != 0 {
			d.add(ClocksDiffer, noGroup, s.Node)
			differences = append(differences, "the clock of "+s.Node+" is "+aheadOrBehind(s.Clock.Skew))
		}
	}
	if len(differences) > 0 {
		return names(differences) + " the majority's, so other nodes lead: synchronize " + plural(len(differences), "it", "them") + " with NTP"
	}
	byTime := func(a, b clusterop.NodeStatus) int { return cmp.Compare(a.Time, b.Time) }
	slow, fast := slices.MinFunc(timed, byTime), slices.MaxFunc(timed, byTime)
	apart := "the clock of " + fast.Node + " is " + aheadOrBehind(fast.Time-slow.Time) + " that of " + slow.Node
	if slow.Clock.Disputed && slow.Node != fast.Node {
		d.add(ClocksDiffer, noGroup, slow.Node, fast.Node)
		return apart + ", and no majority agrees, so the cluster keeps its own time: synchronize them with NTP"
	}
	if fast.Time-slow.Time >= clockSkew {
		d.add(ClocksDiffer, noGroup, slow.Node, fast.Node)
		return apart + ": synchronize them with NTP"
	}
	if slow.Clock.Step == 0 {
		return d.checkGroupTimes(timed)
	}
	d.add(ClocksDiffer, noGroup, slow.Node)
	sentence = "the cluster's time is " + aheadOrBehind(-slow.Clock.Step) + " the clocks of its nodes: "
	return sentence + "it follows them within seconds"
}

// checkGroupTimes names the group that is furthest ahead of cluster time, if any is.
func (d *diagnosis) checkGroupTimes(answers []clusterop.NodeStatus) (sentence string) {
	var most int64
	var leader string
	for _, s := range answers {
		for _, r := range s.Replicas {
			excess := timeshift.Excess(r.Time, s.Clock.Cluster)
			if r.Role == RoleLeader && s.Clock.Cluster != 0 && excess > most {
				most = excess
				leader = s.Node
				sentence = fmt.Sprintf("the time of group %d is %s the cluster's: ", r.Group, aheadOrBehind(excess))
			}
		}
	}
	if most == 0 {
		return ""
	}
	d.add(ClocksDiffer, noGroup, leader)
	return sentence + "its leader sets it right within seconds"
}

// aheadOrBehind returns words such as "2 h ahead of" for a difference in ms.
func aheadOrBehind(ms int64) string {
	seconds := (max(ms, -ms) + 500) / 1000
	if ms < 0 {
		return Roughly(1000*seconds) + " behind"
	}
	return Roughly(1000*seconds) + " ahead of"
}
