package command

import (
	"math"
	"slices"
)

// The geometry of the GEO commands. A score interleaves 26 bits of longitude and of latitude, so each cell of a coarser grid is a range of
// scores. The constants are those of Redis: its dumps must mean the same places here. Libraries for geohashes use other ones.

const (
	maxLongitude = 180
	maxLatitude  = 85.05112878    // where the Mercator square ends
	earthRadius  = 6372797.560856 // m
	halfEquator  = 20037726.37    // m
	scoreBits    = 26             // of each coordinate
	radians      = math.Pi / 180  // in a degree
)

// point is a place on earth, in degrees.
type point struct{ lon, lat float64 }

// cell is column x and row y of a grid that has 2^bits of each.
type cell struct{ x, y, bits uint64 }

// cell returns where p lies in a grid that reaches to the latitudes ±top.
func (p point) cell(bits uint64, top float64) cell {
	size := float64(uint64(1) << bits)
	return cell{uint64((p.lon + maxLongitude) / (2 * maxLongitude) * size), uint64((p.lat + top) / (2 * top) * size), bits}
}

func (c cell) hash() (h uint64) {
	for i := range c.bits + 1 { // the upper edge of the grid takes one more bit
		h |= (c.x>>i&1)<<(2*i+1) | (c.y>>i&1)<<(2*i)
	}
	return h
}

// scores returns the first score in the cell, and the first one behind it.
func (c cell) scores() (from, to uint64) {
	shift := 2 * (scoreBits - c.bits)
	return c.hash() << shift, (c.hash() + 1) << shift
}

// corners returns the southwest and the northeast corner.
func (c cell) corners() (low, high point) {
	edge := func(i uint64, top float64) float64 {
		return float64(float64(i)/float64(uint64(1)<<c.bits)*(2*top)) - top // the outer conversion forbids a fused multiply-add
	}
	return point{edge(c.x, maxLongitude), edge(c.y, maxLatitude)}, point{edge(c.x+1, maxLongitude), edge(c.y+1, maxLatitude)}
}

// moved returns a neighbour. The grid wraps around.
func (c cell) moved(east, north int) cell {
	mask := uint64(1)<<c.bits - 1
	if east != 0 {
		c.x = (c.x + uint64(east)) & mask
	}
	if north != 0 {
		c.y = (c.y + uint64(north)) & mask
	}
	return c
}

func (p point) score() uint64 { return p.cell(scoreBits, maxLatitude).hash() }

// pointAt returns the middle of the cell that a score names. ZADD may have stored any number.
func pointAt(score float64) point {
	h, c := uint64(min(max(score, 0), 1<<63)), cell{bits: scoreBits}
	for i := range 32 {
		c.x, c.y = c.x|(h>>(2*i+1)&1)<<i, c.y|(h>>(2*i)&1)<<i
	}
	low, high := c.corners()
	return point{min((low.lon+high.lon)/2, maxLongitude), min((low.lat+high.lat)/2, maxLatitude)}
}

// geohash returns the standard text. Its last letter is always 0, since a score has too few bits for it.
func (p point) geohash() string {
	const letters = "0123456789bcdefghjkmnpqrstuvwxyz"
	h, text := p.cell(scoreBits, 90).hash(), []byte("00000000000")
	for i := range len(text) - 1 {
		text[i] = letters[h>>(2*scoreBits-5*(i+1))&31]
	}
	return string(text)
}

// distance returns the metres to q, by the haversine formula.
func (p point) distance(q point) float64 {
	north, east := float64(q.lat*radians)-float64(p.lat*radians), float64(q.lon*radians)-float64(p.lon*radians)
	if east == 0 {
		return earthRadius * math.Abs(north)
	}
	u, v := math.Sin(north/2), math.Sin(east/2)
	return 2 * earthRadius * math.Asin(min(1, math.Sqrt(u*u+math.Cos(p.lat*radians)*math.Cos(q.lat*radians)*v*v)))
}

// area is a circle or a box.
type area struct {
	center      point
	east, north float64 // metres from the center to the edge
	box         bool
}

// contains also returns the metres from the center to p.
func (a area) contains(p point) (distance float64, inside bool) {
	distance = a.center.distance(p)
	if !a.box {
		return distance, distance <= a.east
	}
	return distance, p.distance(point{p.lon, a.center.lat}) <= a.north && p.distance(point{a.center.lon, p.lat}) <= a.east
}

// corners returns those of a rectangle of degrees around the area.
func (a area) corners() (low, high point) {
	c, lat, lon := a.center, a.north/earthRadius/radians, 2.0*maxLongitude
	if polar := math.Abs(c.lat) + lat; polar < 90 {
		lon = a.east / earthRadius / math.Cos(polar*radians) / radians
	}
	return point{c.lon - lon, c.lat - lat}, point{c.lon + lon, c.lat + lat}
}

// gridBits guesses the finest grid in which a cell and its neighbours cover the area.
func (a area) gridBits() uint64 {
	reach := a.east
	if a.box {
		reach = math.Hypot(a.east, a.north)
	}
	bits := math.Ceil(math.Log2(halfEquator/reach)) - 1
	for _, latitude := range []float64{66, 80} { // cells are narrower beyond these
		if math.Abs(a.center.lat) > latitude {
			bits--
		}
	}
	return uint64(min(max(bits, 1), scoreBits))
}

// cells returns up to nine that cover the area. Their order gives unsorted results the order that Redis has.
func (a area) cells() (all []cell) {
	low, high := a.corners()
	var middle cell
	var from, to point
	for bits := a.gridBits(); bits > 0; bits-- {
		middle = a.center.cell(bits, maxLatitude)
		from, to = middle.corners()
		width, height := to.lon-from.lon, to.lat-from.lat
		if from.lon-width <= low.lon && high.lon <= to.lon+width && from.lat-height <= low.lat && high.lat <= to.lat+height {
			break
		}
	}
	for _, way := range [][2]int{{0, 0}, {0, 1}, {0, -1}, {1, 0}, {-1, 0}, {1, 1}, {-1, 1}, {1, -1}, {-1, -1}} {
		east, north := way[0], way[1]
		outside := east < 0 && from.lon < low.lon || east > 0 && to.lon > high.lon || north < 0 && from.lat < low.lat || north > 0 && to.lat > high.lat
		if c := middle.moved(east, north); (!outside || c.bits == 1) && !slices.Contains(all, c) {
			all = append(all, c)
		}
	}
	return all
}
