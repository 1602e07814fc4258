package archive

// A cluster that starts with a clock far ahead sees a long outage, and a step back when the clock is set right. By the eras alone, all
// earlier times would move back with that step, although their clock was right. So a step back first shortens an outage that is long enough.
// See docs/decisions/0108-cluster-time.md.

// calendar converts between log time and the wall time that people give and see.
type calendar struct {
	eras
	jumps []clockJump
}

// clockJump is the part of an outage that a step back has revoked.
type clockJump struct {
	end     int64 // cluster time
	length  int64 // ms
	resumed int64 // wall time of the first point after the outage
}

func newCalendar(all eras, points []PointName) calendar {
	c := calendar{eras: all}
	var revoked int64 // by later jumps
	for i := len(points) - 1; i > 0; i-- {
		stopped := all.clusterTime(points[i-1].Time)
		outage := all.clusterTime(points[i].Time) - stopped
		era := all.indexAt(stopped)
		stepBack := all[era].Wall - all.shownOffset(era) - revoked
		if pointReach < stepBack && stepBack <= outage {
			c.jumps = append(c.jumps, clockJump{end: stopped + stepBack, length: stepBack, resumed: c.wallTime(points[i].Time)})
			revoked += stepBack
		}
	}
	return c
}

// wallTime converts a log time.
func (c calendar) wallTime(log int64) int64 {
	cluster := c.clusterTime(log)
	wall := cluster + c.shownOffset(c.indexAt(cluster))
	for _, j := range c.jumps {
		if cluster < j.end {
			wall += j.length
		}
	}
	return wall
}

// offsetOf returns the wall offset of a wall time. A time that a step has skipped counts by the new clocks.
func (c calendar) offsetOf(wall int64) int64 {
	var revoked int64
	for _, j := range c.jumps {
		if wall < j.resumed {
			revoked += j.length
		}
	}
	i := 0
	for i+1 < len(c.eras) && wall-revoked-c.shownOffset(i) >= c.eras[i+1].began() {
		i++
	}
	return c.shownOffset(i) + revoked
}

func (c calendar) wallSpans(spans []Span) (converted []Span) {
	for _, s := range spans {
		converted = append(converted, Span{c.wallTime(s.From), c.wallTime(s.To)})
	}
	return converted
}
