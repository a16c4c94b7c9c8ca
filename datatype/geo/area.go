package geo

import (
	"math"
	"slices"
)

// Area is a circle or a box around a point. Lengths are in meters, and not negative.
type Area struct {
	Center        Point
	Box           bool
	Radius        float64 // of a circle
	Width, Height float64 // of a box
}

// Contains reports whether a point is in the area, and then its distance from the center. The width of a box is measured at the
// latitude of the point.
func (a *Area) Contains(p Point) (meters float64, ok bool) {
	if a.Box && (meridianDistance(p, a.Center) > a.Height/2 || Distance(p, Point{a.Center.Longitude, p.Latitude}) > a.Width/2) {
		return 0, false
	}
	meters = Distance(a.Center, p)
	return meters, a.Box || meters <= a.Radius
}

// Range is the scores from From on that are below To.
type Range struct{ From, To float64 }

// maxCells is how many cells may cover an area. More cells are smaller and hold fewer members outside the area, but each costs a seek.
const maxCells = 16

// Cover returns up to 16 ranges that hold the scores of all points in the area. They are sorted, and neither overlap nor touch.
func (a *Area) Cover() []Range {
	east, north := a.reach()
	rows := linesOf(a.Center.Latitude-north, a.Center.Latitude+north, maxLatitude)
	columns := columnsOf(a.Center.Longitude-east, a.Center.Longitude+east)
	shift := cellShift(columns, rows)
	starts := make([]uint64, 0, maxCells)
	for _, c := range columns {
		for x := c.first >> shift; x <= c.last>>shift; x++ {
			for y := rows.first >> shift; y <= rows.last>>shift; y++ {
				starts = append(starts, interleave(x<<shift, y<<shift))
			}
		}
	}
	slices.Sort(starts)
	ranges := make([]Range, 0, len(starts))
	for _, start := range starts {
		r := Range{float64(start), float64(start + 1<<(2*shift))}
		if n := len(ranges); n > 0 && r.From <= ranges[n-1].To {
			ranges[n-1].To = r.To
		} else {
			ranges = append(ranges, r)
		}
	}
	return ranges
}

// reach returns how many degrees of longitude and of latitude a point of the area can be from the center.
func (a *Area) reach() (east, north float64) {
	// The margin is about two columns. It absorbs rounding, which the arcsine magnifies near 1.
	const marginDegrees, nearOne = 1e-5, 0.9999
	east = maxLongitude
	if a.Box {
		north = a.Height / 2 / earthRadiusMeters / radiansPerDegree
		narrowest := math.Cos(radians(min(math.Abs(a.Center.Latitude)+north, maxLatitude)))
		if sine := math.Sin(min(a.Width/4/earthRadiusMeters, math.Pi/2)) / narrowest; sine < nearOne {
			east = 2 * math.Asin(sine) / radiansPerDegree
		}
	} else {
		angle := a.Radius / earthRadiusMeters
		north = angle / radiansPerDegree
		// From a sine of 1 on the circle holds a pole, and so all longitudes.
		if sine := math.Sin(min(angle, math.Pi/2)) / math.Cos(radians(a.Center.Latitude)); sine < nearOne {
			east = math.Asin(sine) / radiansPerDegree
		}
	}
	return east + marginDegrees, north + marginDegrees
}

// lines are the columns or rows from first to last.
type lines struct{ first, last uint32 }

func linesOf(low, high, limit float64) lines {
	return lines{line(max(low, -limit), limit), line(min(high, limit), limit)}
}

// cells returns how many cells of 2^shift lines they touch.
func (l lines) cells(shift int) int { return int(l.last>>shift-l.first>>shift) + 1 }

// cellShift returns the size of the smallest cells of which maxCells cover the columns and rows, as a power of two.
func cellShift(columns []lines, rows lines) int {
	for shift := 0; ; shift++ {
		across := 0
		for _, c := range columns {
			across += c.cells(shift)
		}
		if across <= maxCells/rows.cells(shift) {
			return shift
		}
	}
}

// columnsOf returns the columns between two longitudes, in two parts if they cross the antimeridian.
func columnsOf(west, east float64) []lines {
	const turn = 2 * maxLongitude
	columns := []lines{linesOf(west, east, maxLongitude)}
	switch {
	case east-west >= turn:
		return []lines{{0, gridSize}}
	case west <= -maxLongitude:
		return append(columns, linesOf(west+turn, maxLongitude, maxLongitude))
	case east >= maxLongitude:
		return append(columns, linesOf(-maxLongitude, east-turn, maxLongitude))
	}
	return columns
}
