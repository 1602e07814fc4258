// Package archivehealth sums up what the nodes report about a cluster's archive. The diagnosis, metrics, doctor and the dashboard share it.
package archivehealth

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/ringraft/ringraft/internal/op/clusterop"
)

// These are the losses that docs/backup.md allows.
const (
	maxAge = time.Minute     // of the newest restore point. Even an idle cluster makes two in that time
	maxLag = 5 * time.Second // of the log of a cluster's only group
)

// gapLife is how long a gap is a warning.
const gapLife = time.Hour

// locationAdvice is for a cluster that has not chosen a location, or cannot store one at its feature level.
const locationAdvice = "start all nodes with the same --archive, or run ringraft cluster config set archive LOCATION"

// Summary is the state of a cluster's archive.
type Summary struct {
	Location string `json:"location"`
	// Newest is the time of the newest restore point in ms since the Unix epoch, or 0 if no node knows one.
	Newest int64 `json:"newest"`
	// AgeMillis is the age of that point. Without one, it is the longest time that a node has waited.
	AgeMillis int64 `json:"age_ms"`
	// Warnings each say what to do.
	Warnings []string `json:"warnings"`
}

// Age returns the age of the newest restore point that a node knows, or else the time since it began to archive. The node must have
// an archive.
func Age(node clusterop.NodeStatus) time.Duration {
	since := cmp.Or(node.Archive.Newest, node.Archive.Started)
	return time.Duration(max(cmp.Or(node.Clock.Wall, node.Time)-since, 0)) * time.Millisecond
}

// Summarize returns nil if no node reports an archive. It ignores nodes that are down.
func Summarize(nodes []clusterop.NodeStatus) *Summary {
	var archiving []clusterop.NodeStatus
	var others []string
	for _, node := range nodes {
		switch {
		case node.Archive != nil:
			archiving = append(archiving, node)
		case node.State != "down":
			others = append(others, node.Node)
		}
	}
	if len(archiving) == 0 {
		return nil
	}
	// A node that has just started has a low age, but must not hide an old restore point.
	best := slices.MaxFunc(archiving, func(a, b clusterop.NodeStatus) int {
		return cmp.Or(cmp.Compare(a.Archive.Newest, b.Archive.Newest), cmp.Compare(Age(a), Age(b)))
	})
	s := &Summary{Location: best.Archive.Location, Newest: best.Archive.Newest, AgeMillis: Age(best).Milliseconds(), Warnings: []string{}}
	var lag time.Duration
	for _, node := range archiving {
		lag = max(lag, time.Duration(node.Archive.Lag)*time.Millisecond)
	}
	switch {
	case Age(best) > maxAge:
		s.warn("the archive is behind, %s: check the store and the nodes' logs", s.describeAge())
	case lag > maxLag && s.Newest != 0:
		s.warn("the archive is behind, it lacks over %v of writes: check the speed of the store", maxLag)
	}
	s.checkUploads(archiving)
	if len(others) > 0 {
		s.warn("no archive is set on %s: %s", strings.Join(others, ", "), locationAdvice)
	}
	s.checkLocations(archiving)
	s.checkGaps(archiving)
	return s
}

// String returns one line with the location and the age.
func (s *Summary) String() string {
	return fmt.Sprintf("archive: %s, in %s", s.describeAge(), s.Location)
}

func (s *Summary) describeAge() string {
	age := (time.Duration(s.AgeMillis) * time.Millisecond).Round(time.Second)
	if s.Newest == 0 {
		return fmt.Sprintf("no restore point was made since the start %v ago", age)
	}
	return fmt.Sprintf("the newest restore point is %v old", age)
}

func (s *Summary) warn(format string, args ...any) {
	s.Warnings = append(s.Warnings, fmt.Sprintf(format, args...))
}

func (s *Summary) checkUploads(nodes []clusterop.NodeStatus) {
	byProblem := namesBy(nodes, func(a *clusterop.ArchiveStatus) string { return a.Problem })
	delete(byProblem, "")
	for _, problem := range slices.Sorted(maps.Keys(byProblem)) {
		s.warn("uploads to the archive fail on %s: %s", strings.Join(byProblem[problem], ", "), problem)
	}
}

func (s *Summary) checkLocations(nodes []clusterop.NodeStatus) {
	byLocation := namesBy(nodes, func(a *clusterop.ArchiveStatus) string { return a.Location })
	if len(byLocation) == 1 {
		s.checkSharing(nodes)
		return
	}
	var uses []string
	for _, location := range slices.Sorted(maps.Keys(byLocation)) {
		uses = append(uses, location+" on "+strings.Join(byLocation[location], ", "))
	}
	s.warn("the nodes have different archives (%s): %s", strings.Join(uses, "; "), locationAdvice)
}

func (s *Summary) checkSharing(nodes []clusterop.NodeStatus) {
	var apart []string
	for _, node := range nodes {
		if node.Archive.Unshared {
			apart = append(apart, node.Node)
		}
	}
	if len(apart) > 0 {
		s.warn("the archive is not shared with %s: mount the same directory at %s on all nodes, or use a bucket", strings.Join(apart, ", "), s.Location)
	}
}

func (s *Summary) checkGaps(nodes []clusterop.NodeStatus) {
	newest := slices.MaxFunc(nodes, func(a, b clusterop.NodeStatus) int { return cmp.Compare(a.Archive.LastGap, b.Archive.LastGap) })
	end := time.UnixMilli(newest.Archive.LastGap)
	if newest.Archive.LastGap != 0 && time.UnixMilli(cmp.Or(newest.Clock.Wall, newest.Time)).Sub(end) < gapLife {
		s.warn("the archive has a gap before %s: ringraft archive status shows which times can be restored", end.UTC().Format(time.RFC3339))
	}
}

// namesBy groups the names of nodes by a field of their status.
func namesBy(nodes []clusterop.NodeStatus, field func(*clusterop.ArchiveStatus) string) map[string][]string {
	names := map[string][]string{}
	for _, node := range nodes {
		value := field(node.Archive)
		names[value] = append(names[value], node.Node)
	}
	return names
}
