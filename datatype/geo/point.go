package geo

import "math"

const (
	maxLongitude = 180.0
	maxLatitude  = 85.05112878 // of the Web Mercator projection

	gridBits = 26
	gridSize = 1 << gridBits

	earthRadiusMeters = 6372797.560856
)

// Products are converted with float64 where a sum follows, which keeps the compiler from fusing the two. So all processors give the same
// coordinates.

// Point is a position in degrees.
type Point struct{ Longitude, Latitude float64 }

// Valid reports whether the point is on the map.
func (p Point) Valid() bool {
	return math.Abs(p.Longitude) <= maxLongitude && math.Abs(p.Latitude) <= maxLatitude
}

// Score returns the score of the point. REQUIRES: p.Valid().
func (p Point) Score() float64 {
	return float64(interleave(line(p.Longitude, maxLongitude), line(p.Latitude, maxLatitude)))
}

// At returns the middle of the grid square that a score names. Any score gives a valid point, since ZADD can write any.
func At(score float64) Point {
	b := bitsOf(score)
	return Point{middle(evenBits(b>>1), maxLongitude), middle(evenBits(b), maxLatitude)}
}

// bitsOf returns a score as an integer. Go leaves the conversion of a score out of range to the processor, so this function fixes the
// results that Redis gives on x86-64.
func bitsOf(score float64) uint64 {
	switch {
	case score >= 1<<64:
		return 0
	case score < -(1 << 63):
		return 1 << 63
	case score < 0:
		return uint64(int64(score))
	}
	return uint64(score)
}

// Geohash returns the standard geohash of the point, whose latitudes reach the poles. It has 11 characters. The last is always 0, as in Redis.
func (p Point) Geohash() string {
	const alphabet = "0123456789bcdefghjkmnpqrstuvwxyz"
	b := interleave(line(p.Longitude, maxLongitude), line(p.Latitude, 90))
	text := []byte("00000000000")
	for i := range 10 {
		text[i] = alphabet[b>>(2*gridBits-5*(i+1))&31]
	}
	return string(text)
}

// Distance returns the length of the shortest way between two points, in meters.
func Distance(a, b Point) float64 {
	across := math.Sin((radians(b.Longitude) - radians(a.Longitude)) / 2)
	if across == 0 {
		return meridianDistance(a, b)
	}
	from, to := radians(a.Latitude), radians(b.Latitude)
	along := math.Sin((to - from) / 2)
	haversine := float64(along*along) + float64(math.Cos(from)*math.Cos(to)*across*across)
	return 2 * earthRadiusMeters * math.Asin(math.Sqrt(min(haversine, 1)))
}

// meridianDistance returns how far one point is north or south of the other, in meters.
func meridianDistance(a, b Point) float64 {
	return earthRadiusMeters * math.Abs(radians(b.Latitude)-radians(a.Latitude))
}

const radiansPerDegree = float64(math.Pi) / 180

func radians(degrees float64) float64 { return float64(degrees * radiansPerDegree) }

// line returns the column or row of a coordinate between -limit and limit.
func line(degrees, limit float64) uint32 { return uint32((degrees + limit) / (2 * limit) * gridSize) }

// middle returns the coordinate in the middle of a column or row.
func middle(line uint32, limit float64) float64 {
	edge := func(n float64) float64 { return float64(n/gridSize*(2*limit)) - limit }
	return min((edge(float64(line))+edge(float64(line)+1))/2, limit)
}

func interleave(column, row uint32) uint64 { return spread(column)<<1 | spread(row) }

// spread moves bit i to bit 2i.
func spread(n uint32) uint64 {
	b := uint64(n)
	b = (b | b<<16) & 0x0000ffff0000ffff
	b = (b | b<<8) & 0x00ff00ff00ff00ff
	b = (b | b<<4) & 0x0f0f0f0f0f0f0f0f
	b = (b | b<<2) & 0x3333333333333333
	return (b | b<<1) & 0x5555555555555555
}

// evenBits moves bit 2i to bit i.
func evenBits(b uint64) uint32 {
	b &= 0x5555555555555555
	b = (b | b>>1) & 0x3333333333333333
	b = (b | b>>2) & 0x0f0f0f0f0f0f0f0f
	b = (b | b>>4) & 0x00ff00ff00ff00ff
	b = (b | b>>8) & 0x0000ffff0000ffff
	return uint32(b | b>>16)
}
