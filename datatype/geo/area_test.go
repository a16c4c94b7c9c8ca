package geo

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/rondokv/rondo/test/testseed"
)

// coordinate is often at the edge of the map, or near it.
func coordinate(r *rand.Rand, limit float64) float64 {
	sign := float64(2*r.IntN(2) - 1)
	switch r.IntN(4) {
	case 0:
		return sign * limit
	case 1:
		return sign * (limit - math.Pow(10, 1-7*r.Float64()))
	}
	return sign * limit * r.Float64()
}

func TestCoverHoldsEveryPointOfTheArea(t *testing.T) {
	r := rand.New(rand.NewPCG(testseed.First(), 1))
	point := func() Point { return Point{coordinate(r, maxLongitude), coordinate(r, maxLatitude)} }
	for range 50_000 {
		a, p := Area{Center: point(), Box: r.IntN(2) == 0}, point()
		if r.IntN(2) == 0 {
			near := math.Pow(10, 2-8*r.Float64())
			p.Longitude = math.Remainder(a.Center.Longitude+near*r.NormFloat64(), 360)
			p.Latitude = max(-maxLatitude, min(a.Center.Latitude+near*r.NormFloat64(), maxLatitude))
		}
		// The smallest area that has the point.
		score := p.Score()
		p = At(score)
		a.Radius, a.Height, a.Width = Distance(a.Center, p), 2*meridianDistance(p, a.Center), 2*Distance(p, Point{a.Center.Longitude, p.Latitude})
		if r.IntN(50) == 0 {
			a.Radius, a.Width = math.Inf(1), math.Inf(1)
		}
		cover := a.Cover()
		if _, ok := a.Contains(p); !ok || len(cover) > maxCells {
			t.Fatalf("%+v: contains %v: %v; %d ranges", a, p, ok, len(cover))
		}
		if !slices.ContainsFunc(cover, func(c Range) bool { return c.From <= score && score < c.To }) {
			t.Fatalf("%+v: %v is not in %v", a, p, cover)
		}
		for i := 1; i < len(cover); i++ {
			if cover[i].From <= cover[i-1].To {
				t.Fatalf("%+v: ranges touch: %v", a, cover)
			}
		}
	}
}
