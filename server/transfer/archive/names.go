package archive

import (
	"fmt"
	"strings"
)

// This file has the names of objects. Numbers have a fixed width, so listings come in their order. Times are log times
// in ms since the Unix epoch.

const (
	descriptorName = "ringraft-archive.json"
	basesFolder    = "bases/"
	logFolder      = "log/"
	pointsFolder   = "points/"
	configsFolder  = "configs/"
	erasFolder     = "eras/"
	flushesFolder  = "flushes/"
	clustersFolder = "clusters/"

	basePattern    = basesFolder + "%04d/%013d/%020d-%013d-%016x"
	segmentPattern = logFolder + "%04d/%013d/%020d-%013d-%016x-%d-%d-%t"
	pointPattern   = pointsFolder + "%013d-%d-%s"
	configPattern  = configsFolder + "%013d"
	eraPattern     = erasFolder + "%013d_%d_%d"
	flushPattern   = flushesFolder + "%013d-%04d-%013d-%d-%04x-%t-%s"
)

// Timeline is an unbroken piece of a group's log. A gap or a recovery begins another one.
type Timeline struct {
	Group uint64 `codec:"group" json:"group"`
	Began int64  `codec:"began" json:"timeline"`
}

func (t Timeline) logFolder() string {
	return fmt.Sprintf(logFolder+"%04d/%013d/", t.Group, t.Began)
}

// logAfter returns a name that sorts behind the segments that end at an index or earlier, and before all others.
func (t Timeline) logAfter(index uint64) string {
	return fmt.Sprintf("%s%020d", t.logFolder(), index+1)
}

// Position is an index of a timeline.
type Position struct {
	Timeline
	Index uint64 `codec:"index"`
	Time  int64  `codec:"time"` // of the group
	// Fingerprint is a hash of the entry, or 0 if the log begins behind it. A leader continues a timeline only if its log has the same.
	Fingerprint uint64 `codec:"fingerprint"`
}

// Base is the state of a group at a position. At index 0 it is empty.
type Base struct {
	Position
	size int64
}

func (b Base) name() string {
	return fmt.Sprintf(basePattern, b.Group, b.Began, b.Index, b.Time, b.Fingerprint)
}

func parseBase(name string, size int64) (b Base, ok bool) {
	b.size = size
	_, err := fmt.Sscanf(name, basePattern, &b.Group, &b.Began, &b.Index, &b.Time, &b.Fingerprint)
	return b, err == nil && b.name() == name
}

// Segment has the commands behind the index After, up to its position.
type Segment struct {
	Position
	After uint64
	Bytes int64 // of the commands
	// Sole says that the cluster had no other group until then. So each entry is a restore point.
	Sole bool
	size int64
}

func (s Segment) name() string {
	return fmt.Sprintf(segmentPattern, s.Group, s.Began, s.Index, s.Time, s.Fingerprint, s.After, s.Bytes, s.Sole)
}

func parseSegment(name string, size int64) (s Segment, ok bool) {
	s.size = size
	_, err := fmt.Sscanf(name, segmentPattern, &s.Group, &s.Began, &s.Index, &s.Time, &s.Fingerprint, &s.After, &s.Bytes, &s.Sole)
	return s, err == nil && s.name() == name
}

// continues reports whether the segment has the entry behind an index.
func (s Segment) continues(index uint64) bool { return s.After <= index && index < s.Index }

// PointName is what the name of a point tells.
type PointName struct {
	Time   int64
	Reason string // see clusterop.PointFlush
	groups int    // 0: the groups could not be marked, so it only tells the time of a flush or the like
	size   int64
}

func (p PointName) name() string { return fmt.Sprintf(pointPattern, p.Time, p.groups, p.Reason) }

func parsePoint(name string, size int64) (p PointName, ok bool) {
	p.size = size
	_, err := fmt.Sscanf(name, pointPattern, &p.Time, &p.groups, &p.Reason)
	word := strings.Trim(p.Reason, "abcdefghijklmnopqrstuvwxyz") == ""
	return p, err == nil && word && p.name() == name
}

// configName is the time of the first point that has a configuration.
type configName int64

func (c configName) name() string { return fmt.Sprintf(configPattern, int64(c)) }

func parseConfig(name string, _ int64) (c configName, ok bool) {
	_, err := fmt.Sscanf(name, configPattern, &c)
	return c, err == nil && c.name() == name
}
